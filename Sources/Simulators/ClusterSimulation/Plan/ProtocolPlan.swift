import Automata
import Member
import Paxos
import Replica
import Simulation

/// The additions of a run that stresses the protocol: members found their cluster, quorums need not be
/// majorities, the replica has tight limits, links may be slow, and checkpoints travel in pieces. Stores do
/// not fail and clients only write and read, so that the run can demand progress within tight bounds.
struct ProtocolPlan {
    /// The mean time between two quorums that are spared amid faults; nil when none is.
    var shelterGap: TimeSpan?
    /// A spared quorum must get on within this time.
    let shelterPatience: TimeSpan
    /// So many of a thousand requests ask the leader to hand over.
    var handoversPerMille: UInt64
    /// When faults stop, only a quorum becomes healthy.
    let leavesSomeOut: Bool
    /// Faults strike only once the cluster is formed.
    let formsInPeace: Bool
    let links: LinkPlan

    /// Turns `plan` into that of such a run.
    init(changing plan: inout MemberPlan, _ options: MemberRun.Options) {
        var random = SeededRandom(seed: options.seed ^ 0x7072_6f74_6f63)
        plan.calmStoresAndMachines()
        if options.isRestless { (plan.mix, plan.troubles.lossGap) = (.restless, nil) }
        if plan.troubles.changes == .any, random.chance(300_000) { plan.troubles.changes = .none }
        if plan.troubles.changes == .none, random.chance(400_000) {
            plan.setQuorums(Self.drawnQuorums(of: plan.voters, &random))
        }
        Self.drawLimits(&plan, &random)
        plan.requestGap = .milliseconds(random.element([3, 10, 40, 200]))
        plan.host.member.checkpointEntries = random.element([1, 5, 20, 100, 500])
        if random.chance(600_000) {
            shelterGap = .milliseconds(UInt64(random.number(in: 500...4_000)))
            // A command that is to be chosen in bounded time waits behind a bounded queue.
            plan.host.replica.entriesInFlightLimit = min(plan.host.replica.entriesInFlightLimit, 400)
        }
        // An election takes a few timeouts, and a flapping process may win it before a spared one does.
        // Catching up takes as long as the slowest applier.
        shelterPatience = plan.host.replica.electionTimeout * 30 + plan.host.applyDelay * 20 + .seconds(3)
        handoversPerMille = random.coin() ? 0 : random.chance(250_000) ? 60 : 6
        leavesSomeOut = plan.troubles.changes == .none && random.chance(400_000)
        formsInPeace = random.chance(700_000)
        var (mix, replica) = (plan.mix, plan.host.replica)
        links = LinkPlan(
            seed: options.seed, processes: plan.voters.count, &mix, &replica, requestGap: plan.requestGap,
            isPlain: options.isRestless)
        (plan.mix, plan.host.replica, plan.connections) = (mix, replica, links.policy)
        plan.host.transfers = links.transfers
        // With that flaw a member takes the flags for all that it needs to know.
        plan.host.founds = options.flaw != .emptyMembersVote
        plan.host.spotsProtocolPoints = true
    }

    private static func drawLimits(_ plan: inout MemberPlan, _ random: inout SeededRandom) {
        var replica = plan.host.replica
        if random.chance(200_000) { replica.entriesInFlightLimit = random.number(in: 1...10) }
        if random.coin() { replica.batchBytesLimit = random.number(in: 100...4_000) }
        if random.coin() { replica.messagesInFlightLimit = random.number(in: 1...4) }
        // Few, but one process's reads cannot crowd out another's for as long as a quorum is spared.
        if random.coin() { replica.waitingReadsLimit = random.number(in: 4...20) }
        if random.coin() {
            replica.catchUpBytes = random.number(in: random.coin() ? 0...200 : 1_000...100_000)
        }
        replica.promotionLagLimit = random.number(in: 0...100)
        // A leader leaves much open, which travels in small pieces over long ways.
        if random.chance(60_000) {
            replica.batchBytesLimit = random.number(in: 50...200)
            replica.entriesInFlightLimit = 400
            replica.messagesInFlightLimit = 16
            plan.mix.network.delay.usual = TimeSpan(nanoseconds: replica.electionTimeout.nanoseconds / 20)
        }
        plan.host.replica = replica
    }

    private static func drawnQuorums(of members: [ProcessID], _ random: inout SeededRandom) -> QuorumSystem {
        let count = members.count
        switch random.index(3) {
        case 0:
            let phase2 = random.number(in: 1...count)
            return .flexible(phase1: count + 1 - phase2, phase2: phase2)
        case 1:
            let weights = members.map { QuorumSystem.Weight($0, UInt64(random.number(in: 1...3))) }
            let total = weights.reduce(0) { $0 + $1.weight }
            return .weighted(weights, phase1: total / 2 + 1, phase2: total / 2 + 1)
        default:
            let split = random.number(in: 1...count - 1)
            return .grid(rows: [Array(members[..<split]), Array(members[split...])])
        }
    }
}

extension MemberPlan {
    /// Takes out all that may rightly keep a healthy quorum from serving its clients.
    fileprivate mutating func calmStoresAndMachines() {
        (catalog.clients, cell.clients) = (0, 0)
        (fillsStores, stopsMembers, hasQuota) = (false, false, false)
        (mix.suspensions, mix.clockJumps, mix.slowDisks) = (nil, nil, nil)
        host.member = MemberCore.Settings(electionTimeout: host.replica.electionTimeout, firstNumber: 1)
        host.member.limits.requestTimeout = MemberRun.requestTimeout
        host.awayPerMille = 0
        let delay = min(keeper.delay, .milliseconds(20))
        keeper = KeeperPlan()
        keeper.delay = delay
    }
}
