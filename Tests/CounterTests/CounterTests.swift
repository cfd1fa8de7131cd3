import Coordination
import Foundation
import NIOCore
import NIOPosix
import Runtime
import Testing

@testable import CommandSupport
@testable import ServerConfiguration
@testable import ServerHost

/// A family of clients that only tests have: what the page "Where do I add…" says of one is true.
@Suite("A family of clients of one's own", .serialized) struct CounterTests {
    /// One server, as the flags of `synod serve` describe it, with the counters beside all other families.
    private func withServer(_ body: (Server, SocketAddress) async throws -> Void) async throws {
        let folder = NSTemporaryDirectory() + "synod-counters-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let (peers, clients) = ("http://127.0.0.1:27894", "http://127.0.0.1:27895")
        let values = try FlagValues(
            arguments: [
                "--data-dir=\(folder)", "--listen-peer-urls=\(peers)",
                "--initial-advertise-peer-urls=\(peers)",
                "--initial-cluster=default=\(peers)", "--listen-client-urls=\(clients)",
                "--advertise-client-urls=\(clients)",
                "--listen-zookeeper=127.0.0.1:0", "--zookeeper-admin-address=127.0.0.1:0",
                "--listen-counters=127.0.0.1:0",
            ], environment: [:], prefix: "SYNOD", flags: serverFlags + CounterFrontend.flags
        ) { path throws(UsageError) in throw UsageError(message: path) }
        let settings = try ServeSettings(values, families: allFrontends + [CounterFrontend.self])
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let doors = try await FrontDoors.listen(settings.frontends, on: loops) { _ in }
        let server = try Server.start(settings.server)
        for waits in [false, true] {
            try await doors.open(waitingForCluster: waits, server, on: loops.any())
        }
        let port = try #require(doors.welcomes.last?.address.split(separator: ":").last.flatMap { Int($0) })
        do {
            try await body(server, try SocketAddress(ipAddress: "127.0.0.1", port: port))
        } catch { Issue.record(error) }
        await doors.drain(limit: .seconds(5))
        await doors.close()
        server.stop()
        try await loops.shutdownGracefully()
    }

    /// A client whose answers are read line by line.
    private struct Client {
        let channel: NIOAsyncChannel<ByteBuffer, ByteBuffer>

        static func with<R>(_ address: SocketAddress, _ body: (inout Lines) async throws -> R) async throws
            -> R
        {
            let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connect(
                to: address
            ) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try NIOAsyncChannel<ByteBuffer, ByteBuffer>(wrappingChannelSynchronously: channel)
                }
            }
            return try await channel.executeThenClose { inbound, outbound in
                var lines = Lines(inbound: inbound.makeAsyncIterator(), outbound: outbound)
                return try await body(&lines)
            }
        }
    }

    private struct Lines {
        var inbound: NIOAsyncChannelInboundStream<ByteBuffer>.AsyncIterator
        let outbound: NIOAsyncChannelOutboundWriter<ByteBuffer>
        var received = ""

        func say(_ text: String) async throws { try await outbound.write(ByteBuffer(string: text + "\n")) }

        mutating func next() async throws -> String {
            while true {
                if let end = received.firstIndex(of: "\n") {
                    defer { received.removeSubrange(...end) }
                    return String(received[..<end])
                }
                received += String(buffer: try #require(try await inbound.next()))
            }
        }

        mutating func ask(_ text: String) async throws -> String {
            try await say(text)
            return try await next()
        }
    }

    @Test("counters are served beside all other clients, and are in the log, the history and the digest")
    func served() async throws {
        try await withServer { server, address in
            let before = try server.read { try StoreDigest(of: $0, families: families) }
            try await Client.with(address) { (client: inout Lines) async throws in
                // The first may come before there is a leader, and then waits for it.
                #expect(try await client.ask("add visits 2") == "2")
                #expect(try await client.ask("add visits -5") == "-3")
                #expect(try await client.ask("get visits") == "-3")
                #expect(try await client.ask("get others") == "0")
                #expect(try await client.ask("add visits much").hasPrefix("error: "))
                #expect(try await client.ask("add visits \(Int64.min)") == "error: tooLarge")
            }
            let after = try server.read { try StoreDigest(of: $0, families: families) }
            #expect(after != before)
            let revision = try server.read { try LedgerReader($0).revision() }
            #expect(revision == 3, "each change has a revision of the one history")
        }
    }

    private var families: [any Space.Type] { Ledger.families + [CounterSpace.self] }

    @Test("who watches a counter is told each value, and nothing of others")
    func watched() async throws {
        try await withServer { _, address in
            try await Client.with(address) { (watcher: inout Lines) async throws in
                #expect(try await watcher.ask("add a 1") == "1")
                try await watcher.say("watch a")
                // Answered once the server has read of the watch.
                #expect(try await watcher.ask("get a") == "1")
                try await Client.with(address) { other in
                    for line in ["add a 1", "add b 7", "add a 1"] { _ = try await other.ask(line) }
                }
                #expect(try await watcher.next() == "2")
                #expect(try await watcher.next() == "3")
            }
        }
    }
}
