import Coordination
import Member
import NIOCore
import NIOEmbedded
import NIOPosix

@testable import ConsulDialect

/// A server over a service in memory, whose time passes when a test says so.
final class ConsulWorld {
    let loop = EmbeddedEventLoop()
    let service: MemoryService
    let server: ConsulServer
    private var clients: [Client] = []

    convenience init(_ adjust: (inout ConsulSettings) -> Void = { _ in }) throws {
        try self.init(service: { $0 }, adjust)
    }

    init(service wrap: (MemoryService) -> any CoordinationService, _ adjust: (inout ConsulSettings) -> Void)
        throws
    {
        service = try MemoryService()
        var settings = ConsulSettings()
        settings.maxBodyBytes = 1000
        adjust(&settings)
        // A pool that does not run has whoever asks do the work at once.
        server = ConsulServer(
            service: wrap(service), settings: settings, background: NIOThreadPool(numberOfThreads: 1))
        server.tellTime(on: loop)
    }

    deinit { for client in clients { _ = try? client.channel.finish(acceptAlreadyClosed: true) } }

    func pass(_ milliseconds: Int64) {
        for _ in 0..<max(1, milliseconds / 50) { loop.advanceTime(by: .milliseconds(min(50, milliseconds))) }
    }

    /// One connection.
    final class Client {
        let channel: EmbeddedChannel

        init(_ world: ConsulWorld) throws {
            channel = EmbeddedChannel(loop: world.loop)
            try world.server.configure(channel)
            channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
        }

        func ask(_ method: String, _ path: String, _ body: String = "") throws {
            let head = "\(method) \(path) HTTP/1.1\r\nHost: x\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
            try channel.writeInbound(ByteBuffer(string: head + body))
            channel.embeddedEventLoop.run()
        }

        /// Nil while there is none.
        func answer() throws -> Answer? {
            channel.embeddedEventLoop.run()
            var text = ""
            while let bytes = try channel.readOutbound(as: ByteBuffer.self) { text += String(buffer: bytes) }
            return text.isEmpty ? nil : Answer(text)
        }
    }

    struct Answer: Equatable {
        let status: Int
        let headers: [String: String]
        let body: String

        init(_ text: String) {
            let parts = text.split(separator: "\r\n\r\n", maxSplits: 1, omittingEmptySubsequences: false)
            let lines = parts[0].split(separator: "\r\n")
            status = Int(lines[0].split(separator: " ")[1]) ?? 0
            headers = Dictionary(
                lines.dropFirst().map { line in
                    let field = line.split(separator: ":", maxSplits: 1)
                    return (field[0].lowercased(), field[1].trimmingPrefix(" ").description)
                }
            ) { $1 }
            body = parts.count > 1 ? String(parts[1]) : ""
        }

        var index: Int { Int(headers["x-consul-index"] ?? "") ?? 0 }
    }

    func client() throws -> Client {
        let client = try Client(self)
        clients.append(client)
        return client
    }

    /// One request on a connection of its own that is answered at once.
    func ask(_ method: String, _ path: String, _ body: String = "") throws -> Answer {
        let client = try client()
        try client.ask(method, path, body)
        guard let answer = try client.answer() else { throw NoAnswer(request: "\(method) \(path)") }
        return answer
    }

    /// Writes past the HTTP API.
    func apply(_ command: CatalogCommand) {
        let port = service.openPort { _ in }
        port.submit(.command(command.command), token: 0)
        port.flush()
        port.close()
    }

    struct NoAnswer: Error { let request: String }

    func session(_ body: String = #"{"LockDelay":"0s"}"#) throws -> String {
        String(try ask("PUT", "/v1/session/create", body).body.split(separator: "\"")[3])
    }
}
