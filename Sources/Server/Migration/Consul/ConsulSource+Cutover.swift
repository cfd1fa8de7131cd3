import CommandSupport
import ConsulCLI
import ConsulDialect
import Coordination
import NIOCore

// Consul's followers are fenced first. Its leader then steps down, and still serves a snapshot of what it has applied.
extension ConsulSource {
    func prepare() throws -> MigrationPlanner.Outcome {
        var ensemble: SourceEnsemble = try connection.ensemble()
        guard ensemble.voters.count > 1 else {
            return .refused("a single Consul server cannot be fenced; stop its clients and use --force")
        }
        guard try target.canImportKeyIndexes() else { return .refused(MigrationTarget.olderMemberRefusal) }
        guard
            let (leader, description) = try server(where: {
                $0["Stats"]?["raft"]?.string("state") == "Leader"
            }),
            let raft: JSONValue = description["Stats"]?["raft"],
            raft.string("term") == raft.string("last_log_term"),
            let spared: SourceServer = ensemble.servers.first(where: {
                $0.id == description["Config"]?.string("NodeID")
            })
        else { return .pending("no address in --source belongs to Consul's leader") }
        connection = leader
        let alive: [String] = try leader.json("agent/members").elements.filter { $0.string("Status") == "1" }
            .map { $0.string("Name") }
        if let name: String = target.record.request.deadNames.first(where: alive.contains) {
            return .refused("--dead names \(name), but Consul's leader considers it alive")
        }
        seeds = GossipSeeds(try leader.clientAgents())
        settleConfiguration(raft)
        ensemble.spared = spared.name
        ensemble.leaderTerm = UInt64(raft.string("term")) ?? 0
        ensemble.leaderIndex = max(1, UInt64(raft.string("last_log_index")) ?? 0)
        try target.describe(ensemble)
        return FenceProof(target.record).obstacleToConsulFence.map { .pending($0) } ?? .done
    }

    private func server(where isWanted: (JSONValue) -> Bool) throws -> (ConsulConnection, JSONValue)? {
        let source: MigrationSource = target.record.source
        for url in try [connection.url] + source.urls().filter({ $0 != connection.url }) {
            let candidate = try ConsulConnection(url, of: source)
            if let description: JSONValue = try? candidate.describe(), isWanted(description) {
                return (candidate, description)
            }
        }
        return nil
    }

    /// Consul takes no snapshot while its last log entry is a change of the configuration. This write changes nothing.
    private func settleConfiguration(_ raft: JSONValue) {
        let text: String = raft.string("latest_configuration")
        guard raft.string("state") == "Leader", exchange(&settledConfiguration, with: text) != text else {
            return
        }
        _ = try? connection.send(.DELETE, "kv/synod-migration?cas=1", seconds: 1) { _ in }
    }

    /// Nil if the spared leader does not respond.
    private func leaderState() throws -> FenceProof.LeaderState? {
        let id: String? = target.record.ensemble[target.record.ensemble.spared]?.id
        guard let (leader, description) = try server(where: { $0["Config"]?.string("NodeID") == id }),
            let raft: JSONValue = description["Stats"]?["raft"]
        else { return nil }
        connection = leader
        settleConfiguration(raft)
        var state = FenceProof.LeaderState()
        state.isLeader = raft.string("state") == "Leader"
        state.lastLogTerm = UInt64(raft.string("last_log_term")) ?? 0
        state.commitIndex = UInt64(raft.string("commit_index")) ?? 0
        state.hasAppliedAll =
            UInt64(raft.string("applied_index")) ?? 0 >= state.commitIndex
            && raft.string("fsm_pending") == "0"
        state.voters = (" " + raft.string("latest_configuration")).split(separator: "Suffrage:Voter ID:")
            .dropFirst()
            .map { String($0.prefix { $0 != " " }) }
        return state
    }

    func fence(attempt: UInt64) throws -> MigrationPlanner.Outcome {
        // The reports are older than the leader's state, as the proof needs.
        let proof = FenceProof(target.record)
        let outcome = MigrationPlanner.Outcome(proof.consulLeaderHasAllWrites(try leaderState()))
        if outcome != .done { pause(.milliseconds(20)) }
        return outcome
    }

    func drain() throws -> ClosingChanges {
        let (copy, index): (ConsulSnapshotCopy, Int64) = try stageSnapshot("snapshot?stale")
        // The snapshot counts only if the leader has not restarted since the proof.
        guard try target.record.request.isForced || fence(attempt: target.record.attempt) == .done else {
            throw MigrationFailure("Consul's leader has changed during its snapshot")
        }
        let agents: GossipSeeds = seeds ?? GossipSeeds((try? connection.clientAgents()) ?? [])
        var notices: [String] = copy.notices
        if !issuesAgentCertificates,
            (try? connection.describe())?["DebugConfig"]?["AutoEncryptAllowTLS"] == .flag(true)
        {
            notices.append("client agents that use auto_encrypt need auto_encrypt.allow_tls on these servers")
        }
        let now: NIODeadline = .now()
        let keys: [KeyIndexImport.Key] = copy.keyIndexes.compactMap { (key: KeyIndexImport.Key) in
            key.delayed(changedAgoMilliseconds: changeTimes.millisecondsSince(key.modified, at: now))
        }
        var changes = ClosingChanges(
            items: [try MigrationItem(advancingTo: index)]
                + ([copy.restore] + copy.sessions + [agents.command(for: target.record)]).map(
                    MigrationItem.init),
            position: index, notices: notices)
        try Self.add(keys, to: &changes, for: target)
        return changes
    }

    /// Only a forced cutover goes on without the indexes, because it must not wait for a member that is down or older.
    private static func add(
        _ keys: [KeyIndexImport.Key], to changes: inout ClosingChanges, for target: MigrationTarget
    ) throws {
        if try target.canImportKeyIndexes() {
            changes.items.append(MigrationItem(KeyIndexImport(keys).command))
        } else if target.record.request.isForced {
            changes.notices.append(
                "a member is down or runs an earlier release, so keys have new indexes and no lock-delays; "
                    + "stop all clients, and start them again after 60 s")
        } else {
            throw MigrationFailure(MigrationTarget.olderMemberRefusal)
        }
    }

    /// Any key that was ever locked may have a holder that does not know yet that it has lost the lock.
    static func closingWithoutSnapshot(for target: MigrationTarget) throws -> ClosingChanges {
        var locks: [KeyIndexImport.Key] = []
        try target.scan { (reader: any OrderedReader) in
            try CatalogReader(reader).visitTree([]) { (name: [UInt8], key: CatalogKey) in
                if key.lockIndex > 0 { locks.append(KeyIndexImport.Key(lostLock: name, key)) }
            }
        }
        var changes = ClosingChanges(
            items: [try MigrationItem(advancingTo: max(1, target.position))],
            notices: ["sessions and locks are lost, and the catalog is that of the last snapshot"])
        try add(locks, to: &changes, for: target)
        return changes
    }
}
