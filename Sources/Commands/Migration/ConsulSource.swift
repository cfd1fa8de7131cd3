import CommandSupport
import ConsulCLI
import ConsulDialect
import Coordination
import NIOCore
import TextForms

/// Follows a Consul datacenter: a snapshot first, then the keys by blocking queries. A change of the ACLs, and the cutover,
/// bring a new snapshot.
///
/// Consul has no fence, so the operator stops the followers. The last leader has applied every acknowledged write, and
/// still serves a stale snapshot after it has stepped down.
final class ConsulSource: SourceConnection {
    private struct Key {
        let value: [UInt8]
        let flags: UInt64
        let modified: Int64
    }

    private struct Response {
        var body: [UInt8] = []
        var index: Int64 = 0
    }

    private static let maxResponseBytes: Int = 1 << 30

    private let target: MigrationTarget
    private let needsTokens: Bool
    private let token: String
    private var url: ServerURL
    private var accessPolls = Interval(.seconds(5))
    /// The server that was still the leader after too many others had stopped.
    private var lastLeader: ServerURL?
    /// The leader's Raft configuration during a cutover, and the fewest voters that it has had.
    private var configuration: (text: String, voters: Int)?

    init(_ target: MigrationTarget, offset: Int, own: ConsulSettings) throws {
        let source: MigrationSource = target.record.source
        let token: String = try source.password()
        (self.target, self.needsTokens, self.token) = (target, own.access.isOn, token)
        url = try source.firstAvailable(from: offset) {
            _ = try Self.get("status/leader", from: $0, of: source, token: token, seconds: 3)
            return $0
        }
        let datacenter: String = try describe(url)["Config"]?.string("Datacenter") ?? ""
        guard datacenter == own.datacenter else {
            throw MigrationFailure(
                "the source is the datacenter \(datacenter), but this server is in \(own.datacenter)")
        }
    }

    private static func get(
        _ path: String, from url: ServerURL, of source: MigrationSource, token: String, seconds: Int64
    )
        throws -> Response
    {
        var call = MemberCall(url: url, encryption: try source.encryption(for: url))
        call.patienceSeconds = seconds
        var response = Response()
        var index: String?
        do {
            index = try call.send(
                .GET, "/v1/" + path, headers: token.isEmpty ? [] : [("X-Consul-Token", token)]
            ) {
                response.body += $0
                guard response.body.count <= maxResponseBytes else {
                    throw MigrationFailure("Consul's response exceeds 1 GiB")
                }
            }.first(name: "X-Consul-Index")
        } catch let failure as MemberCall.Failure where failure.status == 404 && path.hasPrefix("kv/") {
            (response.body, index) = (Array("[]".utf8), failure.headers.first(name: "X-Consul-Index"))
            guard index != nil else { throw failure }
        }
        response.index = index.flatMap { Int64($0) } ?? 0
        return response
    }

    private func get(_ path: String, from other: ServerURL? = nil, seconds: Int64 = 10) throws -> Response {
        try Self.get(path, from: other ?? url, of: target.record.source, token: token, seconds: seconds)
    }

    // MARK: Following

    func follow() throws {
        (lastLeader, configuration) = (nil, nil)
        if target.record.phase == .loading || accessPolls.isDue() {
            let access: String = try accessVersion()
            if target.record.phase == .loading || access != target.record.accessVersion {
                try restore(access: access)
            }
        }
        // This query returns little, and has the index of the whole KV store.
        let index: Int64 = try get("kv/?keys&separator=/&wait=500ms&index=\(target.position)").index
        guard index != target.position else { return target.observe(sourcePosition: index) }
        let start: NIODeadline = .now()
        try copy(try keys())
        // Each change costs a transfer of all keys, which may take at most half of the time.
        pause(min(max(NIODeadline.now() - start, .milliseconds(50)), .seconds(5)))
    }

    private func accessVersion() throws -> String {
        do {
            return
                "\(try ["tokens", "policies", "roles", "binding-rules", "auth-methods"].map { try get("acl/" + $0).index })"
        } catch let failure as MemberCall.Failure where failure.status == 401 { return "disabled" }
    }

    private func snapshot(_ path: String, from server: ServerURL) throws -> (
        copy: ConsulSnapshotCopy, index: Int64
    ) {
        let response: Response = try get(path, from: server, seconds: 120)
        do {
            let id = UniqueID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
            return (try ConsulSnapshotCopy(response.body, needsTokens: needsTokens, id: id), response.index)
        } catch { throw MigrationFailure(error.text) }
    }

    /// Sends all parts but the last, and returns that one.
    private func stage(_ snapshot: ConsulSnapshotCopy) throws -> [MigrationItem] {
        for part in snapshot.parts.dropLast() {
            try target.apply(MigrationBatch([MigrationItem(part)], position: target.position == 0 ? -1 : 0))
        }
        return snapshot.parts.suffix(1).map(MigrationItem.init)
    }

    private func restore(access: String) throws {
        guard needsTokens || access == "disabled" else {
            throw MigrationFailure(
                "the source has ACLs enabled, but this server has not, so it would expose the data")
        }
        var batch = MigrationBatch(
            try stage(try snapshot("snapshot", from: url).copy), position: -1)
        batch.accessVersion = access
        try target.apply(batch)
        try copy(try keys())
    }

    private func keys() throws -> (keys: [[UInt8]: Key], index: Int64) {
        let response: Response = try get("kv/?recurse&consistent", seconds: 60)
        var keys: [[UInt8]: Key] = [:]
        for entry in try JSONReader.value(in: response.body).elements {
            keys[Array(entry.string("Key").utf8)] = Key(
                value: try Base64.decode(entry.string("Value")), flags: UInt64(entry.string("Flags")) ?? 0,
                modified: Int64(entry.string("ModifyIndex")) ?? 0)
        }
        return (keys, max(1, response.index))
    }

    /// The names whose value or flags are not the same in the store, in order.
    private func differingNames(_ keys: [[UInt8]: Key]) throws -> [(name: [UInt8], isStored: Bool)] {
        try target.scan { (reader: any OrderedReader) in
            let catalog = CatalogReader(reader)
            var names: [(name: [UInt8], isStored: Bool)] = []
            for (name, key) in keys {
                let stored: CatalogKey? = try catalog.key(name)
                if stored?.value != key.value || stored?.flags != key.flags {
                    names.append((name, stored != nil))
                }
            }
            try catalog.visitKeys(atOrAfter: []) { (name: [UInt8]) in
                if keys[name] == nil { names.append((name, true)) }
                return true
            }
            return names.sorted { $0.name.lexicographicallyPrecedes($1.name) }
        }
    }

    private func copy(_ source: (keys: [[UInt8]: Key], index: Int64)) throws {
        let operations: [KeyOperation] = try differingNames(source.keys).map { (name: [UInt8], _: Bool) in
            source.keys[name].map { .put(name, value: $0.value, flags: $0.flags, .none) }
                ?? .delete(name, index: nil)
        }
        var batch = MigrationBatch(
            operations.map { MigrationItem(CatalogCommand.key($0, fence: nil).command) },
            position: source.index)
        batch.endsLoading = target.record.phase == .loading
        try target.apply(batch)
        target.observe(sourcePosition: source.index)
    }

    /// Consul cannot be read at a past index, so the keys that have changed since the target's index are left out.
    func verify() throws -> MigrationResult {
        try follow()
        let (index, source): (Int64, (keys: [[UInt8]: Key], index: Int64)) = (target.position, try keys())
        var differences = Differences()
        for (name, isStored) in try differingNames(source.keys)
        where source.keys[name]?.modified ?? source.index <= index {
            differences.add(name, isOnSource: source.keys[name] != nil, isOnTarget: isStored)
        }
        return differences.result(
            "\(counted(source.keys.values.count { $0.modified <= index }, "key")) at index \(index)")
    }

    // MARK: The cutover

    func fence(attempt: UInt64) throws -> String? {
        let servers: Set<ServerURL> = Set(try target.record.source.urls())
        let running: Set<ServerURL> = servers.subtracting(try stoppedServers())
        if let lastLeader, let configuration, try leaderConfiguration(of: lastLeader) == nil {
            guard running.count <= configuration.voters / 2 else {
                throw MigrationFailure("Consul has a quorum again")
            }
            return nil
        }
        pause(.milliseconds(20))
        for server in running {
            guard let text: String = try? leaderConfiguration(of: server) else { continue }
            let voters: Int = try note(configuration: text, of: server, servers: servers.count)
            // The leader was asked after the others had refused their connections.
            lastLeader = running.count <= voters / 2 ? server : nil
            guard lastLeader == nil else { return "waiting for Consul's leader to step down" }
            return
                "stop \(running.count - voters / 2) of Consul's \(running.count) running servers, but not the leader at "
                + "\(server.host):\(server.port)"
        }
        guard lastLeader != nil else {
            throw MigrationFailure("Consul has no leader, so its last writes are unknown")
        }
        return "waiting for Consul's leader to step down"
    }

    /// Autopilot removes servers that have stopped, which makes the quorum smaller. Returns the number of voters.
    private func note(configuration text: String, of leader: ServerURL, servers: Int) throws -> Int {
        if let configuration, configuration.text == text { return configuration.voters }
        let voters: Int = text.ranges(of: "Suffrage:Voter").count
        guard voters > 1 else {
            throw MigrationFailure(
                "a single Consul server cannot be fenced; stop its clients and use --force")
        }
        guard servers >= voters else {
            throw MigrationFailure("--source must list the HTTP addresses of all \(voters) servers")
        }
        // Consul takes no snapshot while its last log entry is a change of the configuration. This write changes nothing.
        var call = MemberCall(
            url: leader, encryption: try target.record.source.encryption(for: leader))
        call.patienceSeconds = 1
        _ = try? call.send(.DELETE, "/v1/kv/synod-migration?cas=1", headers: [("X-Consul-Token", token)]) {
            _ in
        }
        let fewest: Int = min(voters, configuration?.voters ?? voters)
        (configuration, url) = ((text, fewest), leader)
        return fewest
    }

    /// Those whose machines refuse a connection. One that does not respond may still be voting.
    private func stoppedServers() throws -> [ServerURL] {
        try Set(target.record.source.urls()).filter { (server: ServerURL) in
            do {
                _ = try PeerSocket(host: server.host, port: Int(server.port), encryption: nil)
                return false
            } catch { return error is PeerSocket.Refused }
        }.map(\.self)
    }

    private func describe(_ server: ServerURL) throws -> JSONValue {
        try JSONReader.value(in: try get("agent/self", from: server, seconds: 2).body)
    }

    /// Nil unless the server is the leader.
    private func leaderConfiguration(of server: ServerURL) throws -> String? {
        let statistics: JSONValue? = try describe(server)["Stats"]
        guard statistics?["consul"]?.string("leader") == "true" else { return nil }
        return statistics?["raft"]?.string("latest_configuration") ?? ""
    }

    func drain() throws -> ClosingChanges {
        let (copy, index): (ConsulSnapshotCopy, Int64) = try snapshot(
            "snapshot?stale", from: lastLeader ?? url)
        let items: [MigrationItem] = [try MigrationItem(advancingTo: index)] + (try stage(copy))
        return ClosingChanges(
            items: items + copy.sessions.map(MigrationItem.init), position: index, notices: copy.notices)
    }

    static func closingWithoutSnapshot(at index: Int64) throws -> ClosingChanges {
        ClosingChanges(
            items: [try MigrationItem(advancingTo: index)],
            notices: ["sessions and locks are lost, and the catalog is that of the last snapshot"])
    }

    func release(attempt: UInt64, isLast: Bool) throws {}
}
