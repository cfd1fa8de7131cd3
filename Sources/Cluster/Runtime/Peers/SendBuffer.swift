import NIOCore

/// The bytes that wait for a peer's socket.
///
/// It appends to one buffer and takes slices from another. A single buffer would keep the bytes already sent for as
/// long as a backlog lasts, and every append would copy all of it while the socket holds a slice.
struct SendBuffer {
    private static let reusedBytes: Int = 4 << 10

    private var sending = ByteBuffer()
    private var appended = ByteBuffer()

    var isEmpty: Bool { sending.readableBytes == 0 && appended.readableBytes == 0 }
    var allocatedBytes: Int { sending.capacity + appended.capacity }

    mutating func append(_ frame: [UInt8]) { appended.writeBytes(frame) }

    /// The oldest bytes, at most `limit` of them; nil if there are none.
    mutating func take(upTo limit: Int) -> ByteBuffer? {
        guard !isEmpty else { return nil }
        if sending.readableBytes == 0 { swap(&sending, &appended) }
        if sending.readableBytes > limit { return sending.readSlice(length: limit) }
        defer { sending = ByteBuffer() }
        return sending
    }

    /// Removes as many of the oldest bytes as `write` says that it has taken, and returns their number.
    mutating func drain(by write: (UnsafeRawBufferPointer) -> Int) -> Int {
        if sending.readableBytes == 0 { swap(&sending, &appended) }
        let count: Int = sending.readWithUnsafeReadableBytes(write)
        if sending.readableBytes == 0 {
            if sending.capacity > Self.reusedBytes { sending = ByteBuffer() } else { sending.clear() }
        }
        return count
    }
}
