import CZlib
import Testing

@testable import EtcdDialect

@Suite("Compressed answers") struct GzipTests {
    /// What zlib makes of it again.
    private func expand(_ bytes: [UInt8], into room: Int) throws -> [UInt8] {
        var stream = z_stream()
        try #require(
            inflateInit2_(&stream, 15 + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK)
        defer { inflateEnd(&stream) }
        var (input, output) = (bytes, [UInt8](repeating: 0, count: room))
        return try input.withUnsafeMutableBufferPointer { input in
            try output.withUnsafeMutableBufferPointer { output in
                (stream.next_in, stream.avail_in) = (input.baseAddress, UInt32(input.count))
                (stream.next_out, stream.avail_out) = (output.baseAddress, UInt32(output.count))
                try #require(inflate(&stream, Z_FINISH) == Z_STREAM_END)
                return Array(output.prefix(Int(stream.total_out)))
            }
        }
    }

    @Test(
        "a client that takes gzip gets it where it is worth it, from a thread of its own where it is much",
        arguments: [100, 20_000, 600_000])
    func answers(size: Int) async throws {
        let value = String(repeating: "AAAA", count: size / 4)
        try await withServer { server in
            try await HTTPTestClient.with(port: server.port) { client in
                try await client.request("POST", "/v3/kv/put", #"{"key":"YQ==","value":"\#(value)"}"#)
                _ = try await client.response()
                let range = #"{"key":"YQ=="}"#
                try await client.request("POST", "/v3/kv/range", range)
                let plain = try await client.response()
                #expect(plain.headers["content-encoding"] == nil && plain.body.contains(value))
                for _ in 1...2 {
                    try await client.request(
                        "POST", "/v3/kv/range", range, headers: "Accept-Encoding: br, gzip;q=0.5\r\n")
                    let head = try await client.head()
                    let body = try await client.take(Int(head.headers["content-length"]!)!)
                    guard size > 1_400 else {
                        #expect(head.headers["content-encoding"] == nil && body == Array(plain.body.utf8))
                        continue
                    }
                    #expect(head.headers["content-encoding"] == "gzip" && body.count < plain.body.count / 10)
                    #expect(try expand(body, into: plain.body.utf8.count) == Array(plain.body.utf8))
                }
            }
        }
    }
}
