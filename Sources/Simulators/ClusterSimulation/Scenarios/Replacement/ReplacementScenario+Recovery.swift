import Automata
import Coordination
import Member
import Paxos
import Replica

// What must work once the faults have stopped, and what an operator may do to the cluster after that.
extension ReplacementScenario {
    private static let patience: TimeSpan = .seconds(15)

    private var voters: [ScenarioMember] {
        members.filter { $0.core != nil && checker.configuration.isVoter($0.id) }
    }

    private var leader: ScenarioMember? { members.first { $0.core?.replica.isLeader == true } }

    private func require(_ goal: String, _ isDone: () throws -> Bool) throws {
        guard try !scheduler.run(atMost: Self.patience, until: isDone) else { return }
        throw Violation(.liveness, "\(Self.patience) without faults are not enough \(goal)")
    }

    /// One disk of each member remains. Each voter must get its vote and serve a write, and a learner must be promotable.
    func recover() throws {
        areFaultsOver = true
        scheduler.healNetwork()
        let kept: ScenarioMember = scheduler.random.element(members.filter { $0.id == replaced })
        for member: ScenarioMember in members {
            member.side = 0
            if member.id == replaced, member !== kept { member.stop() } else { try member.start() }
        }
        try require("to restore the vote of \(kept)") {
            checker.configuration.disk(of: replaced) == kept.settings.disk
        }
        try serveWrites()
        guard first.learners.count == 1, scheduler.random.chance(300_000) else { return }
        try require("to promote a learner") {
            if let leader { try ask(.changeMembers(.promote(first.learners[0])), at: leader) }
            return checker.configuration.learners.isEmpty
        }
    }

    private func serveWrites() throws {
        for voter: ScenarioMember in voters { voter.observed.hasServedWrite = false }
        try require("for every voter to serve a write") {
            let waiting: [ScenarioMember] = voters.filter { !$0.observed.hasServedWrite }
            for voter: ScenarioMember in waiting { try write(Self.deletion, at: voter) }
            return waiting.isEmpty
        }
    }

    /// `--force-new-cluster` has made a voter the only member, and its store is damaged before it starts. This works on a
    /// copy of the voter's WAL.
    func forceNewCluster() throws {
        let survivor: ScenarioMember = scheduler.random.element(voters)
        var replica: Replica = try survivor.recoveredReplica(
            storedUpTo: .zero, Configuration(voters: [survivor.id]))
        guard replica.canRebuildStore(initialMembers: first.voters.count) else { return }
        var outputs: [ReplicaOutput] = []
        replica.step(.start, at: scheduler.now, into: &outputs)
        guard replica.configuration.voters != [survivor.id] else { return }
        throw Violation(
            .recovery, "\(survivor) rebuilds its store with the members that a forced new cluster removed")
    }

    /// All voters but one get older copies of their disks, and so forget committed writes. No protocol survives that, but
    /// the leader must report it when the remaining voter returns.
    func restoreOutdatedDisks() throws {
        try serveWrites()
        let restored: [ScenarioMember] = Array(scheduler.random.shuffled(voters).dropFirst())
        let copies: [[ReplicaRecord]] = restored.map(\.wal)
        for _ in 0..<3 { try serveWrites() }
        try scheduler.run(for: .milliseconds(200))
        scheduler.note("\(restored) get older copies of their disks")
        checker.hasLostWrites = true
        let remaining: [ScenarioMember] = voters.filter { voter in !restored.contains { $0 === voter } }
        for member: ScenarioMember in members { member.stop() }
        try scheduler.run(for: .milliseconds(200))
        for (member, wal): (ScenarioMember, [ReplicaRecord]) in zip(restored, copies) {
            member.wal = wal
            try member.start()
        }
        try require("to elect a leader") { leader?.core?.replica.hasAppliedInherited == true }
        for member: ScenarioMember in remaining { try member.start() }
        try require("to report that committed writes were lost") { checker.hasReportedLoss }
    }
}
