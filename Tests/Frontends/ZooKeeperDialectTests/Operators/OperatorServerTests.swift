import Coordination
import Listening
import Member
import NIOCore
import NIOPosix
import Testing

@testable import ZooKeeperDialect

/// A server with clients on several event loops, on ports of its own, over a service in memory.
private struct OperatorServer {
    let service: MemoryService
    private let clients: ClientListener
    private let admin: ClientListener
    private let server: ZooKeeperServer

    static func run(_ settings: ZooKeeperSettings, _ body: (OperatorServer) async throws -> Void) async throws
    {
        var settings = settings
        // Other tests may keep this one from going on for long.
        settings.introductionTime = 600_000
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 3)
        let service = try MemoryService()
        let server = ZooKeeperServer(service: service, settings: settings)
        func listen(_ configure: @escaping @Sendable (any Channel) throws -> Void) async throws
            -> ClientListener
        {
            try await ClientListener.bind(
                to: [SocketAddress(ipAddress: "127.0.0.1", port: 0)], group: loops, addHandlers: configure)
        }
        let it = OperatorServer(
            service: service, clients: try await listen { try server.configure($0) },
            admin: try await listen { try server.configureAdmin($0, .all) }, server: server)
        do { try await body(it) } catch {
            await it.stop()
            throw error
        }
        await it.stop()
        try await loops.shutdownGracefully()
    }

    private func stop() async {
        await server.stop()
        await clients.stop(grace: .zero)
        await admin.stop(grace: .zero)
    }

    private func connect<Result>(
        to listener: ClientListener,
        _ body: (NIOAsyncChannelInboundStream<ByteBuffer>, NIOAsyncChannelOutboundWriter<ByteBuffer>)
            async throws -> Result
    ) async throws -> Result {
        let client = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connect(
            to: listener.localAddresses[0]
        ) { channel in
            channel.eventLoop.makeCompletedFuture {
                try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
                    wrappingChannelSynchronously: channel,
                    configuration: .init(isOutboundHalfClosureEnabled: true))
            }
        }
        return try await client.executeThenClose(body)
    }

    /// Sends the text, says that nothing more comes, and returns all that is answered.
    private func ask(_ listener: ClientListener, _ text: String) async throws -> String {
        try await connect(to: listener) { inbound, outbound in
            try await outbound.write(ByteBuffer(string: text))
            outbound.finish()
            var answer = ""
            for try await part in inbound { answer += String(buffer: part) }
            return answer
        }
    }

    func say(_ word: String) async throws -> String { try await ask(clients, word) }

    /// The status and the body.
    func get(_ path: String) async throws -> (status: Substring, body: Substring) {
        let answer = try await ask(admin, "GET \(path) HTTP/1.1\r\nHost: localhost\r\n\r\n")
        let end = try #require(answer.firstRange(of: "\r\n\r\n"))
        return (answer.split(separator: " ")[1], answer[end.upperBound...])
    }

    /// Holds so many sessions open, each with a watch of `/` and of its children.
    func withSessions(_ count: Int, _ body: @escaping @Sendable () async throws -> Void) async throws {
        guard count > 0 else { return try await body() }
        try await connect(to: clients) { inbound, outbound in
            let requests =
                ConnectRequest(timeout: 10_000, readOnly: false).frame
                + ZooKeeperRequest.getData(Array("/".utf8), watch: true).frame(xid: 1)
                + ZooKeeperRequest.getChildren(Array("/".utf8), watch: true, wantsStat: false).frame(xid: 2)
            try await outbound.write(ByteBuffer(bytes: requests))
            var (answers, heard) = (inbound.makeAsyncIterator(), [UInt8]())
            while (try? ReceivedFrame.bodies(in: heard).count) != 3, let part = try await answers.next() {
                heard += part.readableBytesView
            }
            try await withSessions(count - 1, body)
        }
    }
}

@Suite("A server's operators") struct OperatorServerTests {
    private var open: ZooKeeperSettings {
        var settings = ZooKeeperSettings()
        settings.answeredWords = ["*"]
        return settings
    }

    @Test("who asks and says no more hears of the clients of all event loops")
    func allLoops() async throws {
        try await OperatorServer.run(open) { server in
            try await server.withSessions(4) {
                let list = try await server.say("cons\n").split(separator: "\n")
                #expect(list.count == 5)
                #expect(list.filter { $0.contains("(queued=0,recved=3,sent=3,sid=0x") }.count == 4)
                #expect(try await server.say("wchs") == "4 connections watching 1 paths\nTotal watches:4\n")
                #expect(try await server.say("mntr").contains("\nzk_watch_count\t8\n"))
                let summary = try await server.say("srvr")
                #expect(summary.contains("\nConnections: 5\n"))
                #expect(summary.contains("\nMode: standalone\n"))
                let (status, body) = try await server.get("/commands/watch_summary")
                #expect(status == "200")
                #expect(body.contains("\"num_total_watches\" : 4"))
            }
        }
    }

    @Test("numbers that are set back begin anew on every event loop")
    func resetting() async throws {
        try await OperatorServer.run(open) { server in
            try await server.withSessions(3) {
                #expect(try await server.say("crst") == "Connection stats reset.\n")
                let list = try await server.say("cons").split(separator: "\n")
                #expect(
                    list.filter { $0.contains("(queued=0,recved=0,sent=0,sid=0x") && $0.contains("lop=NA") }
                        .count == 3)
                #expect(try await server.say("srvr").contains("\nSent: 9\n"))
                #expect(try await server.say("srst") == "Server stats reset.\n")
                #expect(try await server.say("srvr").contains("\nSent: 0\n"))
            }
        }
    }

    @Test("only the words that the operator allows are answered")
    func whitelist() async throws {
        try await OperatorServer.run(ZooKeeperSettings()) { server in
            let summary = try await server.say("srvr")
            #expect(summary.hasPrefix("Zookeeper version: 3.9.5-"))
            #expect(
                try await server.say("mntr") == "mntr is not executed because it is not in the whitelist.\n")
        }
    }

    @Test("a trace mask comes behind its word")
    func traceMask() async throws {
        try await OperatorServer.run(open) { server in
            let standard = try await server.say("gtmk")
            #expect(standard == "306")
            #expect(try await server.say("stmk") == "")
            #expect(try await server.say("stmk\0\0\0\0\0\0\u{1}\u{2}") == "258")
            #expect(try await server.say("gtmk") == "258")
        }
    }

    @Test("an address has so many connections and no more, until one of them ends")
    func addressLimit() async throws {
        var settings = open
        settings.maxClientConnections = 2
        try await OperatorServer.run(settings) { server in
            try await server.withSessions(2) {
                let answer = try? await server.say("ruok")
                #expect(answer?.isEmpty != false)
                let metrics = try await server.get("/metrics").body
                #expect(metrics.contains("\nconnection_rejected 1\n"))
            }
            // The server learns by and by that they have ended.
            while (try? await server.say("ruok")) != "imok" { await Task.yield() }
        }
    }

    @Test("the admin server knows its commands, and says what it does not know")
    func admin() async throws {
        try await OperatorServer.run(open) { server in
            let (status, body) = try await server.get("/commands/ruok")
            #expect((status, body) == ("200", "{\n  \"command\" : \"ruok\",\n  \"error\" : null\n}"))
            #expect(try await server.get("/commands/nonsense").body.contains("Unknown command: nonsense"))
            #expect(try await server.get("/commands").body.contains("<a href=\"/commands/zabstate\">"))
            #expect(try await server.get("/").status == "404")
        }
    }
}
