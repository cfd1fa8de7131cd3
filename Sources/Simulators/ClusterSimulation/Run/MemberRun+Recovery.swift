import Automata
import Member
import Paxos
import Simulation

// Once faults have stopped, everybody is answered in time and all members come to the same.
extension MemberRun {
    /// No client waits longer, by the clock of the member that it asked, and then hears within the next beats.
    static let requestTimeout = TimeSpan.seconds(3)
    /// How long the cluster may take to recover, including the removal of compacted history.
    static let patience = TimeSpan.seconds(120)

    /// Of the configuration in force, ascending.
    var members: [ProcessID] {
        let configuration = judge.membership.configuration
        return (configuration.voters + configuration.learners).filter { roster.present.contains($0) }.sorted()
    }

    /// Whoever is no member does not come to hold what a client waits for that is not bounded in time.
    var awaited: [MemberClients.Operation] {
        clients.pending.values.filter {
            ($0.kind != .other && $0.kind != .handover || members.contains($0.process))
                && !roster.leftOut.contains($0.process)
        }
    }

    var servants: [ProcessID] { members.filter { !roster.voteless.contains($0) } }

    mutating func recover() throws(Violation) {
        mountReplacement()
        let running = up
        areFaultsOver = true
        origins?.wrong = []
        if plan.protocolStress?.leavesSomeOut == true, let quorum = drawnQuorum() {
            roster.leftOut = roster.present.filter { !quorum.contains($0) }
            let cut = random.element(SimulatedCluster<MemberHost>.RemainingLinks.allCases)
            cluster.stopFaults(healthy: quorum, cuttingOff: cut)
        } else {
            cluster.stopFaults(healthy: roster.present)
        }
        try onNews()
        for process in roster.present where running.contains(process) {
            try submit(.capacity(nil), to: process)
        }
        let healed = cluster.now
        let end = healed + Self.patience
        var probed: [ProcessID] = []
        cluster.wake(Wake.probe, after: .milliseconds(500))
        while let occurrence = cluster.advance() {
            try onOccurrence(occurrence)
            if occurrence == .woke(Wake.catalog) { try settleCatalog(since: healed) }
            if occurrence == .woke(Wake.cell) { try useCell(isCalm: true) }
            guard occurrence == .woke(Wake.probe) else { continue }
            if isLate(healed, since: healed), mayLackIntactStore || mayLackIntactCopy {
                isWaitingForIntactCopy = true
                statistics[.waitsForIntactCopy] += 1
                return
            }
            if let late = awaited.first(where: { isLate($0.invoked, since: healed) && !awaitsCompaction($0) })
            {
                throw Violation(.liveness, "\(late.process) does not answer \(late.kind)")
            }
            let isServed = try plan.protocolStress == nil ? true : probe(servants)
            if isServed, members.allSatisfy({ probed.contains($0) }), awaited.isEmpty, isConverged,
                places.areDone(judge), cells.areDone(judge)
            {
                return
            }
            guard cluster.now < end else { throw Violation(.liveness, complaint(probed)) }
            for process in members where !probed.contains(process) {
                try submit(.capacity(nil), to: process)
                if cluster[process]?.member?.glance.leader != nil { probed.append(process) }
                // One that lost its disk serves nobody.
                guard !roster.voteless.contains(process) else { continue }
                try submit(clients.put(to: process, knowing: judge.known, at: cluster.now), to: process)
                try submit(clients.read(at: process, knowing: judge.known, at: cluster.now), to: process)
            }
            for alarm in judge.alarms where !plan.hasQuota {
                let (raiser, asked) = (ProcessID(alarm.member), clients.pick(servants))
                try submit(clients.disarm([raiser], at: asked, judge.known, cluster.now), to: asked)
            }
            cluster.wake(Wake.probe, after: .milliseconds(500))
        }
    }

    /// Twice as long as it may take by a clock that is slow, and some beats. While faults strike a member may sleep, or
    /// have no room to do what it is asked to wait for.
    func isLate(_ invoked: Instant, since healed: Instant) -> Bool {
        max(invoked, healed) + Self.requestTimeout * 2 + .seconds(6) < cluster.now
    }

    /// That takes as long as there is to remove, which only `patience` bounds.
    private func awaitsCompaction(_ operation: MemberClients.Operation) -> Bool {
        operation.kind == .other && cluster[operation.process]?.member?.hasCompactionLeft == true
    }

    /// Everybody has applied everything, one leads, has given the votes that were promised, and no lease is left.
    private var isConverged: Bool {
        let leaders = roster.present.filter { cluster[$0]?.member?.replica.isLeader == true }
        return leaders.count == 1 && judge.leaseCount == 0 && !isVoteOwed(by: leaders[0])
            && !hasUnrepairedStore
            && members.allSatisfy {
                judge.applied(at: $0) == judge.last && cluster[$0]?.member?.glance.leader == leaders[0]
            }
    }

    private func complaint(_ probed: [ProcessID]) -> String {
        let states = members.map(standing)
        return
            "\(Self.patience) after faults stopped, of \(judge.last): \(states.joined(separator: "; ")); "
            + "\(judge.membership.configuration), \(probed) probed, \(clients.pending.count) unanswered, \(judge.leaseCount) leases, \(judge.alarms); "
            + "\(places.complaint(judge)); \(cells.complaint)"
    }
}
