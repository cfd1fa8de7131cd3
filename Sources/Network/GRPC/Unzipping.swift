import CZlib

/// A message as its sender compressed it: gzip (RFC 1952), which is what gRPC's libraries have.
enum Unzipping {
    /// Throws the status with which the call ends: the bytes are no such message, or one of more than `limit` bytes.
    static func unzip(_ bytes: UnsafeRawBufferPointer, limit: Int) throws(GRPCStatus) -> [UInt8] {
        var stream = z_stream()
        let windowBits: Int32 = 15
        let headerOfGzip: Int32 = 16
        let size = Int32(MemoryLayout<z_stream>.size)
        guard inflateInit2_(&stream, windowBits + headerOfGzip, ZLIB_VERSION, size) == Z_OK else {
            throw .unreadable("zlib is out of memory")
        }
        defer { inflateEnd(&stream) }
        stream.next_in = UnsafeMutablePointer(mutating: bytes.bindMemory(to: UInt8.self).baseAddress)
        stream.avail_in = UInt32(bytes.count)
        var whole: [UInt8] = []
        var result = Z_OK
        while result == Z_OK {
            // One byte more than may be shows that there is too much.
            let room = min(max(1024, whole.count), limit + 1 - whole.count)
            let piece = [UInt8](unsafeUninitializedCapacity: room) { output, count in
                stream.next_out = output.baseAddress
                stream.avail_out = UInt32(room)
                result = inflate(&stream, Z_NO_FLUSH)
                count = room - Int(stream.avail_out)
            }
            whole += piece
            guard whole.count <= limit else { throw .messageTooLarge(whole.count, limit: limit) }
        }
        guard result == Z_STREAM_END else { throw .unreadable("invalid or truncated gzip data") }
        return whole
    }
}
