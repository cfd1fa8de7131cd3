import NIOCore

// A body that is held in several buffers.
extension [ByteBuffer] {
    package var byteCount: Int { reduce(0) { $0 + $1.readableBytes } }

    package var joinedBytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(byteCount)
        for piece: ByteBuffer in self { piece.withUnsafeReadableBytes { bytes.append(contentsOf: $0) } }
        return bytes
    }
}
