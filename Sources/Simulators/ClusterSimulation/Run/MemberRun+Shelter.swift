import Automata
import Member
import Paxos
import Replica
import Simulation

// Liveness amid faults: a quorum whose links, disks and machines are good must serve writes and reads in
// bounded time. The other members go on crashing, pausing, flapping, and hearing without being heard.
extension MemberRun {
    struct Shelter {
        let healthy: [ProcessID]
        let epoch: UInt64
        let begun: Instant
    }

    /// Both a phase-1 and a phase-2 quorum of members that know their formation, and no further member.
    ///
    /// A leader may rightly go on at the pace of its slow links, so a run with slow links takes it first.
    mutating func drawnQuorum() -> [ProcessID]? {
        let configuration = witness.configuration
        func isQuorum(_ some: [ProcessID]) -> Bool {
            configuration.isPhase1Quorum(some) && configuration.isPhase2Quorum(some)
        }
        var voters = random.shuffled(
            configuration.voters.filter {
                !roster.voteless.contains($0) && !stores.damaged.contains($0) && !needsLogRepair($0)
            })
        if plan.mix.network.bytesPerSecond != nil {
            voters = voters.filter { isLeading($0) } + voters.filter { !isLeading($0) }
        }
        var healthy: [ProcessID] = []
        for voter in voters where !isQuorum(healthy) { healthy.append(voter) }
        guard isQuorum(healthy), healthy.allSatisfy({ roster.present.contains($0) && knowsFormation($0) })
        else { return nil }
        return healthy.sorted()
    }

    func isLeading(_ process: ProcessID) -> Bool {
        cluster.inspect(process) { $0.member?.replica.isLeader == true } ?? false
    }

    /// Begins, watches or ends a shelter. Returns the time until the next look at one that lasts.
    mutating func onShelterTime() throws(Violation) -> TimeSpan? {
        if shelter == nil {
            try beginShelter()
        } else if try isShelterOver() {
            (shelter, probes) = (nil, [])
            cluster.endShelter()
        }
        return shelter == nil ? nil : TimeSpan(nanoseconds: plan.host.replica.electionTimeout.nanoseconds / 4)
    }

    private mutating func beginShelter() throws(Violation) {
        guard let healthy = drawnQuorum() else { return }
        let epoch = witness.configuration.epoch
        cluster.shelter(healthy)
        try onNews()
        // Only other members may know that the configuration in force is chosen, and they need not come back.
        guard healthy.contains(where: { cluster[$0]?.member?.replica.configuration.epoch == epoch }) else {
            return cluster.endShelter()
        }
        shelter = Shelter(healthy: healthy, epoch: epoch, begun: cluster.now)
    }

    /// Throws when the time is over and a member has not served its probe.
    private mutating func isShelterOver() throws(Violation) -> Bool {
        // A change that was under way when the quorum was drawn may have made it none.
        guard let shelter, witness.configuration.epoch == shelter.epoch,
            let patience = plan.protocolStress?.shelterPatience
        else { return true }
        let took = cluster.now.since(shelter.begun)
        if try probe(shelter.healthy) {
            statistics[.shelters] += 1
            let tenths = took.nanoseconds * 10 / plan.host.replica.electionTimeout.nanoseconds
            statistics.longestShelterTenths = max(statistics.longestShelterTenths, Int(tenths))
            return true
        }
        guard took < patience else {
            let states = shelter.healthy.map(standing).joined(separator: "; ")
            throw Violation(
                .liveness,
                "\(patience) after only \(shelter.healthy) were spared, of \(judge.last): \(states); "
                    + "\(witness.configuration)")
        }
        return false
    }
}
