import Glibc

/// The keys and values of one Kubernetes resource. An object is identified by its number.
///
/// A key ends with five letters derived from the number, and then the number. The letters scatter consecutive objects
/// over the key space, as generated names do. A value starts with the number and the time at which its write was due.
final class Resource {
    enum Kind: String, CaseIterable { case leases, pods, events }

    private static let letterCount = 5
    private static let digitCount = 10

    let kind: Kind
    let prefix: [UInt8]
    let prefixEnd: [UInt8]
    private var key: [UInt8]
    private var value: [UInt8]

    init(_ kind: Kind) {
        // The sizes are checked by Benchmarks/apiserver_capture.py.
        let (stem, valueBytes): (String, Int) =
            switch kind {
            case .leases: ("kube-node-lease/cluster-default-pool-1a", 560)
            case .pods: ("default/web-7c5d", 8_192)
            case .events: ("default/web-7c5ddbdf54-abcdefgh.1", 740)
            }
        self.kind = kind
        prefix = Array("/registry/\(kind)/".utf8)
        prefixEnd = Array("/registry/\(kind)0".utf8)
        key = prefix + stem.utf8 + [UInt8](repeating: 0, count: Self.letterCount + Self.digitCount)
        var random = SplitMix64(state: 1)
        value = (0..<valueBytes).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }

    /// The result shares its storage with the next one, so there is no allocation unless the caller keeps it.
    func key(of number: Int) -> [UInt8] {
        var random = SplitMix64(state: UInt64(number))
        key.withUnsafeMutableBytes { bytes in
            let digits = bytes.count - Self.digitCount..<bytes.count
            for index in digits.lowerBound - Self.letterCount..<digits.lowerBound {
                bytes[index] = UInt8(ascii: "a") + UInt8(random.below(26))
            }
            Name.write(number, digits, of: bytes.baseAddress!)
        }
        return key
    }

    func value(of number: Int, due: Nanoseconds) -> [UInt8] {
        value.withUnsafeMutableBytes {
            $0.storeBytes(of: number, as: Int.self)
            $0.storeBytes(of: due, toByteOffset: 8, as: Nanoseconds.self)
        }
        return value
    }

    /// The number of the object with this key.
    func number(of found: UnsafeRawBufferPointer) throws(Failure) -> Int {
        let number = found.suffix(Self.digitCount).reduce(0) { $0 * 10 + Int($1 & 0x0F) }
        guard found.count == key.count, memcmp(found.baseAddress!, key(of: number), found.count) == 0 else {
            throw Failure("\(String(decoding: found, as: UTF8.self)) is not a key of the workload's \(kind)")
        }
        return number
    }

    /// Checks that the value was written to this object, and returns when that write was due.
    @discardableResult
    func verify(value found: UnsafeRawBufferPointer, of number: Int) throws(Failure) -> Nanoseconds {
        guard found.count == value.count, found.loadUnaligned(as: Int.self) == number,
            value.withUnsafeBytes({ memcmp($0.baseAddress! + 16, found.baseAddress! + 16, found.count - 16) })
                == 0
        else { throw Failure("object \(number) of the \(kind) has a value that was not written to it") }
        return found.loadUnaligned(fromByteOffset: 8, as: Nanoseconds.self)
    }
}
