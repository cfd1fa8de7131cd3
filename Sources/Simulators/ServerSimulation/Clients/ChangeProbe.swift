import Automata
import ProtobufWire

/// A client that makes a change through one server, and checks what a watcher or a waiter at another server is told of it.
/// Any request may fail during a fault, which ends the round.
@Simulated final class ChangeProbe {
    typealias Round = (name: String, run: @Simulated () async throws -> Void)

    private let client: ClientProcess
    private let (watcher, writer): (ZooKeeperSession, ZooKeeperSession)

    init(_ client: ClientProcess) {
        (self.client, watcher, writer) = (client, ZooKeeperSession(client), ZooKeeperSession(client))
    }

    func rounds(of api: API) -> [Round] {
        let bodies: [(name: String, run: @Simulated (String) async throws -> Void)] =
            switch api {
            case .etcd:
                [("watch", watchFromNow), ("revoked waiter", revokeWaiter), ("renewals", renewAtOnce)]
            case .zookeeper: [("child watch", watchChildren)]
            case .consul: [("deletion", deleteBelowPrefix)]
            case .chubby: []
            }
        // A delayed request of an earlier round cannot touch a key with this name.
        return bodies.map { body in (body.name, { try await body.run("probe-\(World.now.nanoseconds)") }) }
    }

    /// A watch without a start revision begins right after the revision of its first response, also during writes.
    private func watchFromNow(_ key: String) async throws {
        let etcd = EtcdWireClient(client)
        // If this connection outlasts the write at the same server, that server has not restarted in between.
        let stream = try await GRPCConnection(client, port: API.etcd.port)
        let written: UInt64 = try await etcd.call("KV/Put") { $0.write(key, as: 1) }[1].number(3)
        let isSameServer: Bool = etcd.latestResponder === stream.server
        Simulated.start { for _ in 0..<3 { _ = try? await etcd.call("KV/Put") { $0.write(key, as: 1) } } }
        await client.wait(World.span(milliseconds: 0...World.random.element([0, 3, 30])))
        stream.open("/etcdserverpb.Watch/Watch")
        stream.send { request in
            request.nest(as: 1) {
                $0.write(key, as: 1)
                $0.write(true, as: 6)
            }
        }
        let created: UInt64 = try await stream.receive(within: .seconds(5))[1].number(3)
        if isSameServer, created < written {
            World.fail("a server is at revision \(created) after it has confirmed the write of \(written)")
        }
        try await EtcdWireClient(client).call("KV/Put") { $0.write(key, as: 1) }
        let event: GRPCConnection.Message = try await stream.receive(within: .seconds(5))[11]
        let (previous, revision): (UInt64, UInt64) = (event[3].number(3), event[2].number(3))
        if revision != 0, revision <= created || previous > created {
            World.fail(
                "a watch from after revision \(created) begins with the change from \(previous) to \(revision)"
            )
        }
    }

    /// etcd's Go client renews all its leases on one stream, without waiting for the responses.
    private func renewAtOnce(_: String) async throws {
        let etcd = EtcdWireClient(client)
        let leases: [UInt64] = try await [etcd.grant(.seconds(20)), etcd.grant(.seconds(20))]
        let stream = try await GRPCConnection(client, port: API.etcd.port)
        stream.open("/etcdserverpb.Lease/LeaseKeepAlive")
        for lease: UInt64 in leases + leases { stream.send { $0.write(lease, as: 1) } }
        for lease: UInt64 in leases + leases {
            let renewed: UInt64 = try await stream.receive(within: .seconds(5)).number(2)
            if renewed != lease { World.fail("a renewal has got the response of another lease") }
        }
    }

    private func revokeWaiter(_ lock: String) async throws {
        let etcd = EtcdWireClient(client)
        let (holder, waiter): (UInt64, UInt64) = try await (
            etcd.grant(.seconds(20)), etcd.grant(.seconds(20))
        )
        _ = try await etcd.requestLock(lock, lease: holder).receive(within: .seconds(5))
        let waiting: GRPCConnection = try await etcd.requestLock(lock, lease: waiter)
        await client.wait(World.span(milliseconds: 0...300))
        for lease: UInt64 in [waiter, holder] {
            try await etcd.call("Lease/LeaseRevoke") { $0.write(lease, as: 1) }
        }
        if (try? await waiting.receive(within: .seconds(2))) != nil {
            World.fail("a waiter has got an etcd lock after its lease was revoked")
        }
    }

    private func watchChildren(_ name: String) async throws {
        let parent = JuteRecord(path: "/" + name)
        try await watcher.call(.create, parent.text("").openACL().int(0))
        try await watcher.call(.getChildren, parent.flag(true))
        (watcher.watched, watcher.watchesChildren) = ("/" + name, true)
        if World.random.coin() { watcher.disconnect() }
        try await writer.call(.create, JuteRecord(path: "/\(name)/child").text("").openACL().int(0))
        try await watcher.call(.sync, parent)
        try await watcher.call(.getChildren, parent.flag(false))
        if watcher.watched != nil { World.fail("a ZooKeeper client has read a child before its watch fired") }
    }

    private func deleteBelowPrefix(_ prefix: String) async throws {
        let http = HTTPClient(client, port: API.consul.port)
        func index() async throws -> UInt64 {
            http.server = nil
            return UInt64(
                try await http.send("GET /v1/kv/\(prefix)/?recurse").headers["x-consul-index"] ?? "") ?? 0
        }
        for key: String in ["kept", "deleted"] { try await http.send("PUT /v1/kv/\(prefix)/\(key)") }
        let before: UInt64 = try await index()
        try await http.send("DELETE /v1/kv/\(prefix)/deleted")
        if try await index() <= before {
            World.fail("a deletion has not raised the index of its Consul prefix")
        }
    }
}
