import Automata
import Coordination
import Member
import Simulation

// Amid faults any request may fail. In a cluster that has come to rest none does, and compaction has done all its work.
extension MemberRun {
    /// Writes and reads at every member, once connections that faults have left half open are given up.
    mutating func serveCalmly() throws(Violation) {
        let begin = cluster.now + plan.host.replica.electionTimeout * 4
        // A member whose disk has just been full refuses requests, but must come back by itself.
        try advance { $0.cluster.now >= begin && !$0.hasWithdrawnMember }
        let before = leaders
        unserved = isRepairOfOutvotedStorePending ? nil : []
        for process in servants {
            if plan.protocolStress == nil { try obstruct(process) }
            try submit(clients.put(to: process, knowing: judge.known, at: cluster.now), to: process)
            try submit(clients.read(at: process, knowing: judge.known, at: cluster.now), to: process)
        }
        try advance { run in run.awaited.isEmpty && run.members.allSatisfy { run.isAtRest($0) } }
        if let first = unserved?.first, leaders == before {
            throw Violation(.liveness, "all members hear one leader, and \(first)")
        }
        for process in members { try judgeLeftovers(at: process) }
    }

    /// Makes the member's next requests to the leader fail in ways that it must hide by sending them again.
    private mutating func obstruct(_ process: ProcessID) throws(Violation) {
        let obstructions: Obstructions = Obstructions(
            refusedForwards: random.index(4), lostReadRequests: random.index(2),
            lostLeaseQuestions: random.index(2))
        try submit(.obstruct(obstructions), to: process)
        let unknown: LeaseID = LeaseID(1)
        let question: MemberRequest = clients.ask(process, .timeToLive(unknown), judge.known, cluster.now) {
            _ in
            .leaseTimeToLive(unknown)
        }
        try submit(question, to: process)
    }

    /// Of a request that has ended for want of a leader or of an answer.
    mutating func noteUnserved(_ operation: MemberClients.Operation, _ error: ServiceError) {
        guard !roster.leftOut.contains(operation.process) else { return }
        switch error {
        case .noLeader, .leaderChanged, .timedOut, .timedOutLeaderFailure, .timedOutConnectionLost:
            unserved?.append("\(operation.kind) at \(operation.process) ends as \(error)")
        default: break
        }
    }

    /// Two things still make requests fail. The disks of stores fail to the very end: a member serves nobody until it has made
    /// its store anew, and applies nothing while a flush finds no free space. And where a log keeps but a few entries, a checkpoint may bring a member its own write without the outcome.
    /// An outvoted member also serves nobody until its store is replaced.
    mutating func noteUnrest(_ point: MemberPoint) {
        let excuses: [MemberPoint] = [
            .syncFailed, .pointWithoutRoom, .storeMadeAnew, .checkpointInstalled, .storeOutvoted, .withdrew,
        ]
        if excuses.contains(point) { unserved = nil }
    }

    /// The round of the ballot that each member follows.
    private var leaders: [UInt64?] { members.map { cluster[$0]?.member?.glance.ballotRound } }

    private var hasWithdrawnMember: Bool {
        members.contains { cluster[$0]?.member?.participation == .withdrawn }
    }

    private func isAtRest(_ process: ProcessID) -> Bool {
        judge.applied(at: process) == judge.last && cluster[process]?.member?.hasCompactionLeft == false
    }

    private mutating func advance(until isDone: (borrowing MemberRun) -> Bool) throws(Violation) {
        let end = cluster.now + Self.patience
        repeat {
            cluster.wake(Wake.probe, after: .milliseconds(100))
            while let occurrence = cluster.advance() {
                try onOccurrence(occurrence)
                if occurrence == .woke(Wake.probe) { break }
            }
            guard cluster.now < end else {
                throw Violation(.liveness, "without any fault the members do not come to rest")
            }
        } while !isDone(self)
    }

    /// Below the compact revision a store keeps of each key the put that a read at that revision finds, and nothing else.
    private func judgeLeftovers(at process: ProcessID) throws(Violation) {
        let compacted = judge.compactRevision
        guard compacted > 1, let layers = cluster[process]?.store.layers else { return }
        var last: [[UInt8]: Change] = [:]
        for change in judge.history where change.space == .keyValue && change.revision <= compacted {
            last[change.key] = change
        }
        let expected = last.values.filter { $0.kind == .put && $0.revision < compacted }.map(\.revision)
            .sorted()
        var kept: [Change] = []
        do {
            _ = try layers.read {
                try LedgerReader($0).changes(
                    from: 1, through: compacted - 1, byteLimit: .max,
                    matching: { space, _ in space == .keyValue }, into: &kept)
            }
        } catch { throw Violation(.state, "the history of \(process) cannot be read: \(error)") }
        guard kept.map(\.revision) == expected else {
            throw Violation(
                .state,
                "compacted at \(compacted), \(process) keeps \(kept.map(\.revision)) and needs \(expected)")
        }
    }
}
