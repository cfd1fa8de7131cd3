import Automata
import ProtobufWire

/// An etcd client that keeps leases alive and resumes watches as etcd's Go client does. Field numbers are those of `rpc.proto`.
@Simulated final class EtcdWireClient: KeyClient {
    typealias Message = GRPCConnection.Message

    /// The server that responded to the latest `call`.
    private(set) var latestResponder: Machine?
    private let client: ClientProcess
    private var connection: GRPCConnection?
    /// The revision of the latest read or write.
    private var revision: UInt64 = 0

    init(_ client: ClientProcess) { self.client = client }

    func read(_ key: String) async throws -> Versioned {
        let response: Message = try await call("KV/Range") { $0.write(key, as: 1) }
        onRevision(response[1].number(3))
        return Versioned(value: response[2].text(5), version: response[2].number(3))
    }

    func write(_ key: String, _ value: String, ifVersion version: UInt64) async throws -> Bool {
        try await put(key, value, ifVersion: version, lease: 0) != nil
    }

    /// Follows the key until the stream fails. After a compaction, it reads the key again.
    func watch(_ watch: KeyWatch) async throws {
        if watch.revision == nil {
            watch.onValue(try await read(watch.key).value)
            watch.revision = revision
        }
        let stream = try await GRPCConnection(client, port: API.etcd.port)
        stream.open("/etcdserverpb.Watch/Watch", requiresLeader: World.random.coin())
        stream.send { request in
            request.nest(as: 1) {
                $0.write(watch.key, as: 1)
                $0.write((watch.revision ?? 0) + 1, as: 3)
                $0.write(true, as: 6)
            }
        }
        while watch.revision != nil {
            let response: Message = try await stream.receive(within: .seconds(600), pingingEvery: .seconds(5))
            let (isCreated, isCanceled): (Bool, Bool) = (response.number(3) != 0, response.number(4) != 0)
            for event: Message in response.all(11) {
                watch.onEvent(event[2].text(5))
                watch.revision = event[2].number(3)
            }
            // A progress notification promises that no earlier event is still to come.
            if response.all(11).isEmpty, !isCreated {
                watch.revision = max(watch.revision ?? 0, response[1].number(3))
            }
            if isCanceled { watch.revision = nil }
            if World.oneIn(8) { stream.send { $0.write([UInt8](), as: 3, always: true) } }
        }
    }

    /// Takes the lock under a new lease, and holds it for a while.
    ///
    /// - Parameter queues: Whether to wait in the lock service instead of polling with transactions.
    func contend(for lock: LockChecker, queues: Bool) async throws {
        let ttl: TimeSpan = .seconds(World.random.element([3, 5, 10, 20]))
        let session = RenewedSession(of: client, lock, guarantee: ttl)
        defer { session.stop() }
        let lease: UInt64 = try await grant(ttl)
        var kept: GRPCConnection?
        session.renew(every: TimeSpan(nanoseconds: ttl.nanoseconds / 3)) { [client] in
            if kept == nil {
                kept = try await GRPCConnection(client, port: API.etcd.port)
                kept?.open("/etcdserverpb.Lease/LeaseKeepAlive", requiresLeader: World.random.coin())
            }
            let stream: GRPCConnection? = kept.take()
            stream?.send { $0.write(lease, as: 1) }
            let response: Message? = try await stream?.receive(within: ttl)
            kept = stream
            guard let stream, let seconds: UInt64 = response?.number(3), Int64(bitPattern: seconds) > 0 else {
                return false
            }
            // The Go client counts from the arrival. No server can allow for the time on the client's network.
            session.extend(until: stream.departure + .milliseconds(seconds * 1000 - 250))
            return true
        }
        try await session.hold {
            guard queues else { return try await put("lock", client.name, ifVersion: 0, lease: lease) }
            let request: GRPCConnection? = try? await requestLock("lock", lease: lease)
            client.waitsAt = request?.server
            defer { (client.waitsAt, client.avoided) = (nil, request?.server) }
            return try? await request?.receive(within: World.span(milliseconds: 2000...12_000))[1].number(3)
        }
        try await call("Lease/LeaseRevoke") { $0.write(lease, as: 1) }
    }

    func grant(_ ttl: TimeSpan) async throws -> UInt64 {
        try await call("Lease/LeaseGrant") { $0.write(ttl.wholeSeconds, as: 1) }.number(2)
    }

    /// Returns the connection on which the lock service will respond.
    func requestLock(_ name: String, lease: UInt64) async throws -> GRPCConnection {
        let open = try await GRPCConnection(client, port: API.etcd.port)
        open.open("/v3lockpb.Lock/Lock")
        open.send(isLast: true) {
            $0.write(name, as: 1)
            $0.write(lease, as: 2)
        }
        return open
    }

    /// Opens the kinds of streams that a member must end when it has lost its quorum.
    func openStreamsThatNeedQuorum() async throws -> [GRPCConnection] {
        let watch = try await GRPCConnection(client, port: API.etcd.port)
        watch.open("/etcdserverpb.Watch/Watch", requiresLeader: true)
        watch.send { $0.nest(as: 1) { $0.write("idle", as: 1) } }
        let observer = try await GRPCConnection(client, port: API.etcd.port)
        observer.open("/v3electionpb.Election/Observe")
        observer.send(isLast: true) { $0.write("idle", as: 1) }
        _ = try await watch.receive(within: .seconds(5))
        return [watch, observer]
    }

    /// Returns the revision of the write, or nil if the comparison has failed.
    private func put(_ key: String, _ value: String, ifVersion version: UInt64, lease: UInt64) async throws
        -> UInt64?
    {
        let response: Message = try await call("KV/Txn") { transaction in
            transaction.nest(as: 1) { comparison in
                comparison.write(UInt64(2), as: 2)
                comparison.write(key, as: 3)
                comparison.write(version, as: 6, always: true)
            }
            transaction.nest(as: 2) { operation in
                operation.nest(as: 2) {
                    $0.write(key, as: 1)
                    $0.write(value, as: 2)
                    $0.write(lease, as: 3)
                }
            }
        }
        onRevision(response[1].number(3))
        return response.number(2) != 0 ? revision : nil
    }

    private func onRevision(_ latest: UInt64) {
        guard latest >= revision else { World.fail("etcd's revision has gone from \(revision) to \(latest)") }
        revision = latest
    }

    @discardableResult
    func call(_ method: String, _ fields: (inout ProtobufWriter) -> Void) async throws -> Message {
        let open: GRPCConnection =
            if let kept: GRPCConnection = connection.take() { kept } else {
                try await GRPCConnection(client, port: API.etcd.port)
            }
        open.open("/etcdserverpb." + method)
        open.send(isLast: true, fields)
        let response: Message = try await open.receive(within: .seconds(8))
        connection = World.oneIn(20) ? nil : open
        latestResponder = open.server
        return response
    }
}
