import Glibc

/// Encodes a protobuf message of less than 16 KiB directly into a connection's output.
struct ProtobufWriter {
    /// The size limit of a message. With it, a request fits into one HTTP/2 frame and a length into two bytes.
    static let capacity = 16_000

    let base: UnsafeMutableRawPointer
    private(set) var count = 0

    init(base: UnsafeMutableRawPointer) { self.base = base }

    mutating func integer(_ field: Int, _ value: Int) {
        varint(field << 3)
        varint(value)
    }

    mutating func bytes(_ field: Int, _ content: [UInt8]) {
        varint(field << 3 | 2)
        varint(content.count)
        content.withUnsafeBytes { _ = memcpy(extend(by: $0.count), $0.baseAddress!, $0.count) }
    }

    mutating func message(_ field: Int, _ writeFields: (inout ProtobufWriter) -> Void) {
        varint(field << 3 | 2)
        let lengthOffset = count
        count += 1
        writeFields(&self)
        let length = count - lengthOffset - 1
        if length > 0x7F {
            _ = extend(by: 1)
            memmove(base + lengthOffset + 2, base + lengthOffset + 1, length)
        }
        var lengthWriter = ProtobufWriter(base: base + lengthOffset)
        lengthWriter.varint(length)
    }

    private mutating func varint(_ value: Int) {
        var rest = UInt(bitPattern: value)
        while rest > 0x7F {
            extend(by: 1).storeBytes(of: UInt8(rest & 0x7F | 0x80), as: UInt8.self)
            rest >>= 7
        }
        extend(by: 1).storeBytes(of: UInt8(rest), as: UInt8.self)
    }

    private mutating func extend(by length: Int) -> UnsafeMutableRawPointer {
        precondition(count + length <= Self.capacity, "a request exceeds the writer's capacity")
        defer { count += length }
        return base + count
    }
}
