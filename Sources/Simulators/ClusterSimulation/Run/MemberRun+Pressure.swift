import Automata
import Member
import Paxos
import Replica
import Simulation

// Links are whole and have more to carry than they can: the leader keeps its lead, and chooses some commands.
extension MemberRun {
    mutating func press() throws(Violation) {
        let members = members
        guard let value = plan.protocolStress?.links.largeValue, let rate = plan.mix.network.bytesPerSecond,
            roster.leftOut.isEmpty, members.count > 1
        else { return }
        let timeout = plan.host.replica.electionTimeout
        let gap = TimeSpan(nanoseconds: UInt64(value) * 500_000_000 / rate)
        // The links have filled up by then.
        let begin = cluster.now + timeout * 4
        let end = begin + timeout * 8
        var before: (leader: ProcessID, chosen: UInt64)?
        cluster.wake(Wake.press, after: gap)
        while cluster.now < end, let occurrence = cluster.advance() {
            try onOccurrence(occurrence)
            guard occurrence == .woke(Wake.press) else { continue }
            if let before {
                try expectLeader(before.leader, of: members)
            } else if cluster.now >= begin {
                guard let leader = members.first(where: { isLeading($0) }) else {
                    throw Violation(.liveness, "nobody leads of \(members), whose links are whole and full")
                }
                before = (leader, judge.last.rawValue)
            }
            let process = clients.pick(servants)
            try submit(clients.filler(of: value, at: process, judge.known, cluster.now), to: process)
            cluster.wake(Wake.press, after: gap)
        }
        guard let before else { return }
        guard judge.last.rawValue > before.chosen else {
            throw Violation(.liveness, "nothing is chosen in \(timeout * 8) while links are whole and full")
        }
        statistics[.pressed] += 1
    }

    private func expectLeader(_ leader: ProcessID, of members: [ProcessID]) throws(Violation) {
        for process in members where cluster[process]?.member?.replica.leader != leader {
            let now = cluster[process]?.member?.replica.leader.map { "\($0)" } ?? "nobody"
            throw Violation(
                .liveness, "\(process) follows \(now) and not \(leader), whose links are whole and full")
        }
    }
}
