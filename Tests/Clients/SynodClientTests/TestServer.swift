import Automata
import ChubbyDialect
import Coordination
import EtcdDialect
import Foundation
import GRPC
import Member
import NIOCore
import NIOPosix
import Synchronization
import SynodClient
import SynodClientTLS
import SynodTesting
import Testing

/// A server of etcd's API and of a cell in this process, whose ports can be closed and opened again.
actor TestServer {
    private var service: MemoryService
    private var etcd: EtcdServer
    private let loop = MultiThreadedEventLoopGroup.singleton.next()
    private var listeners: [GRPCServer] = []
    private var host: MasterHost?
    /// Not 127.0.0.1, where a concurrent test could get one of the ports while they are closed.
    private let ipAddress = "127." + (0..<3).map { _ in "\(Int.random(in: 1...250))" }.joined(separator: ".")
    private var ports = [0, 0]
    private var clock: Task<Void, any Error>?
    /// The SETTINGS_MAX_CONCURRENT_STREAMS of the etcd listener; nil to announce none.
    private let streamLimit: UInt32?
    let etcdConnections: ConnectionGate = ConnectionGate()

    var etcdEndpoint: String { "\(ipAddress):\(ports[0])" }
    var cellEndpoint: String { "\(ipAddress):\(ports[1])" }

    private init(streamLimit: UInt32?) throws {
        self.streamLimit = streamLimit
        service = try MemoryService { Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds) }
        etcd = EtcdServer(service: service)
    }

    static func run(streamLimit: UInt32? = nil, _ body: (TestServer) async throws -> Void) async throws {
        let server = try TestServer(streamLimit: streamLimit)
        try await server.start()
        do { try await body(server) } catch { Issue.record(error) }
        await server.stop()
    }

    /// With a new master each time.
    func start() async throws {
        let addresses = try ports.map { try SocketAddress(ipAddress: ipAddress, port: $0) }
        let desk = CellDesk(on: loop, needsCertificates: false)
        var settings = MasterSettings(member: service.status.memberID, key: CellKey(1, 2))
        (settings.rules.name, settings.shortestLease) = ("east", .seconds(3))
        host = try await loop.submit { [service, settings] in
            MasterHost(settings, for: desk, of: service) { _ in }
        }.get()
        var options = GRPCServer.Options()
        options.grpc.concurrentStreams = streamLimit
        listeners = [
            try await GRPCServer.bind(
                to: [addresses[0]], group: loop, options: options,
                encrypt: { [etcdConnections] _ in try etcdConnections.admit() },
                makeService: { [etcd] in etcd.makeService(for: $0) }),
            try await CellListener.bind(to: [addresses[1]], for: desk, encryption: nil),
        ]
        try await listeners[1].accept()
        ports = listeners.map { $0.localAddresses[0].port! }
        clock = Task { [service] in
            while true {
                service.tick()
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    func stop() async {
        clock?.cancel()
        try? await loop.submit { [host] in host?.stop() }.get()
        for listener in listeners { await listener.stop(grace: .zero) }
    }

    func restartEmpty() async throws {
        await stop()
        service = try MemoryService { Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds) }
        etcd = EtcdServer(service: service)
        try await start()
    }

    func cell(principal: String = "", grace: Duration = .seconds(45)) async throws -> Cell {
        try await Cell(ClientSettings(endpoints: [cellEndpoint]), principal: principal, grace: grace)
    }
}

/// Counts the connections of a listener, and closes new ones on request.
final class ConnectionGate: Sendable {
    private let state: Mutex<(accepted: Int, isOpen: Bool)> = Mutex((0, true))

    var accepted: Int { state.withLock { $0.accepted } }

    func refuseMore() { state.withLock { $0.isOpen = false } }

    func admit() throws {
        try state.withLock {
            guard $0.isOpen else { throw ChannelError.operationUnsupported }
            $0.accepted += 1
        }
    }
}

/// Servers that `Tests/System/test_swift_client.py` has started: a real etcd, or members that it kills.
enum Outside {
    static func variable(_ name: String) -> String? {
        ProcessInfo.processInfo.environment["SYNOD_CLIENT_" + name]
    }

    static func settings() throws -> ClientSettings? {
        guard let endpoints = variable("ENDPOINTS") else { return nil }
        var settings = ClientSettings(endpoints: [endpoints])
        settings.user = variable("USER").map { ClientSettings.User($0, password: variable("PASSWORD") ?? "") }
        settings.encryption = try variable("CA").map {
            try .tls(authority: $0, certificate: variable("CERT"), key: variable("KEY"))
        }
        return settings
    }
}

/// A client of the servers outside if there are any, and a prefix that no other test has.
/// Otherwise `body` runs on a server with sockets, and again on a `TestCluster` whose clock runs by itself.
func withEtcd(_ body: (EtcdClient, _ prefix: String) async throws -> Void) async throws {
    let prefix = "t\(UInt64.random(in: 0 ... .max))/"
    if let settings = try Outside.settings() { return try await body(try EtcdClient(settings), prefix) }
    try await TestServer.run { try await body(try EtcdClient(endpoints: [await $0.etcdEndpoint]), prefix) }
    let cluster = try TestCluster()
    let ticks = Task {
        while true {
            try await Task.sleep(for: .milliseconds(20))
            await cluster.advance(by: .milliseconds(100))
        }
    }
    defer { ticks.cancel() }
    try await body(try cluster.makeClient(), prefix)
}

/// The code of the error that `body` throws.
func failure<Result>(_ body: () async throws -> Result) async -> ClientError.Code? {
    do { _ = try await body() } catch { return (error as? ClientError)?.code ?? .serverFailure }
    return nil
}

/// Lets one task wait for another.
final class Signal<Value: Sendable>: Sendable {
    private let stream: AsyncStream<Value>
    private let continuation: AsyncStream<Value>.Continuation

    init() { (stream, continuation) = AsyncStream.makeStream() }

    func send(_ value: Value) { continuation.yield(value) }

    func next() async throws -> Value {
        for await value in stream { return value }
        throw CancellationError()
    }
}

func forever() async throws { while true { try await Task.sleep(for: .seconds(60)) } }
