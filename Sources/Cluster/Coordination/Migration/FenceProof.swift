/// Decides from the agents' reports whether a ZooKeeper or Consul source can never write again, and whether its last
/// committed write is known. A server counts only by its agent's report or the operator's declaration, and never because
/// of what happens to a connection.
package struct FenceProof: Sendable {
    package enum Verdict<Value: Sendable>: Sendable {
        case proven(Value)
        /// With what has to happen first.
        case pending(String)
        /// This attempt cannot succeed.
        case failed(String)
    }

    /// What a stopped ZooKeeper ensemble has beyond the target's position.
    package struct LogEnd: Hashable, Sendable {
        package let tail: [UInt8]
        package let last: Int64
        package let epoch: UInt64
    }

    /// What Consul's last leader says about itself.
    package struct LeaderState: Hashable, Sendable {
        package var isLeader: Bool = false
        package var lastLogTerm: UInt64 = 0
        package var commitIndex: UInt64 = 0
        package var hasAppliedAll: Bool = false
        /// The IDs in its latest configuration.
        package var voters: [String] = []

        package init() {}
    }

    private let record: MigrationRecord
    private let voters: [SourceServer]

    package init(_ record: MigrationRecord) { (self.record, voters) = (record, record.ensemble.voters) }

    /// The fewest voters that share a server with every quorum.
    package var needed: Int {
        record.ensemble.needsAllVoters || voters.count <= 2 ? voters.count : voters.count - voters.count / 2
    }

    private var spared: SourceServer? { record.ensemble[record.ensemble.spared] }
    private var followers: [SourceServer] { voters.filter { $0.name != record.ensemble.spared } }

    private func isFenced(_ server: SourceServer) -> Bool {
        server.agent.fencedAttempt == record.attempt && record.attempt > 0
    }

    private func isDead(_ server: SourceServer) -> Bool { record.request.deadNames.contains(server.name) }

    private func isReady(_ server: SourceServer) -> Bool {
        server.agent.isPresent && server.agent.request == record.request.number
            && server.agent.problem.isEmpty && !isDead(server)
    }

    private static func list(_ servers: [SourceServer]) -> String {
        servers.map { $0.label + ($0.agent.problem.isEmpty ? "" : " (\($0.agent.problem))") }
            .joined(separator: ", ")
    }

    private func waiting(for servers: [SourceServer], of product: String) -> String {
        let manual: [SourceServer] = servers.filter(\.agent.waitsForOperator)
        guard let spared, !manual.isEmpty else { return "waiting for the fence of \(Self.list(servers))" }
        return
            "stop \(manual.count) of \(product)'s \(voters.count) voting servers, but not the leader at \(spared.address): "
            + Self.list(manual)
    }

    // MARK: ZooKeeper

    /// Nil if enough agents have seen the request.
    package var obstacleToZooKeeperFence: String? {
        guard voters.count(where: isReady) < needed else { return nil }
        return "run synod migrate fence for \(needed) voting servers; it does not run for "
            + Self.list(voters.filter { !isReady($0) })
    }

    /// Whether the operator has stopped every follower that was left to them, so that the leader may stop too.
    package var mayStopZooKeeperLeader: Bool {
        spared != nil && !followers.contains { isReady($0) && $0.agent.waitsForOperator && !isFenced($0) }
    }

    /// Each committed transaction is in the log of a quorum, and so in that of a fenced server. The log that ends last has
    /// all of them. It may also have some that were never committed, which a new leader could have committed as well.
    package func zooKeeperLogEnd() -> Verdict<LogEnd> {
        let (fenced, awaited): ([SourceServer], [SourceServer]) = (
            voters.filter(isFenced), voters.filter { isReady($0) && !isFenced($0) }
        )
        guard fenced.count >= needed else {
            let others: [SourceServer] = followers.filter { !isFenced($0) && $0.agent.isPresent }
            return .pending(
                waiting(for: others.isEmpty ? voters.filter { !isFenced($0) } : others, of: "ZooKeeper"))
        }
        let last: Int64 = fenced.map(\.agent.last).max() ?? 0
        let tail: [UInt8]? =
            last <= record.position
            ? [] : fenced.first { $0.agent.last == last && !$0.agent.tail.isEmpty }?.agent.tail
        guard let tail else {
            return awaited.isEmpty
                ? .failed("this cluster is too far behind to take ZooKeeper's last transactions from a log")
                : .pending(waiting(for: awaited, of: "ZooKeeper"))
        }
        return .proven(LogEnd(tail: tail, last: last, epoch: fenced.map(\.agent.term).max() ?? 0))
    }

    // MARK: Consul

    /// Nil if the agents of all followers that are not declared dead have seen the request.
    package var obstacleToConsulFence: String? {
        let missing: [SourceServer] = followers.filter { !isReady($0) && !isDead($0) }
        if !missing.isEmpty {
            return
                "run synod migrate fence for \(Self.list(missing)), or name a machine that is gone in --dead"
        }
        return followers.count(where: isReady) + 1 < needed
            ? "--dead names too many servers to leave a quorum" : nil
    }

    /// Only a leader acknowledges writes, after it has applied them. So the spared leader has them all, unless a later term
    /// has committed something. That needs a quorum, and thus one of the servers that show that they have no such term.
    /// Afterward that leader is the only server left, which is no quorum.
    ///
    /// - Parameter leader: nil if it does not respond.
    package func consulLeaderHasAllWrites(_ leader: LeaderState?) -> Verdict<Void> {
        guard let spared, !isFenced(spared) else { return .failed("Consul's leader has stopped") }
        let running: [SourceServer] = followers.filter { !isFenced($0) && !isDead($0) }
        guard running.isEmpty else { return .pending(waiting(for: running, of: "Consul")) }
        guard let leader else { return .pending("Consul's leader does not respond") }
        guard !leader.isLeader else { return .pending("waiting for Consul's leader to step down") }
        let term: UInt64 = record.ensemble.leaderTerm
        // Until it commits an entry of its own term, a leader may not have applied what its predecessor acknowledged.
        // A restart resets the commit index, and loses what was applied after the last snapshot.
        guard leader.lastLogTerm == term, leader.commitIndex >= record.ensemble.leaderIndex else {
            return .failed("Consul's leader has changed or restarted during the cutover")
        }
        let witnesses: Set<String> = Set(
            [spared.id] + followers.filter { isFenced($0) && $0.agent.term <= term }.map(\.id))
        let original: Set<String> = Set(voters.map(\.id))
        let latest: Set<String> = Set(leader.voters)
        guard latest.isSubset(of: original), latest.count > 1 else {
            return .failed("Consul's voting servers have changed during the cutover")
        }
        // Autopilot removes stopped servers one at a time, and the last removal may be uncommitted.
        let isEnough: Bool =
            latest == original
            ? witnesses.count >= needed
            : witnesses.intersection(latest).count > latest.count / 2
        guard isEnough else { return .failed("Consul has held an election during the cutover") }
        return leader.hasAppliedAll ? .proven(()) : .pending("waiting for Consul's leader to apply its log")
    }
}

extension MigrationPlanner.Outcome {
    package init<Value>(_ verdict: FenceProof.Verdict<Value>) {
        switch verdict {
        case .proven: self = .done
        case .pending(let reason): self = .pending(reason)
        case .failed(let reason): self = .refused(reason)
        }
    }
}
