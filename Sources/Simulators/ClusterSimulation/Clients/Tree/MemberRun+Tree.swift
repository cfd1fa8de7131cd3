import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

// The clients of the tree at the members of a run.
extension MemberRun {
    /// Who leads, and since when that was seen without a change.
    struct Reign {
        let leader: ProcessID
        let ballot: Ballot
        let since: Instant
    }

    mutating func useTree() throws(Violation) {
        let mayAsk = operations < plan.operations ?? .max
        let asked = try trees.act(at: up.compactMap(door), mayAsk: mayAsk, judge, cluster.now)
        try submit(asked, linksAreQuick: false)
        if mayAsk, !asked.isEmpty { operations += 1 }
        cluster.wake(Wake.tree, after: trees.gap())
    }

    /// For a while after faults have stopped no session may end whose client is heard, and then all have to.
    mutating func settleTree(since healed: Instant) throws(Violation) {
        noteReign()
        let servants = servants
        let doors = up.filter { servants.contains($0) }.compactMap(door)
        let isOver = healed + plan.tree.span * 2 + .seconds(1) < cluster.now
        // What is still on its way from when faults struck may hold up what is sent behind it.
        // And what is sent on a connection of then that leads nowhere is lost, until its sender has noticed and dialled again.
        let noticed = plan.connections.map { ($0.silence ?? .zero) + $0.redial(0).upperBound } ?? .zero
        let latest = max(
            plan.mix.network.delay.spike, plan.mix.clogs?.lasting.upperBound ?? .zero, noticed)
        let linksAreQuick = healed + latest < cluster.now
        try submit(
            try trees.settle(at: doors, isOver: isOver, judge, cluster.now), linksAreQuick: linksAreQuick)
        if let reign, let late = judge.tree.overdue(at: cluster.now, since: reign.since, mostSilence) {
            throw Violation(.liveness, "\(late) goes on, and nobody hears of its client")
        }
        if let late = trees.oldest, isLate(late.invoked, since: healed) {
            throw Violation(.liveness, "\(late.process) does not answer \(late.kind) of the tree's clients")
        }
        cluster.wake(Wake.tree, after: .milliseconds(20))
    }

    private func door(_ process: ProcessID) -> TreeDoor? {
        cluster.inspect(process) { host in
            host.member.map {
                TreeDoor(
                    process: process, store: host.keeper.isSuspended ? nil : host.store.layers,
                    applied: $0.applier.applied, revision: $0.applier.ledger.revision,
                    time: Int64(cluster.clock(of: process).nanoseconds / 1_000_000))
            }
        } ?? nil
    }

    private mutating func submit(_ asked: [TreeClients.Asked], linksAreQuick: Bool) throws(Violation) {
        for belief in exchange(&trees.beliefs, with: []) {
            judge.keep(belief.lease, belief.span, since: cluster.now, belief.jumped)
        }
        for (process, request) in asked {
            guard cluster.isUp(process) else { continue }
            try submit(request, to: process)
            guard case .client(.renewLeases(let leases), _) = request else { continue }
            judge.tree.hear(leases, at: cluster.now)
            if reachesLeader(from: process, linksAreQuick: linksAreQuick) {
                judge.onRenewed(leases, at: cluster.now)
            }
        }
    }

    /// Whether a renewal is sure to count: who leads has heard it, or will as no fault strikes.
    private func reachesLeader(from process: ProcessID, linksAreQuick: Bool) -> Bool {
        func leads(_ process: ProcessID) -> Bool {
            cluster.inspect(process) { host in
                host.member.map { $0.glance.isLeading && $0.replica.hasRecentQuorum(at: host.now) } ?? false
            } ?? false
        }
        guard !leads(process) else { return true }
        guard linksAreQuick, let leader = cluster[process]?.member?.glance.leader else { return false }
        return leads(leader)
    }

    private mutating func noteReign() {
        let leading = roster.present.compactMap { process in
            cluster.inspect(process) { host -> Reign? in
                guard host.member?.replica.isLeader == true, let ballot = host.member?.replica.ballot else {
                    return nil
                }
                return Reign(leader: process, ballot: ballot, since: cluster.now)
            } ?? nil
        }
        // An expiry waits behind the entries that the leader has inherited, which tiny batches take long to commit.
        guard leading.count == 1, cluster[leading[0].leader]?.member?.replica.hasAppliedInherited == true
        else {
            reign = nil
            return
        }
        guard reign?.leader != leading[0].leader || reign?.ballot != leading[0].ballot else { return }
        reign = leading[0]
    }

    /// Under one leader a session ends within its span, an election or two and a beat, and what its end takes to be
    /// applied. A leader that has too much under way asks for it once more after three seconds, and may have done so the
    /// first time up to three seconds before.
    private func mostSilence(_ span: TimeSpan) -> TimeSpan {
        let counted = span + plan.host.replica.electionTimeout * 2 + .milliseconds(200)
        let slow = TimeSpan(nanoseconds: counted.nanoseconds / 1_000_000 * 2 * plan.mix.clockSkewPPM)
        return counted + slow + .seconds(7)
    }
}
