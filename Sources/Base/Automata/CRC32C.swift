/// The 32-bit cyclic redundancy check with Castagnoli's polynomial (RFC 3720, appendix B.4), which guards
/// everything that is kept on a disk or sent as a stream.
///
/// It finds every burst of up to 32 wrong bits. Two equal inputs that start from different seeds never give
/// the same result.
public struct CRC32C: Hashable, Sendable {
    @usableFromInline var state: UInt32

    /// The check of everything taken in so far.
    @inlinable public var value: UInt32 { ~state }

    /// Starts after bytes whose check is `value`; 0 stands for no bytes.
    @inlinable public init(continuing value: UInt32 = 0) { state = ~value }

    /// The check of `bytes`, as the continuation of bytes whose check is `value`.
    @inlinable public static func check(_ bytes: UnsafeRawBufferPointer, continuing value: UInt32 = 0)
        -> UInt32
    {
        var check = CRC32C(continuing: value)
        check.update(bytes)
        return check.value
    }

    @inlinable public static func check(_ bytes: [UInt8], continuing value: UInt32 = 0) -> UInt32 {
        bytes.withUnsafeBytes { check($0, continuing: value) }
    }

    /// Takes in `bytes`.
    public mutating func update(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes[...]
        while rest.count >= Self.foldable.lowerBound {
            fold(UnsafeRawBufferPointer(rebasing: rest.prefix(Self.foldable.upperBound)))
            rest = rest.dropFirst(Self.foldable.upperBound)
        }
        lookUp(UnsafeRawBufferPointer(rebasing: rest))
    }

    // MARK: Long inputs

    /// Fewer bytes are looked up sooner, and more would not stay in the processor's first cache.
    private static var foldable: ClosedRange<Int> { 512...8192 }

    /// Without a table, and without an instruction that only some processors have.
    ///
    /// Castagnoli's polynomial divides x²⁰⁹ + x¹⁴⁴ + x⁵⁴ + x³⁹ + x¹⁴ + 1, and so its eighth power, which has
    /// bytes in the place of bits. Hence the check stays the same if a byte is cleared and added to those
    /// that are 65, 155, 170, 195 and 209 places later. That is done to all but the last bytes, and those are
    /// looked up. The idea is from Russell, "Chorba: A novel CRC32 implementation", 2024.
    private mutating func fold(_ bytes: UnsafeRawBufferPointer) {
        let reach = 216  // 209 bytes, in whole words
        let cleared = (bytes.count - reach) & ~7
        let input = bytes.baseAddress!
        withUnsafeTemporaryAllocation(byteCount: 2 * reach + bytes.count, alignment: 8) { room in
            // What each byte held when it was cleared, with zeros before and behind.
            let moved = room.baseAddress! + reach
            (moved - reach).initializeMemory(as: UInt8.self, repeating: 0, count: reach)
            (moved + cleared).initializeMemory(as: UInt8.self, repeating: 0, count: reach)
            moved.storeBytes(
                of: input.loadUnaligned(as: UInt64.self) ^ UInt64(state).littleEndian, as: UInt64.self)
            Self.receive(cleared - 8, from: input + 8, beside: moved + 8, into: moved + 8)

            let left = moved + cleared + reach
            Self.receive(reach, from: input + cleared, beside: moved + cleared, into: left)
            state = 0
            lookUp(UnsafeRawBufferPointer(start: left, count: reach))
            lookUp(UnsafeRawBufferPointer(rebasing: bytes[(cleared + reach)...]))
        }
    }

    /// Adds to `count` bytes of `input` what is moved to them.
    @inline(__always)
    private static func receive(
        _ count: Int, from input: UnsafeRawPointer, beside moved: UnsafeRawPointer,
        into output: UnsafeMutableRawPointer
    ) {
        var offset = 0
        while offset < count {
            let word =
                input.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                ^ moved.loadUnaligned(fromByteOffset: offset &- 209, as: UInt64.self)
                ^ moved.loadUnaligned(fromByteOffset: offset &- 195, as: UInt64.self)
                ^ moved.loadUnaligned(fromByteOffset: offset &- 170, as: UInt64.self)
                ^ moved.loadUnaligned(fromByteOffset: offset &- 155, as: UInt64.self)
                ^ moved.loadUnaligned(fromByteOffset: offset &- 65, as: UInt64.self)
            output.storeBytes(of: word, toByteOffset: offset, as: UInt64.self)
            offset &+= 8
        }
    }

    // MARK: Short inputs

    /// Eight bytes a step (slicing-by-8: eight tables of 256 entries, looked up independently).
    private mutating func lookUp(_ bytes: UnsafeRawBufferPointer) {
        guard var at = bytes.baseAddress else { return }
        let table = Self.table
        var remaining = bytes.count
        var crc = state
        while remaining >= 8 {
            let low = UInt32(littleEndian: at.loadUnaligned(as: UInt32.self)) ^ crc
            let high = UInt32(littleEndian: at.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
            let first = table[1792 &+ Int(low & 255)] ^ table[1536 &+ Int((low &>> 8) & 255)]
            let second = table[1280 &+ Int((low &>> 16) & 255)] ^ table[1024 &+ Int(low &>> 24)]
            let third = table[768 &+ Int(high & 255)] ^ table[512 &+ Int((high &>> 8) & 255)]
            let fourth = table[256 &+ Int((high &>> 16) & 255)] ^ table[Int(high &>> 24)]
            crc = (first ^ second) ^ (third ^ fourth)
            at += 8
            remaining &-= 8
        }
        while remaining > 0 {
            crc = table[Int((crc ^ UInt32(at.load(as: UInt8.self))) & 255)] ^ (crc &>> 8)
            at += 1
            remaining &-= 1
        }
        state = crc
    }

    /// Entry `256 * k + b` is what byte `b` contributes when `k` more bytes follow it. Made once, never freed.
    private nonisolated(unsafe) static let table: UnsafePointer<UInt32> = {
        let table = UnsafeMutablePointer<UInt32>.allocate(capacity: 8 * 256)
        for byte in 0..<256 {
            var crc = UInt32(byte)
            for _ in 0..<8 { crc = crc & 1 == 1 ? (crc >> 1) ^ 0x82F6_3B78 : crc >> 1 }
            table[byte] = crc
        }
        for entry in 256..<2048 {
            let before = table[entry - 256]
            table[entry] = table[Int(before & 255)] ^ (before >> 8)
        }
        return UnsafePointer(table)
    }()
}
