import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

/// One disk of a `ReplacementScenario`, and the production `MemberCore` that runs on it. Several may have one member ID.
///
/// The WAL is an array that is never trimmed. The store is in memory, so each start replays the WAL.
final class ScenarioMember: CustomStringConvertible {
    let settings: Replica.Settings
    private unowned let scenario: ReplacementScenario
    private let scheduler: ScenarioScheduler

    /// The durable records.
    var wal: [ReplicaRecord] = []
    /// The store that a start finds: empty, or the checkpoint that replaced an outvoted store.
    var initialStore = MemoryStore()
    var hasWrongDigests: Bool = false
    /// The slot at which the member stopped because it was outvoted, until its store is replaced.
    var outvotedAt: Slot?
    /// Members on different sides of a network partition cannot reach each other.
    var side: Int = 0
    var observed = ReplacementChecker.Observations()

    private(set) var core: MemberCore?
    private(set) var store = MemoryStore()
    private var life: Int = 0
    private var timers: [ReplicaTimer: Int] = [:]
    private var unsynced: [ReplicaRecord] = []
    private var durable: RecordNumber = .none
    private var held: [(message: PeerMessage, to: ProcessID)] = []
    private var isApplyDue: Bool = false

    init(_ settings: Replica.Settings, in scenario: ReplacementScenario) {
        self.settings = settings
        self.scenario = scenario
        scheduler = scenario.scheduler
    }

    var id: ProcessID { settings.process }
    var description: String { "\(id) on disk \(settings.disk?.rawValue ?? 0)" }

    // MARK: Starting and stopping

    /// The replica that a start finds on top of a store at `slot`.
    func recoveredReplica(storedUpTo slot: Slot, _ configuration: Configuration) throws -> Replica {
        var state = ReplicaDurableState(storedUpTo: slot, configuration)
        for record: ReplicaRecord in wal { try state.absorb(record) }
        return Replica(settings: settings, recovered: state)
    }

    func start() throws {
        guard core == nil, outvotedAt == nil else { return }
        stop()
        scheduler.note("\(self) starts")
        var own: MemberCore.Settings = scenario.memberSettings
        own.firstNumber = scheduler.random.next() >> 1 + 1
        store = initialStore.copy()
        core = try store.read { (reader: any OrderedReader) in
            let applied = try AppliedState(from: reader)
            let configuration: Configuration =
                try applied.configuration.isEmpty
                ? scenario.first : ConfigurationCodec.decode(applied.configuration)
            return try MemberCore(
                settings: own, replica: recoveredReplica(storedUpTo: Slot(applied.slot), configuration),
                applier: Applier(from: reader), from: reader, now: scheduler.now)
        }
        scenario.checker.onStarting(self)
        try tell(.start)
        try tell(.reached(scenario.connectedPeers(of: id)))
        try tell(.understood(scenario.versions))
        beat()
    }

    func stop() {
        if core != nil { scheduler.note("\(self) stops") }
        life += 1
        (core, unsynced, durable, held, isApplyDue) = (nil, [], .none, [], false)
    }

    /// Runs `action` later, unless the member has started or stopped by then.
    func after(_ span: TimeSpan, _ action: @escaping ScenarioScheduler.Action) {
        let life: Int = life
        scheduler.after(span) { if self.life == life { try action() } }
    }

    // MARK: Steps

    func tell(_ input: MemberInput) throws {
        guard core != nil else { return }
        var outputs: [MemberOutput] = []
        core!.step(input, at: scheduler.now, into: &outputs)
        core!.step(.gathered, at: scheduler.now, into: &outputs)
        try scenario.checker.onStep(of: self)
        for output: MemberOutput in outputs where core != nil {
            try scenario.checker.check(output, of: self)
            try carryOut(output)
        }
        guard core?.glance.isBatchDue == true, !isApplyDue else { return }
        isApplyDue = true
        after(scheduler.span(upTo: 10)) { [self] in
            isApplyDue = false
            try tell(.applied(try store.write { try core!.applier.batch(in: $0) }))
        }
    }

    private func carryOut(_ output: MemberOutput) throws {
        switch output {
        case .persist(let record):
            if unsynced.isEmpty {
                after(scheduler.span(upTo: scenario.longestFsyncMilliseconds), synchronize)
            }
            unsynced.append(record)
        case .send(let message, let receiver, let record):
            if record <= durable {
                scenario.send(message, from: self, to: receiver)
            } else {
                held.append((message, receiver))
            }
        case .setTimer(let timer, let range):
            let number: Int = timers[timer, default: 0] + 1
            timers[timer] = number
            after(scheduler.random.span(in: range)) { [self] in
                if timers[timer] == number { try tell(.timerFired(timer)) }
            }
        case .cancelTimer(let timer): timers[timer, default: 0] += 1
        case .makeDurable(let slot):
            after(scheduler.span(upTo: 20)) { [self] in try tell(.stored(upTo: slot)) }
        case .takeDigest(let slot):
            let digest = StoreDigest(
                value: slot.rawValue << 8 + (hasWrongDigests ? id.rawValue : 0))
            after(.zero) { [self] in try tell(.digestTaken(digest, at: slot)) }
        case .fail(.divergent):
            outvotedAt = core?.applier.applied
            stop()
            scenario.replaceStore(of: self)
        default: break
        }
    }

    private func synchronize() throws {
        wal += unsynced
        durable = RecordNumber(durable.rawValue + UInt64(unsynced.count))
        for (message, receiver): (PeerMessage, ProcessID) in held {
            scenario.send(message, from: self, to: receiver)
        }
        (unsynced, held) = ([], [])
        try tell(.durable(upTo: durable))
    }

    private func beat() {
        after(.milliseconds(100)) { [self] in
            let bytes: Int = try scenario.bytesInUse(of: store)
            if bytes > 0 { scenario.checker.onOverQuota(self) }
            try tell(.beat(StoreReading(bytesInUse: bytes, bytesWrittenSincePoint: 0, isSpaceLow: false)))
            if core != nil { beat() }
        }
    }
}
