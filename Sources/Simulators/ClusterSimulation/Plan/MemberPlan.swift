import Automata
import Coordination
import Member
import Paxos
import PeerLinks
import Replica
import Simulation

/// What one run of members is like.
struct MemberPlan {
    /// The first members, then the spares that changes may bring in.
    let voters: [ProcessID]
    var learners: [ProcessID]
    let spares: [ProcessID]
    var mix: FaultMix
    var host: MemberHost.Settings
    var connections: ConnectionPolicy?
    var faultySpan: TimeSpan
    var requestGap: TimeSpan
    /// How much clients ask for while faults strike; any number when it is nil.
    var operations: Int?
    var fillsStores: Bool
    var stopsMembers: Bool
    var hasQuota: Bool
    var troubles: MemberTroubles
    var divergence: DivergencePlan?
    var rollbacks: RollbackPlan?
    /// Whether the run makes a `TrialStart` now and then.
    var makesTrialStarts: Bool
    var catalog: CatalogPlan
    var cell: CellPlan
    var keeper: KeeperPlan
    /// Nil in a run that stresses clients and stores instead.
    var protocolStress: ProtocolPlan?

    init(_ options: MemberRun.Options, from random: inout SeededRandom) {
        let count = options.processes ?? random.element([1, 2, 3, 3, 3, 5])
        mix = FaultMix.drawn(processes: count, from: &random)
        troubles = MemberTroubles(seed: options.seed, voters: count, &mix)
        divergence = options.processes == nil ? DivergencePlan(seed: options.seed, voters: count) : nil
        divergence?.adjust(&troubles)
        rollbacks = RollbackPlan(options, voters: count, troubles, isDivergent: divergence != nil)
        makesTrialStarts = options.processes == nil
        catalog = CatalogPlan(seed: options.seed)
        cell = CellPlan(seed: options.seed)
        keeper = KeeperPlan(seed: options.seed)
        let all = (1...UInt64(count + troubles.learners + MemberTroubles.spares)).map { ProcessID($0) }
        voters = Array(all[..<count])
        learners = Array(all[count..<count + troubles.learners])
        spares = Array(all[(count + troubles.learners)...])

        var replica = Replica.Settings(process: voters[0])
        replica.heartbeatInterval = .milliseconds(random.element([10, 30, 100]))
        replica.electionTimeout = replica.heartbeatInterval * random.element([5, 10])
        replica.catchUpEntries = random.element([0, random.number(in: 0...20), random.number(in: 0...200)])
        replica.chooseSecondQuestionDelay(by: options.seed)
        replica.chooseCommitPiggyback(by: options.seed)
        if random.coin() { replica.entriesInFlightLimit = random.number(in: 4...60) }
        if random.coin() { replica.unappliedEntriesLimit = random.number(in: 10...200) }
        if options.processes == nil, let bytes = troubles.batchBytes { replica.batchBytesLimit = bytes }
        if random.chance(300_000) {
            replica.leaseReadsClockDriftPPM = 50_000
            mix.clockSkewPPM = min(mix.clockSkewPPM, 20_000)
            // Such reads rest on clocks that differ by no more than that.
            mix.clockJumps = nil
        }
        requestGap = .milliseconds(random.element([5, 15, 40, 150]))

        var member = MemberCore.Settings(electionTimeout: replica.electionTimeout, firstNumber: 1)
        member.limits.requestTimeout = MemberRun.requestTimeout
        member.checkpointEntries = random.element([1, 5, 20, 100])
        member.chooseFollowerRetention(by: options.seed)
        hasQuota = random.chance(150_000)
        member.limits.quotaBytes = hasQuota ? random.number(in: 1_500...8_000) : 0
        member.disarmsNoSpace = hasQuota && member.limits.quotaBytes.isMultiple(of: 2)
        if random.coin() { member.pendingRequestLimit = random.number(in: 4...40) }
        member.restoresVotes = troubles.changes != .repairs || options.seed.isMultiple(of: 2)
        member.comparisonInterval = troubles.comparisonInterval
        if random.chance(300_000) { member.autoCompaction = .revision(Int64(random.number(in: 5...60))) }
        host = MemberHost.Settings(
            replica: replica, member: member, first: Self.first(voters, learners, options), processes: all,
            segmentBytes: random.element([5, 10, 40]) << 10,
            applyDelay: random.coin() ? .zero : .milliseconds(random.element([1, 20, 200])),
            awayPerMille: random.coin() ? 0 : random.below(300), flaw: options.flaw)
        faultySpan = .milliseconds(UInt64(random.number(in: 4_000...15_000)))
        fillsStores = random.chance(300_000)
        stopsMembers = random.chance(400_000)
        divergence?.adjust(&host)
        // In some runs, a command or a lease with two rows is large.
        if options.processes == nil, options.seed % 11 < 4 { host.rowWeight = SizeProbe.largeRows / 2 }
        if options.processes != nil {
            let stress = ProtocolPlan(changing: &self, options)
            protocolStress = stress
        } else if random.coin() {
            mix.useConnections(processes: count, from: &random)
            let times = LinkTimes(electionTimeout: replica.electionTimeout)
            connections = ConnectionPolicy(times, carriedWithinTimeout: nil)
        }
        // The longer requests of these clients take the place of some etcd requests, so a seed takes no longer.
        if protocolStress == nil, catalog.workloadPPM > 0 || cell.hasACLs {
            requestGap = max(requestGap, .milliseconds(25))
        }
        options.reduction.apply(to: &self)
    }

    var processes: [ProcessID] { host.processes }

    mutating func removeLearners() {
        learners = []
        setQuorums(host.first.quorums)
    }

    mutating func setQuorums(_ quorums: QuorumSystem) {
        do {
            host.first = try Configuration(
                voters: voters, learners: learners, quorums: quorums, disks: host.first.disks)
        } catch { preconditionFailure("\(quorums) does not fit \(voters): \(error)") }
    }

    /// Each voter with its disk.
    private static func first(
        _ voters: [ProcessID], _ learners: [ProcessID], _ options: MemberRun.Options
    ) -> Configuration {
        let names = DiskNames(seed: options.seed)
        let disks = voters.map { Configuration.MemberDisk($0, names.disk(of: $0)) }
        return Configuration(
            voters: voters, learners: learners, disks: options.flaw == .emptyMembersVote ? [] : disks)
    }
}

extension MemberCore.Settings {
    /// In one run of five, leaders retain their log for lagging followers.
    mutating func chooseFollowerRetention(by seed: UInt64) {
        guard seed % 5 == 3 else { return }
        followerLogBytes = [2_000, 20_000, 1 << 20][Int(seed / 5 % 3)]
        largeStoreBytes = [2_000, 1 << 20][Int(seed / 15 % 2)]
    }
}

extension Replica.Settings {
    /// Leaders ask all members at once in one run of four, and else wait 0 to 10 ms for a prompt quorum.
    mutating func chooseSecondQuestionDelay(by seed: UInt64) {
        secondQuestionDelay = [nil, .zero, .milliseconds(1), .milliseconds(10)][Int(seed % 4)]
    }

    /// In one run of seven, idle leaders wait for the next write before they tell followers what is chosen.
    mutating func chooseCommitPiggyback(by seed: UInt64) {
        guard seed % 7 == 5 else { return }
        let pause: TimeSpan = .milliseconds([1, 10, 100][Int(seed / 7 % 3)])
        commitPiggyback = CommitPiggyback.Policy(
            shortPause: pause, runLength: 1 + Int(seed / 21 % 2), maxDelay: pause * 5)
    }
}
