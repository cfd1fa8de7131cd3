import Automata
import Coordination
import Member
import Paxos
import PeerLinks
import Replica
import Simulation

/// One run of a cluster of production members, in the two phases of TigerBeetle's simulator: while faults
/// strike, nothing wrong may happen; once they have stopped, everything right must happen in bounded time.
///
/// Each member writes the production log, in small segments that are reused, to files behind a page cache,
/// and has the production store's layers over a simulated data file. The seed draws everything. The faults
/// are the rows of `MemberFault.all`; lost disks and damaged logs never take more than a quorum can spare.
///
/// A run stresses one of two things:
/// - Clients and stores (`simulate members`): one to five voters; leases, compaction and quota;
///   Consul and Chubby clients; stores that get full, fail to sync and are copied; members that stop in
///   order; machines that sleep, clocks that leap, slow disks.
/// - The protocol (`simulate --processes N`, `ProtocolPlan`): founding, flexible, weighted and grid quorums,
///   tight limits, checkpoints in pieces that may hang, slow links, quorums that are spared amid faults.
///
/// Every run judges:
/// - each durable record by the definition of Paxos (`AcceptanceWitness`), and each message by the records
///   that it rests on (`DurabilityWatch`);
/// - each store, outcome and read by one log, each key by a search for an order that knows no slot, and each
///   lease by its time (`MemberJudge`); each proposal is chosen at most once (`OnceJudge`);
/// - removed members, which neither lead nor answer linearizable reads (`MembershipJudge`);
/// - the promises to the clients that it has (`CatalogJudge`, `CellJudge`);
/// - starts: a member refuses a log that has lost something durable (`LogDamage`), or knows which votes it has lost
///   (`VoteJudge`), and finds damage in its store only if there is some (`DamagedStores`);
/// - starts on damaged copies of a disk (`TrialStart`), hash comparisons (`WitnessJudge`, `LineageChecker`),
///   bootstraps (`FormationChecker`) and promotions (`PromotionChecker`);
/// - the end: every request is answered once and in time, all members hold the same and serve a write and a
///   read, and no store keeps what compaction has given up.
///
/// A run that stresses the protocol also demands progress of a spared quorum within 30 election timeouts,
/// 20 delays of applying and 3 s, and that a leader keeps its lead while its links are full.
package struct MemberRun {
    package struct Options: Sendable {
        package var seed: UInt64
        /// With a number of voters the run stresses the protocol. Without one the seed draws the number,
        /// and the run stresses clients and stores.
        package var processes: Int?
        /// A run that stresses the protocol has `FaultMix.restless` instead of the mix that its seed draws.
        package var isRestless = false
        package var flaw: MemberFlaw?
        /// What of its faults and operations the run is without.
        package var reduction = MemberReduction()
        package var keeping: Trace.Keeping = .hashOnly

        package init(seed: UInt64) { self.seed = seed }
    }

    package struct Outcome: Sendable {
        package let violation: Violation?
        /// Names the run: the same for the same seed, always.
        package let hash: StableHash
        package let statistics: MemberStatistics
        /// How much clients had asked for, how many faults had struck and how long, when the run failed or faults stopped.
        let operations: Int
        let strikes: Int
        let milliseconds: Int
        /// As much of the trace as was asked for.
        package let trace: [String]
    }

    enum Wake {
        static let request: UInt64 = 1
        static let operate: UInt64 = 2
        static let probe: UInt64 = 3
        static let press: UInt64 = 4
        static let heal: UInt64 = 5
        static let damagePromise: UInt64 = 6
        static let catalog: UInt64 = 9
        static let cell: UInt64 = 10
        static let mountLostDisk: UInt64 = 50
        static let mountReplacement: UInt64 = 51
        static let corruptLearner: UInt64 = 52
        /// The fault in row i of `MemberFault.all` strikes at this token plus i.
        static let firstFault: UInt64 = 100
    }

    let plan: MemberPlan
    var cluster: SimulatedCluster<MemberHost>
    var clients: MemberClients
    var places: CatalogClients
    var cells: CellClients
    var judge: MemberJudge
    var witness: AcceptanceWitness
    var witnessJudge: WitnessJudge = WitnessJudge()
    var votes: VoteJudge = VoteJudge()
    var formations: FormationChecker = FormationChecker()
    var promotions: PromotionChecker
    /// Both are nil in a run without a `DivergencePlan`.
    let origins: StoreOrigins?
    var lineage: LineageChecker?
    var trials: TrialSchedule?
    var roster: MemberRoster
    var stores: DamagedStores = DamagedStores()
    /// The members that are down until a WAL is damaged, so that they lack its last entries.
    var awayForLogDamage: [ProcessID]?
    /// The member whose last write is damaged as soon as its promise is durable.
    var promiser: ProcessID?
    /// The damage to the end of each member's WAL since its last start.
    var tailDamage: [ProcessID: [LogDamage.Kind]] = [:]
    var unmounted: UnmountedDisks = UnmountedDisks()
    var rollbacks: Rollbacks = Rollbacks()
    /// Nil in a run with a `MemberFlaw`. A `VoteMemory` would stop some flawed members before a checker sees the flaw.
    let voteFiles: VoteFiles?
    var areFaultsOver: Bool = false
    let disks: DiskNames
    let startClock: StartClock
    /// The members wait for good, because an acknowledged write may have no intact copy.
    var isWaitingForIntactCopy: Bool = false
    var random: SeededRandom
    var statistics = MemberStatistics()
    var notedChanges = 0
    /// Who led when it was looked at, since the latest change of the members.
    var lastLeader: ProcessID?
    /// A disk that is lost when those who are away come back, and they are.
    var comingLoss: (process: ProcessID, part: LostPart, away: [ProcessID])?
    var operations = 0
    /// Requests that have failed while nothing was wrong; nil while something may be.
    var unserved: [String]?
    /// The quorum that is spared while faults go on.
    var shelter: Shelter?
    /// The write and the read that each of some members must serve.
    var probes: [Probe] = []
    /// Ballot and chosen slot of each member after its last step in its present life.
    var shown: [ProcessID: (ballot: Ballot, chosen: Slot)] = [:]
    var lastLeading = Ballot.none
    private var struck = TimeSpan.zero

    package static func run(_ options: Options) -> Outcome {
        var violation: Violation?
        var run: MemberRun
        do { run = try MemberRun(options) } catch { preconditionFailure("\(error)") }
        do {
            try run.strike()
            try run.recover()
            if run.isWaitingForIntactCopy {
                for process in run.roster.present { run.lose(process) }
            } else {
                try run.serveCalmly()
                try run.press()
            }
            // An unanswered write at a member that was left out may have taken effect.
            for process in run.roster.leftOut { run.lose(process) }
            try run.judge.searchLinearizations()
            try run.loseMajority()
        } catch {
            violation = error
        }
        run.statistics.note(run.cluster.counts, run.cluster.now)
        for process in run.cluster.processes {
            run.statistics.note(run.cluster.disk(of: process).cachedFiles.counts)
        }
        run.statistics[.chosen] = Int(run.judge.last.rawValue)
        run.statistics[.reconfigurations] = run.judge.membership.changes
        run.statistics.points.merge(run.judge.catalog.points, uniquingKeysWith: +)
        run.statistics.note(run.cells, run.judge.cell)
        run.statistics.points.merge(run.judge.consul.model.points, uniquingKeysWith: +)
        run.statistics.points.merge(run.judge.users.points, uniquingKeysWith: +)
        return Outcome(
            violation: violation, hash: run.cluster.trace.hash, statistics: run.statistics,
            operations: run.operations, strikes: run.cluster.counts.strikes,
            milliseconds: Int(run.struck.nanoseconds / 1_000_000) + 1,
            trace: run.cluster.trace.lines)
    }

    init(_ options: Options) throws {
        var random = SeededRandom(seed: options.seed)
        let plan = MemberPlan(options, from: &random)
        self.plan = plan
        places = CatalogClients(plan.catalog, seed: options.seed)
        cells = CellClients(plan.cell, seed: options.seed)
        clients = MemberClients(random: random.fork(), defragmentations: plan.keeper.defragmentations)
        if plan.protocolStress == nil { clients.users = UserWorkload(seed: options.seed) }
        judge = try MemberJudge(plan.host.first, clockSkewPPM: 3 * plan.mix.clockSkewPPM)
        witness = AcceptanceWitness(bootstrap: plan.host.first)
        promotions = PromotionChecker(lagLimit: plan.host.replica.promotionLagLimit)
        let origins: StoreOrigins? = plan.divergence == nil ? nil : StoreOrigins()
        (self.origins, lineage) = (origins, origins.map(LineageChecker.init))
        trials = plan.makesTrialStarts ? TrialSchedule(seed: options.seed, plan) : nil
        roster = MemberRoster(plan)
        let voteFiles: VoteFiles? = options.flaw == nil ? VoteFiles() : nil
        self.voteFiles = voteFiles
        let names = DiskNames(seed: options.seed)
        for process in plan.processes { _ = names.disk(of: process) }
        disks = names
        let clock: StartClock = StartClock()
        startClock = clock
        var draws = random.fork()
        cluster = SimulatedCluster(
            processes: plan.processes, mix: plan.mix, connections: plan.connections, seed: random.next(),
            keeping: options.keeping
        ) { process, _, disk in
            var settings = plan.host
            settings.replica.process = process
            settings.replica.incarnationFloor = names.incarnationFloor(of: process)
            settings.drawnDisk = names.disk(of: process)
            settings.startTime = clock.next(after: names.incarnationFloor(of: process))
            settings.keeper = plan.keeper
            settings.origins = origins
            settings.voteFiles = voteFiles
            settings.member.name = "\(process)"
            settings.member.firstNumber = draws.next() >> 1 + 1
            settings.member.clientURLs = ["http://\(process)"]
            settings.member.peerURLs = ["http://\(process)"]
            return MemberHost(settings: settings, disk: disk, seed: draws.next())
        }
        self.random = random
    }

    // MARK: safety

    private mutating func strike() throws(Violation) {
        let formsInPeace = plan.protocolStress?.formsInPeace == true
        if formsInPeace { cluster.keepPeace() }
        for process in roster.started {
            cluster.start(process)
            try onNews()
        }
        if formsInPeace { try form() }
        cluster.startFaults()
        cluster.wake(Wake.request, after: plan.requestGap)
        cluster.wake(Wake.operate, after: .seconds(1))
        for (row, fault) in MemberFault.all.enumerated() {
            guard let gap = fault.strike?.gap(plan) else { continue }
            cluster.wake(Wake.firstFault + UInt64(row), after: clients.gap(gap))
        }
        if plan.catalog.clients > 0 { cluster.wake(Wake.catalog, after: places.gap()) }
        if plan.cell.clients > 0 { cluster.wake(Wake.cell, after: cells.gap()) }
        let end = cluster.now + plan.faultySpan
        while cluster.now < end || shelter != nil, let occurrence = cluster.advance() {
            struck = cluster.now.since(.zero)
            try onOccurrence(occurrence)
            switch occurrence {
            case .woke(Wake.request):
                try ask()
                cluster.wake(Wake.request, after: clients.gap(plan.requestGap))
            case .woke(Wake.operate):
                try operate()
                cluster.wake(Wake.operate, after: clients.gap(.milliseconds(1_500)))
            case .woke(let token) where token >= Wake.firstFault:
                guard let strike = MemberFault.all[Int(token - Wake.firstFault)].strike,
                    let gap = strike.gap(plan)
                else { break }
                let next = try strike.hit(&self)
                cluster.wake(token, after: next ?? clients.gap(gap))
            case .woke(Wake.heal): cluster.heal()
            case .woke(Wake.mountLostDisk): mountLostDisk()
            case .woke(Wake.mountReplacement): mountReplacement()
            case .woke(Wake.corruptLearner): corruptLearnerAndRestart()
            case .woke(Wake.damagePromise): try damagePromise()
            case .woke(Wake.catalog): try useCatalog()
            case .woke(Wake.cell): try useCell(isCalm: false)
            default: break
            }
        }
    }

    /// All first members run, so a few rounds of questions form the cluster.
    private mutating func form() throws(Violation) {
        let end = cluster.now + Self.patience
        while !plan.voters.allSatisfy(knowsFormation) {
            guard cluster.now < end, let occurrence = cluster.advance() else {
                throw Violation(.liveness, "the cluster is not formed after \(Self.patience)")
            }
            try onOccurrence(occurrence)
        }
    }

    var up: [ProcessID] {
        plan.processes.filter { cluster.isUp($0) && !cluster.isPaused($0) && !stores.awaited.contains($0) }
    }

    private mutating func ask() throws(Violation) {
        guard !up.isEmpty, operations < plan.operations ?? .max else { return }
        operations += 1
        let process = clients.pick(up)
        if let stress = plan.protocolStress {
            // A spared quorum has its time for a bounded queue of requests.
            guard stress.shelterGap == nil || clients.pending.count < 200 else { return }
            let voters = shelter == nil ? judge.membership.configuration.voters : []
            let request = clients.request(
                to: process, under: stress, handingOverTo: voters, revision: judge.revision,
                knowing: judge.known, at: cluster.now)
            return try submit(request, to: process)
        }
        if try sendUserRequests(to: process) { return }
        let request = clients.request(
            to: process, of: roster.present, revision: judge.revision,
            compacted: judge.compactRevision, knowing: judge.known, at: cluster.now)
        try submit(request, to: process)
    }

    /// What an operator and a disk do: a store gets full and has room again, a member is stopped.
    private mutating func operate() throws(Violation) {
        guard !up.isEmpty else { return }
        let process = clients.pick(up)
        if plan.fillsStores, random.coin() {
            try submit(.capacity(random.coin() ? random.number(in: 0...2_000) : nil), to: process)
        } else if plan.stopsMembers, random.chance(300_000) {
            try submit(.stop, to: process)
        }
    }

    mutating func submit(_ request: MemberRequest, to process: ProcessID) throws(Violation) {
        noteAsked(request)
        guard !stores.awaited.contains(process), cluster.submit(request, to: process) else {
            lose(process)
            return
        }
        statistics[.requests] += 1
        try onNews()
    }

    mutating func onOccurrence(_ occurrence: SimulatedCluster<MemberHost>.Occurrence)
        throws(Violation)
    {
        (clients.jumped, judge.jumped) = (cluster.jumped, cluster.jumped)
        try onNews()
        switch occurrence {
        case .stepped(let process), .started(let process): try look(at: process)
        case .crashed:
            for process in plan.processes where !cluster.isUp(process) {
                lose(process)
            }
        case .woke, .other: break
        }
    }

    /// The member is down, or hears nobody, as its clients notice.
    mutating func lose(_ process: ProcessID) {
        for operation in clients.forget(process) { judge.leaveOpen(operation) }
        places.lose(process)
        cells.lose(process)
    }
}
