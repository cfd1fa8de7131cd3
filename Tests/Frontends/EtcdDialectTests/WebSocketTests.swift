import Testing

@testable import EtcdDialect

/// A page in a browser that watches.
@Suite("Calls over a WebSocket") struct WebSocketTests {
    /// The key and the answer to it are those of RFC 6455, section 1.3.
    private static let opening =
        "GET /v3/watch HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: keep-alive, Upgrade\r\n"
        + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"

    private func frame(_ opcode: UInt8, _ text: String, isLast: Bool = true) -> [UInt8] {
        let mask: [UInt8] = [1, 2, 3, 4]
        let data = text.utf8.enumerated().map { $1 ^ mask[$0 % 4] }
        precondition(data.count < 126)
        return [opcode | (isLast ? 0x80 : 0), 0x80 | UInt8(data.count)] + mask + data
    }

    private func receive(_ client: inout HTTPTestClient.Connection) async throws -> (
        opcode: UInt8, text: String
    ) {
        let head = try await client.take(2)
        var count = Int(head[1])
        if count == 126 { count = try await client.take(2).reduce(0) { $0 << 8 | Int($1) } }
        return (head[0] & 15, String(decoding: try await client.take(count), as: UTF8.self))
    }

    @Test(
        "a watch is created by a message in two frames, events come as messages, and either side may end it")
    func watch() async throws {
        try await withServer { server in
            try await HTTPTestClient.with(port: server.port) { client in
                try await client.write(Self.opening + "\r\n")
                let head = try await client.head()
                #expect(head.status == 101)
                #expect(head.headers["sec-websocket-accept"] == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
                try await client.write(frame(1, #"{"create_request":"#, isLast: false))
                try await client.write(frame(0, #"{"key":"YQ=="}}"#))
                #expect(try await receive(&client).text.contains(#""created":true"#))
                try await HTTPTestClient.with(port: server.port) { other in
                    try await other.request("POST", "/v3/kv/put", #"{"key":"YQ==","value":"Yg=="}"#)
                    #expect(try await other.response().status == 200)
                }
                let event = try await receive(&client)
                #expect(
                    event.opcode == 1 && event.text.contains(#""value":"Yg==""#) && event.text.last == "}")
                try await client.write(frame(9, "there?"))
                #expect(try await receive(&client) == (10, "there?"))
                try await client.write(frame(8, ""))
                #expect(try await receive(&client).opcode == 8)
                #expect(try await client.isClosed())
            }
        }
    }

    @Test(
        "a request that is wrong is answered, and the socket closed; so is one of a call that has one answer")
    func single() async throws {
        for (path, body, answer) in [
            ("/v3/watch", "{]", #""code""#), ("/v3/kv/range", #"{"key":"YQ=="}"#, #""revision":"1""#),
        ] {
            try await withServer { server in
                try await HTTPTestClient.with(port: server.port) { client in
                    let opening = Self.opening.replacing("/v3/watch", with: path)
                    try await client.write(opening + "\r\n")
                    #expect(try await client.head().status == 101)
                    try await client.write(frame(1, body))
                    #expect(try await receive(&client).text.contains(answer))
                    #expect(try await receive(&client).opcode == 8)
                    #expect(try await client.isClosed())
                }
            }
        }
    }

    @Test("who does not ask as the RFC has it is served as ever")
    func noOpening() async throws {
        try await withServer { server in
            try await HTTPTestClient.with(port: server.port) { client in
                try await client.write(Self.opening.replacing("Version: 13", with: "Version: 8") + "\r\n")
                #expect(try await client.response().status == 405)
            }
        }
    }
}
