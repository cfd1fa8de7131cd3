import Automata
import Coordination
import Member
import Paxos
import Replica
import WriteAheadLog

/// The replica thread: owns the member and carries out what it wants.
///
///     inbox ─► member.step ─► outputs:  records    ─► log thread ─► durable ─► inbox
///                                       messages   ─► peers (those that promise something, by way of the log
///                                                     thread, once it is durable)
///                                       answers    ─► ports
///     member.nextBatch, in a transaction of the store ─► member.step(.applied) and events ─► watch thread
///
/// One turn takes everything that is queued, steps the member, lets messages and records go, and only then applies a
/// batch, so that nobody waits for the store who need not.
final class ReplicaThread {
    let options: ServerOptions
    let identity: Identity
    let inbox: Mailbox<HostInput>
    let log: LogThread
    let network: PeerNetwork
    let feed: WatchFeed
    let store: CurrentStore
    let keeper: StoreMaintenance
    let board: StatusBoard
    let instruments: Instruments
    let checkpointExporter: CheckpointExporter
    let report: Reporter
    let applyThread: ApplyThread
    let hasher: StoreHasher = StoreHasher()
    let preparer = CommandPreparer()
    let voteWriter: VoteWriter

    var member: MemberCore
    private var outputs: [MemberOutput] = []
    private var isCarryingOut = false
    /// The turn is one of another thread's.
    private var isVisited = false
    private var timers: Timers
    private var outbox: Outbox
    var works: [LogWork] = []
    var now: Instant
    var lastMeasurement = Instant.zero

    // What is durable of the log.
    private var durable = RecordNumber.none
    var segments: LogSegments

    // Clients.
    var ports: [Port] = []
    var touchedPorts: [Port] = []
    var handoverTickets: [HandoverTicket] = []
    var quotaState: QuotaState

    // The store.
    /// The copy that the member was told of last, until it is in place or discarded.
    var copy: StoreCopy?
    /// Checkpoints that have arrived, and of which the member has not said what becomes of them.
    var arrivals: [CheckpointID: CheckpointArrival] = [:]
    var lastArrival: UInt64 = 0
    /// Why the store had no room when it had none last.
    var lackOfRoom = ""
    var members: [ServiceMember] = []
    /// Nil once the entries that the WAL held at startup are applied.
    var replayMarker: ReplayMarker?
    var compactionPace: CompactionPace = CompactionPace()
    var departure: MemberDeparture?
    var recoveryRestart: Instant?

    // The process's place in its cluster.
    let directory: DataDirectory
    let ownFormation: OwnFormation
    var membership: MembershipWatch

    var isStopped = false

    init(
        options: ServerOptions, identity: Identity, inbox: Mailbox<HostInput>, log: LogThread,
        network: PeerNetwork, feed: WatchFeed, store: CurrentStore, keeper: StoreMaintenance,
        board: StatusBoard,
        instruments: Instruments, checkpointExporter: CheckpointExporter, applyThread: ApplyThread,
        member: MemberCore, segments: LogSegments, directory: DataDirectory,
        ownFormation: OwnFormation, founding: Founding, report: Reporter
    ) {
        self.directory = directory
        voteWriter = VoteWriter(directory, report: report)
        self.ownFormation = ownFormation
        self.options = options
        self.identity = identity
        self.inbox = inbox
        self.log = log
        self.network = network
        self.feed = feed
        self.store = store
        self.keeper = keeper
        self.board = board
        self.instruments = instruments
        self.checkpointExporter = checkpointExporter
        self.report = report
        self.applyThread = applyThread
        self.member = member
        self.segments = segments
        quotaState = QuotaState(options)
        now = MonotonicClock.now()
        membership = MembershipWatch(
            .init(
                clusterID: identity.clusterID, firstMembers: identity.members,
                electionTimeout: options.electionTimeout),
            founding: founding, at: now)
        timers = Timers(now: now, beat: .milliseconds(100))
        outbox = Outbox(network)
    }

    // MARK: the loop

    /// The body of the replica thread.
    func run() {
        board.update { $0.configuration = member.replica.configuration }
        let voteThread = DedicatedThread(name: "synod-votes") { [voteWriter] in voteWriter.run() }
        storeVotes()
        do {
            try LifecycleFiles.finishStart(in: directory, isForced: options.forcesNewCluster)
            onStoreRead()
            tell(.start)
            watch(.start)
            network.lifecycle?.exchange.start(in: network)
            // One thread at a time is in this one's place.
            nonisolated(unsafe) unowned let host = self
            inbox.allowVisits { host.visit(with: $0) }
            var inputs: [HostInput] = []
            while !isStopped {
                inbox.take(into: &inputs, until: sleepsUntil)
                try turn(inputs)
            }
        } catch {
            onFailure("\(error)")
        }
        finish()
        storeVotesAndStop()
        voteThread.join()
    }

    /// A turn on the thread of who brings the input, while the replica thread sleeps: for what is short. Returns until when
    /// that may go on sleeping.
    private func visit(with input: HostInput) -> Instant {
        isVisited = true
        defer { isVisited = false }
        do { try turn([input]) } catch { onFailure("\(error)") }
        return isStopped ? .zero : sleepsUntil
    }

    private var sleepsUntil: Instant { hasWorkOfItsOwn ? .zero : timers.next }

    private var hasWorkOfItsOwn: Bool {
        (member.glance.isBatchDue || member.glance.isCompactionDue && compactionPace.allowsStep)
            && !isStoreBehind
    }

    /// The store thread brings to the disk what waits for it.
    private var isStoreBehind: Bool {
        guard let store = try? store.store, store.isBehind else { return false }
        return member.waitsForDisk(isBehind: true, isFull: store.isFull)
    }

    /// What is due by the clock is left to the replica thread, which may take its time.
    private func turn(_ inputs: [HostInput]) throws {
        for input in inputs { try on(input) }
        readClock()
        while !isVisited, let timer = timers.removeDue(at: now) { tell(.timerFired(timer)) }
        tell(.gathered)
        letGo()
        deliverAll()
        followStaging()
        if hasWorkOfItsOwn { try writeNext() }
        followStaging()
        letGo()
        if !isVisited, timers.takeBeat(at: now) {
            onBeat()
            letGo()
        }
        if member.glance.areExpiriesDue {
            member.proposeExpiries(into: &outputs) { countRows(of: .forLease($0), upTo: $1) }
            carryOutAll()
            letGo()
        }
        deliverAll()
    }

    /// Read anew where leases are judged: this process may have been stopped since the turn began, and then no longer
    /// knows that it leads.
    func readClock() { now = Instant.max(now, MonotonicClock.now()) }

    private func on(_ input: HostInput) throws {
        readClock()
        switch input {
        case .portOpened(let port): ports.append(port)
        case .portClosed(let port): ports.removeAll { $0 === port }
        case .requests(let port, let requests): for request in requests { onRequest(request, port) }
        case .received(let batch):
            for message in batch.messages { tell(.received(message, from: batch.sender)) }
            batch.taken()
        case .linksChanged: onLinksChanged()
        case .connected(let process): tell(.connected(process))
        case .absent(let process): tell(.absent(process))
        case .durable(let record): onDurable(record)
        case .segmentFull: onSegmentFull()
        case .segmentCut(let segment): segments.begin(segment)
        case .logFull(let isFull): tell(.logFull(isFull))
        case .logSpaceLow(let isLow): tell(.logSpaceLow(isLow))
        case .stored(let slot): tell(.stored(upTo: slot))
        case .storeFailed(let error): onStoreFailed(error)
        case .digestTaken(let digest, let slot): tell(.digestTaken(digest, at: slot))
        case .prepared(let result, let attempt): tell(.prepared(result, attempt: attempt))
        case .batchApplied(let result, let took): try onBatchApplied(result, took)
        case .storeCopied(let result): onStoreCopied(result)
        case .storePlaced(let result): onStorePlaced(result)
        case .checkpointArrived(let arrival): onCheckpointArrived(arrival)
        case .checkpointSent(let receiver, let success):
            tell(.checkpointSent(to: receiver, success: success))
        case .checkpointFailed(let process): tell(.checkpointFailed(process))
        case .formation(let message, let sender): watch(.formation(message, from: sender))
        case .roster(let roster): watch(.roster(roster))
        case .failed(let reason): onFailure(reason)
        case .exit(let reason): onExit(reason)
        case .handOver(let ticket):
            handoverTickets.append(ticket)
            tell(.handOver)
        case .stop: tell(.stop)
        }
    }

    private func onRequest(_ request: PortRequest, _ port: Port) {
        let client = ClientToken(port: port.number, token: request.token)
        switch request.content {
        case .command(let payload):
            guard admit(payload, from: client) else { return }
            if isLarge(payload) { return tell(.largeCommandRequested(payload, by: client)) }
        case .restoringCommand(let payload):
            guard admit(payload, from: client, passesPrefixQuotas: true) else { return }
        case .renewLease, .leaseTimeToLive: readClock()
        default: break
        }
        tell(.requested(request.content, by: client))
    }

    private func onBeat() {
        readClock()
        log.relieve()
        compactionPace.beat(isUrgent: member.isCompactionUrgent)
        let reading = storeReading
        updateSupervision()
        replaceQuotasIfDue()
        refreshQuotas(reading)
        tell(.beat(reading))
        assert(member.brokenInvariants.isEmpty, "\(member.brokenInvariants)")
        followSupervision()
        watch(.timerFired)
        watch(.beat)
        measureLinks()
        instruments.health.record(reversedPeers: network.links.count { $0.isConnected && $0.isReversed })
        preventUnsafeDowngrade()
        instruments.health.record(member, at: now)
        storeVotes()
        instruments.logRepair.update(
            isRepairing: member.replica.isRepairingLog, hasLeader: member.replica.leader != nil, at: now,
            report)
        publishState()
    }

    // MARK: the member

    /// Steps the member and carries out what it wants.
    func tell(_ input: MemberInput) {
        member.step(input, at: now, into: &outputs)
        carryOutAll()
    }

    /// The store was replaced by one that a checkpoint has brought.
    func tellInstalled(_ configuration: Configuration) throws {
        try store.read { try member.install(configuration, from: $0, at: now, into: &outputs) }
        carryOutAll()
    }

    /// Answers everybody who waits, for the last time.
    func tellFinished() {
        member.finish(into: &outputs)
        carryOutAll()
    }

    /// What the member wants in `body` waits for `carryOutAll`.
    func hold(_ body: () -> Void) {
        let wasCarryingOut = isCarryingOut
        isCarryingOut = true
        body()
        isCarryingOut = wasCarryingOut
    }

    /// In order. What is carried out may step the member again: what follows from that comes after what is already
    /// wanted.
    func carryOutAll() {
        guard !isCarryingOut else { return }
        isCarryingOut = true
        var index = 0
        while index < outputs.count {
            carryOut(outputs[index])
            index += 1
        }
        outputs.removeAll(keepingCapacity: true)
        isCarryingOut = false
    }

    private func carryOut(_ output: MemberOutput) {
        switch output {
        case .persist(let record):
            segments.note(record)
            works.append(.record(record))
        case .send(.replica(let message), let receiver, let record):
            if record <= durable {
                outbox.send(message, to: receiver)
            } else {
                works.append(.send(message, to: receiver))
            }
        case .send(.question(let question, let number), let receiver, _):
            outbox.send(PeerRequest(number: number, question: question), to: receiver)
        case .send(.answer(let content, let number), let receiver, _):
            outbox.send(PeerAnswer(number: number, content: content), to: receiver)
        case .send(.renewals(let leases), let receiver, _): outbox.send(PeerRenewals(leases), to: receiver)
        case .send(.farewell, let receiver, _): outbox.send(.farewell, to: receiver)
        case .send(.farewellAnswer, let receiver, _): outbox.send(.farewellAnswer, to: receiver)
        case .send(.votes(let report), let receiver, _): outbox.send(report, to: receiver)
        case .setTimer(let timer, let range): timers.set(timer, after: range, now: now)
        case .cancelTimer(let timer): timers.cancel(timer)
        case .answer(let client, let result): answer(client, result)
        case .tellLeaderLost: for port in ports { port.deliver([.leaderLost]) }
        case .makeDurable(let slot): keeper.synchronize(upTo: slot)
        case .takeDigest(let slot): takeDigest(at: slot)
        case .copyStore, .catchUpCopy, .switchStore, .placeCopy, .discardCopy, .suspendStore: renew(output)
        case .installCheckpoint(let id):
            do { try installCheckpoint(id) } catch { onFailure("\(error)") }
        case .refuseCheckpoint(let id, let refusal): refuseCheckpoint(id, refusal)
        case .sendCheckpoint(let receiver): sendCheckpoint(to: receiver)
        case .trim(let slot): trimLog(before: slot)
        case .membersChanged:
            instruments.health.record(member, at: now)
            watch(.membersChanged)
        case .report(let what): say(what)
        case .handedOver: endHandover()
        case .stopped: isStopped = true
        case .retired: watch(.retired)
        case .fail(let failure): fail(failure)
        }
    }

    /// Hands messages to the event loops and records to the log thread.
    func letGo() {
        // Under load the replica thread limits the throughput, and leaves the system calls to the event loop.
        outbox.flush(mayWrite: isVisited)
        guard !works.isEmpty else { return }
        // Whoever is in this thread's place has others to serve, and does not wait for a disk.
        if !(isVisited && log.begin(works)) { log.handOver(works) }
        works.removeAll(keepingCapacity: true)
    }

    private func onDurable(_ record: RecordNumber) {
        // Two threads may bring the news in another order than they had it.
        guard durable < record else { return }
        readClock()
        durable = record
        tell(.durable(upTo: record))
    }
}
