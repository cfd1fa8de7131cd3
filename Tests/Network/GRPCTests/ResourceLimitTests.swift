import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import Listening

@Suite("Resource limits") struct ResourceLimitTests {
    /// Its identity stands for a listener.
    private final class Listener {}

    private final class Clients: Sendable {
        let table: ConnectionTable
        private let evictions: Mutex<[String]> = Mutex([])

        init(connections: Int, bufferedBytes: Int = 0) throws {
            var settings = ResourceLimits.Settings()
            (settings.connections, settings.bufferedBytes) = (connections, bufferedBytes)
            table = ConnectionTable(try ResourceLimits(settings, descriptors: 1024, memoryBytes: 0))
        }

        /// The names of the evicted connections, in order.
        var evicted: [String] { evictions.withLock { $0 } }

        @discardableResult
        func connect(
            _ address: String, _ listener: Listener, as name: String = ""
        ) -> (entry: ConnectionTable.Entry, refusal: ResourceLimit?) {
            let source = ConnectionTable.Source(listener: ObjectIdentifier(listener), address: address)
            let entry = ConnectionTable.Entry(source) { _, _ in self.evictions.withLock { $0.append(name) } }
            return (entry, table.admit(entry, isAccepting: true))
        }
    }

    private let first = Listener()
    private let second = Listener()

    @Test("the defaults follow from the descriptors and the memory")
    func defaults() throws {
        let small = try ResourceLimits(.init(), descriptors: 1024, memoryBytes: 512 << 20)
        #expect(
            [small.connections, small.connectionsPerAddress, small.bufferedBytes] == [736, 552, 128 << 20])
        let large = try ResourceLimits(.init(), descriptors: 65_536, memoryBytes: 0)
        #expect([large.connections, large.connectionsPerAddress] == [60_128, 45_096])
        let agent = try ResourceLimits(
            .init(), descriptors: 1024, memoryBytes: 0, descriptorsPerConnection: 2)
        #expect(agent.connections == 368)
    }

    @Test("the lowest memory limit of a cgroup and its parents counts")
    func cgroups() {
        let unified = [
            "/proc/self/cgroup": "0::/a/b\n", "/sys/fs/cgroup/a/b/memory.max": "max\n",
            "/sys/fs/cgroup/a/memory.max": "500\n", "/sys/fs/cgroup/memory.max": "900\n",
        ]
        #expect(ProcessResources.cgroupMemoryBytes { unified[$0] } == 500)
        let container = [
            "/proc/self/cgroup": "5:pids:/\n4:memory:/host/path\n",
            "/sys/fs/cgroup/memory/memory.limit_in_bytes": "700\n",
        ]
        #expect(ProcessResources.cgroupMemoryBytes { container[$0] } == 700)
        #expect(ProcessResources.cgroupMemoryBytes { _ in nil } == nil)
    }

    @Test("an address loses its newest connections until another one has as many")
    func fairShares() throws {
        let clients = try Clients(connections: 8)
        for number in 1...6 { clients.connect("a", first, as: "a\(number)") }
        #expect(clients.connect("a", first).refusal == .connectionsPerAddress)
        let refusals = (1...5).map { clients.connect("b", first, as: "b\($0)").refusal }
        #expect(refusals == [nil, nil, nil, nil, .connections])
        #expect(clients.evicted == ["a6", "a5"])
        #expect(clients.connect("a", first).refusal == .connections)
    }

    @Test("many addresses at one listener cannot take the share of another listener")
    func guaranteedShare() throws {
        let clients = try Clients(connections: 64)
        for number in 1...64 { clients.connect("\(number)", first, as: "flood") }
        #expect(
            (1...5).map { _ in clients.connect("a", second).refusal } == [nil, nil, nil, nil, .connections])
        #expect(clients.connect("65", first).refusal == .connections)
        #expect(clients.evicted == ["flood", "flood", "flood", "flood"])
    }

    @Test("an event loop accepts connections while backlogged work never ends")
    func backloggedWork() async throws {
        final class Backlog: Sendable {
            let roundsLeft: Atomic<Int> = Atomic(20_000)

            func submit(on loop: any EventLoop) {
                BackloggedWork.submit(on: loop) { [self] in
                    let end = NIODeadline.now() + .microseconds(200)
                    while NIODeadline.now() < end {}
                    if roundsLeft.subtract(1, ordering: .relaxed).newValue > 0 { submit(on: loop) }
                }
            }
        }
        let (group, backlog) = (MultiThreadedEventLoopGroup(numberOfThreads: 1), Backlog())
        let loop = group.next()
        let accepted = loop.makePromise(of: Int.self)
        let listener = try await ServerBootstrap(group: group).childChannelInitializer { channel in
            accepted.succeed(backlog.roundsLeft.exchange(0, ordering: .relaxed))
            return channel.close()
        }.bind(host: "127.0.0.1", port: 0).get()
        let address = try #require(listener.localAddress)
        loop.execute {
            for _ in 1...4 { backlog.submit(on: loop) }
            _ = ClientBootstrap(group: loop).connect(to: address)
        }
        #expect(try await accepted.futureResult.get() > 0)
        try await group.shutdownGracefully()
    }

    @Test("the client that buffers most loses its largest connection, and removal frees bytes once")
    func memory() throws {
        let clients = try Clients(connections: 8, bufferedBytes: 100)
        let (small, large) = (
            clients.connect("a", first, as: "small"), clients.connect("a", first, as: "large")
        )
        let other = clients.connect("b", first, as: "other")
        #expect(clients.table.setBytes(25, of: small.entry) && clients.table.setBytes(35, of: large.entry))
        #expect(clients.table.setBytes(50, of: other.entry))
        #expect(clients.evicted == ["large"] && !clients.table.setBytes(1, of: large.entry))
        clients.table.remove(large.entry)
        #expect(clients.table.bufferedBytes == 75 && clients.table.count == 2)
        #expect(!clients.table.setBytes(90, of: other.entry))
        #expect(clients.evicted == ["large", "other"] && clients.table.bufferedBytes == 25)
    }
}
