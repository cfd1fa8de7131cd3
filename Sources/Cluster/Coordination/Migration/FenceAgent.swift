/// Decides what `synod migrate fence` does to one server of the source.
///
/// To fence a server, the agent makes its data directory unusable, ends its process and then reports its last state. The
/// directory carries a `Mark`, so the fence outlasts the agent and the machine's restart.
///
/// The agent may read the record from a member that is behind. It lifts a fence only when a record shows that the marked
/// attempt has ended without a cutover, and no later record can take that back.
package enum FenceAgent {
    package struct Mark: Hashable, Sendable {
        package let migration: UInt64
        package let attempt: UInt64

        package init(migration: UInt64, attempt: UInt64) {
            (self.migration, self.attempt) = (migration, attempt)
        }
    }

    package enum Goal: Hashable, Sendable {
        case unchanged
        case fenced(Mark)
        case lifted
    }

    /// - Parameter isRunning: is asked only if it matters.
    package static func goal(
        for name: String, in record: MigrationRecord, marked mark: Mark?, waitsForOperator: Bool,
        isRunning: () -> Bool
    ) -> Goal {
        if let mark, mark.migration != record.id || mark.attempt > record.attempt { return .unchanged }
        let mayStop: Bool
        switch record.phase {
        case .loading, .following, .verifying, .aborted: return mark == nil ? .unchanged : .lifted
        case .finished: mayStop = !waitsForOperator
        // An alarm fences etcd, whose members must run until their last writes and their leases have been copied.
        case .fencing where record.importedSpace == nil: return .unchanged
        case .fencing:
            // A forced cutover first copies what it can from the running servers.
            let spared: String = record.ensemble.spared
            mayStop = !record.request.isForced && (spared.isEmpty || spared != name && !waitsForOperator)
        }
        guard mayStop || mark != nil || !isRunning() else { return .unchanged }
        return .fenced(Mark(migration: record.id, attempt: record.attempt))
    }

    /// Why a stopped ZooKeeper server with this stored epoch does not count as fenced, or nil if it does.
    package static func problem(withZooKeeperEpoch epoch: UInt64) -> String? {
        guard epoch == 0 else { return nil }
        return
            "it has never synchronized with a leader, and may have lost writes with its disk, so it does not count"
    }

    /// A Consul server that does not know the leader's term may have lost its disk, so it cannot rule out a later term.
    package static func reportedTerm(forConsulTerm term: UInt64, in record: MigrationRecord) -> UInt64 {
        term < record.ensemble.leaderTerm ? record.ensemble.leaderTerm + 1 : term
    }
}
