import NIOCore

/// The bytes that wait for a peer's socket.
///
/// It appends to one buffer and takes slices from another. A single buffer would keep the bytes already sent for as
/// long as a backlog lasts, and every append would copy all of it while the socket holds a slice.
struct SendBuffer {
    private var sending: ByteBuffer = ByteBuffer()
    private var appended: ByteBuffer = ByteBuffer()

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
}
