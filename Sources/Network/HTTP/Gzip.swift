import CZlib
import NIOHTTP1

/// RFC 1952, for clients that ask for it.
package enum Gzip {
    /// Less is not worth the work.
    package static let leastBytes = 1_400
    /// More is not to be done on an event loop.
    package static let mostBytesAtOnce = 64 << 10

    /// Whether a client takes it, by its header `Accept-Encoding` (RFC 9110, section 12.5.3).
    static func isAccepted(by headers: HTTPHeaders) -> Bool {
        headers[canonicalForm: "accept-encoding"].contains { coding in
            let parts = coding.split(separator: ";").map { $0.filter { $0 != " " }.lowercased() }
            guard parts.first == "gzip" || parts.first == "*" else { return false }
            return !parts.dropFirst().contains { $0.hasPrefix("q=0") && Double($0.dropFirst(2)) == 0 }
        }
    }

    /// As quickly as may be: most of what is saved is in the first tenth of the work.
    package static func compress(_ bytes: [UInt8]) -> [UInt8] {
        var stream = z_stream()
        let windowBits: Int32 = 15
        let withHeaderOfGzip: Int32 = 16
        let begun = deflateInit2_(
            &stream, Z_BEST_SPEED, Z_DEFLATED, windowBits + withHeaderOfGzip, 8, Z_DEFAULT_STRATEGY,
            ZLIB_VERSION,
            Int32(MemoryLayout<z_stream>.size))
        precondition(begun == Z_OK, "zlib has no memory")
        defer { deflateEnd(&stream) }
        let bound = Int(deflateBound(&stream, UInt(bytes.count)))
        return bytes.withUnsafeBytes { input in
            [UInt8](unsafeUninitializedCapacity: bound) { output, count in
                stream.next_in = UnsafeMutablePointer(
                    mutating: input.bindMemory(to: UInt8.self).baseAddress)
                stream.avail_in = UInt32(input.count)
                stream.next_out = output.baseAddress
                stream.avail_out = UInt32(bound)
                precondition(deflate(&stream, Z_FINISH) == Z_STREAM_END, "zlib needs more than it has said")
                count = bound - Int(stream.avail_out)
            }
        }
    }

    /// Nil where the bytes are no whole archive, or one of more than `limit` bytes.
    package static func decompress(_ bytes: [UInt8], limit: Int) -> [UInt8]? {
        try? decompressed(bytes, limit: limit)
    }

    package enum Failure: Error { case notGzip, damaged, tooLarge }

    package static func decompressed(_ bytes: [UInt8], limit: Int) throws(Failure) -> [UInt8] {
        guard bytes.starts(with: [0x1F, 0x8B]) else { throw .notGzip }
        guard bytes.count <= UInt32.max else { throw .tooLarge }
        var stream = z_stream()
        let windowBits: Int32 = 15
        let withHeaderOfGzip: Int32 = 16
        let begun = inflateInit2_(
            &stream, windowBits + withHeaderOfGzip, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
        guard begun == Z_OK else { throw .tooLarge }
        defer { inflateEnd(&stream) }
        var output: [UInt8] = []
        // The trailer states the size. It may lie, so it counts only as far as deflate could have compressed.
        let stated: Int = bytes.suffix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        output.reserveCapacity(min(stated, limit, bytes.count * 1032))
        var piece = [UInt8](repeating: 0, count: 64 << 10)
        return try bytes.withUnsafeBytes { input -> Result<[UInt8], Failure> in
            stream.next_in = UnsafeMutablePointer(mutating: input.bindMemory(to: UInt8.self).baseAddress)
            stream.avail_in = UInt32(input.count)
            while true {
                let status = piece.withUnsafeMutableBufferPointer { room in
                    stream.next_out = room.baseAddress
                    stream.avail_out = UInt32(room.count)
                    return inflate(&stream, Z_NO_FLUSH)
                }
                output += piece.prefix(piece.count - Int(stream.avail_out))
                guard output.count <= limit else { return .failure(.tooLarge) }
                if status == Z_STREAM_END { return .success(output) }
                guard status == Z_OK else { return .failure(.damaged) }
            }
        }.get()
    }
}
