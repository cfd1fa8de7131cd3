import Automata
import Coordination
import Paxos
import Replica

/// The deterministic core of one member. It joins the replica to the store, and decides on requests, leases, alarms,
/// flushes and the shutdown.
///
///     inputs ─► step ─► outputs
///     nextBatch(in: transaction) ─► .applied          applies chosen entries to the host's store
///
/// It has no clock, socket, disk or thread. A host gives it the time and carries out its outputs; see `MemberInput` and
/// `MemberOutput`. Its state consists of one value for each job. These parts do not know each other, and the extension
/// beside each part connects it with the rest. `brokenInvariants` states what holds between two steps.
///
/// `nextBatch` changes nothing in the member, and `.applied` follows only if the host commits. Another thread can
/// therefore make a batch from a copy of the applier, and a batch can be rolled back or fail for lack of disk space.
public struct MemberCore: Automaton, Sendable {
    typealias Leases = LeaseKeeper<ClientToken>

    /// The state with which `step` runs the replica.
    private struct ReplicaDriver: Sendable {
        /// Empty between two steps. It is kept for its capacity.
        var outputs: [ReplicaOutput] = []
        var isCarryingOut: Bool = false
        /// How many records the replica has written since the start.
        var recordCount: UInt64 = 0
    }

    public let settings: Settings
    /// It never goes back.
    var now: Instant

    // MARK: What hosts read

    public internal(set) var glance = MemberGlance()
    /// A batch is with another thread; until it is back nothing may be written to the store.
    public internal(set) var isBatchAway = false
    public internal(set) var isStopping = false
    package internal(set) var participation: Participation = .full

    // MARK: Replication

    public private(set) var replica: Replica
    private var driver = ReplicaDriver()
    var backlog = LogBacklog()
    var peers = PeerState()
    var leadership: LeaderWatch
    var transfer = TransferState()
    package var voteMemory: VoteMemory
    var nextVoteReminder: Instant = .zero
    package var supervision = Supervision()

    // MARK: Requests

    var proposals: ProposalTable
    var outgoing = OutgoingProposals()
    var staging = StagingState()
    var reads = ReadTable()
    var revisionWaiters = RevisionWaiters()
    var leases: Leases
    var expiries = ExpiryQueue()

    // MARK: The store

    public internal(set) var applier: Applier
    var storage: StorageState
    var comparison: StoreComparison

    /// `reader` sees what is applied.
    package init(
        settings: Settings, replica: Replica, applier: Applier, voteMemory: VoteMemory,
        from reader: any OrderedReader, now: Instant
    ) throws {
        self.settings = settings
        self.replica = replica
        self.applier = applier
        self.voteMemory = voteMemory
        self.now = now
        proposals = ProposalTable(first: settings.firstNumber)
        leases = Leases(electionTimeout: settings.electionTimeout, firstNumber: settings.firstNumber)
        leadership = LeaderWatch(now: now)
        storage = StorageState(stored: applier.applied, settings.autoCompaction, now: now)
        comparison = StoreComparison(
            every: settings.comparisonInterval, atStart: settings.comparesAtStart, now: now)
        try restoreLeases(from: reader)
        lookAround()
    }

    var me: ProcessID { replica.settings.process }
    var leader: ProcessID? { leadership.leader }
    var isLeading: Bool { leader == me }

    // MARK: steps

    public mutating func step(_ input: MemberInput, at time: Instant, into outputs: inout [MemberOutput]) {
        now = max(now, time)
        switch input {
        case .start:
            endIfDivergent(&outputs)
            step(.start, &outputs)
            reportVotes(&outputs)
            // Recovery may have dropped entries whose files are still there, and on a full disk no further trim comes.
            if replica.logFloor > .zero { outputs.append(.trim(before: replica.logFloor.next)) }
        case .requested(_, let client) where hasLogConflict,
            .changeRequested(_, let client) where hasLogConflict:
            outputs.append(.answer(client, .failure(.corrupt)))
        case .requested(.command, let client) where participation == .withdrawn,
            .requested(.linearizableRead, let client) where participation == .withdrawn:
            outputs.append(.answer(client, .failure(.noLeader)))
        case .requested(let request, let client): onRequest(request, client, &outputs)
        case .largeCommandRequested(let payload, let client): onLargeCommand(payload, client, &outputs)
        case .prepared(let result, let attempt): onPrepared(result, attempt, &outputs)
        case .changeRequested(let change, let client): onChangeMembers(change, client, &outputs)
        case .received(let message, let sender): onMessage(message, sender, &outputs)
        case .gathered:
            proposeGathered(&outputs)
            lookAround()
        case .timerFired(let timer): step(.timerFired(timer), &outputs)
        case .beat(let reading):
            replica.freeTrimmed()
            onBeat(reading, &outputs)
            lookAround()
        case .reached(let processes): onReached(processes, &outputs)
        case .connected(let process):
            voteMemory.onConnected(process)
            reportVotes(&outputs)
        case .absent(let process): step(.absent(process), &outputs)
        case .understood(let versions): peers.handshakes = versions
        case .durable(let record): onDurable(record, &outputs)
        case .logFull(let isFull): onLogFull(isFull, &outputs)
        case .logSpaceLow(let isLow): onLogSpaceLow(isLow, &outputs)
        case .applied(let batch):
            onApplied(batch, &outputs)
            lookAround()
        case .batchLeft:
            isBatchAway = true
            lookAround()
        case .batchReturned:
            isBatchAway = false
            onBatchBack(&outputs)
            lookAround()
        case .storeFull:
            onStoreFull(&outputs)
            lookAround()
        case .compacted(let step):
            onCompacted(step, &outputs)
            lookAround()
        case .stored, .pointFailed, .storeCopied, .switchPutOff, .storeSwitched, .copyFailed, .copyPlaced,
            .copyNotPlaced, .checkpointArrived, .checkpointNotInstalled:
            renew(input, &outputs)
            lookAround()
        case .digestTaken(let digest, let slot): onDigest(digest, at: slot)
        case .checkpointSent(let receiver, let success):
            step(success ? .checkpointSent(to: receiver) : .checkpointFailed(receiver), &outputs)
        case .checkpointFailed(let process): step(.checkpointFailed(process), &outputs)
        case .formed(let configuration):
            step(.formed(configuration), &outputs)
            outputs.append(.membersChanged)
        case .handOver: beginHandover(&outputs)
        case .stop: onStop(&outputs)
        }
    }

    /// Steps the replica and follows what it wants, in order. What is followed may step the replica again: what comes
    /// of that comes after what is already wanted.
    mutating func step(_ input: ReplicaInput, _ outputs: inout [MemberOutput]) {
        // The only voter needs no peer to choose what it proposes.
        if case .proposed = input, hasLogConflict { return }
        replica.step(input, at: now, into: &driver.outputs)
        guard !driver.isCarryingOut else { return }
        driver.isCarryingOut = true
        var index = 0
        while index < driver.outputs.count {
            carryOut(driver.outputs[index], &outputs)
            index += 1
        }
        driver.outputs.removeAll(keepingCapacity: true)
        driver.isCarryingOut = false
    }

    /// A log that is larger than the store would take longer to send than a checkpoint.
    mutating func updateFollowerRetention(storeBytes: Int) {
        let limit: Int = min(settings.followerLogBytes, max(storeBytes, settings.largeStoreBytes))
        replica.followerRetention = FollowerRetention(
            limitBytes: storage.space.isDiskShort ? 0 : limit,
            coversAllFollowers: storeBytes >= settings.largeStoreBytes)
    }

    private mutating func carryOut(_ output: ReplicaOutput, _ outputs: inout [MemberOutput]) {
        switch output {
        case .persist(let record):
            driver.recordCount += 1
            voteMemory.note(record)
            if backlog.note(record, number: driver.recordCount, at: now) {
                outputs.append(.report(.logBehind(true, bytes: backlog.bytes)))
            }
            outputs.append(.persist(record))
        case .send(let message, let receiver, let record):
            guard mayExchange(message, with: receiver) else { return }
            outputs.append(.send(.replica(message), to: receiver, after: record))
        case .setTimer(let timer, let range): outputs.append(.setTimer(timer, after: range))
        case .cancelTimer(let timer): outputs.append(.cancelTimer(timer))
        case .apply(let first, let entries):
            applier.awaited = .numbers(proposals.numbers, of: me)
            applier.enqueue(first: first, entries)
            voteMemory.noteChosen(entries, from: first)
        case .answerRead(let id, let slot): onReadConfirmed(id, slot, &outputs)
        case .refuseRead(let id, let refusal): onReadRefused(id, refusal, &outputs)
        case .refuseProposal(let id, let refusal): onProposalRefused(id, refusal, &outputs)
        case .finishTransfer(_, let refusal): onTransferFinished(refusal, &outputs)
        case .leaderChanged(let leader, let ballot): onLeaderChanged(leader, ballot, &outputs)
        case .sendCheckpoint(let receiver): outputs.append(.sendCheckpoint(to: receiver))
        case .trim(let slot): outputs.append(.trim(before: slot))
        case .configurationChanged:
            voteMemory.onConfigurationChanged(replica, at: now)
            outputs.append(.membersChanged)
        case .retire: onRemoved(&outputs)
        case .reportContradiction(let process, let slot): onContradiction(process, slot, &outputs)
        }
    }

    // MARK: ten times a second

    private mutating func onBeat(_ reading: StoreReading?, _ outputs: inout [MemberOutput]) {
        endLate(&outputs)
        advanceStaging(&outputs)
        let late = Instant(nanoseconds: now.nanoseconds - min(now.nanoseconds, 500_000_000))
        if leader != nil {
            proposeHeld(&outputs)
            renewReads(requestedBefore: late, &outputs)
        }
        retryLeaseQuestions(sentBefore: late, &outputs)
        requestGatheredReads(&outputs)
        expireLeases(&outputs)
        if let reading { measure(reading, &outputs) }
        supervise(&outputs)
        publishOwnAddresses()
        maintainVersionRecord()
        proposeToFinishLogRepair()
        keepVotePromises(&outputs)
        compactOnItsOwn(&outputs)
        compareStores(&outputs)
        tellLeaderLost(&outputs)
        proposeGathered(&outputs)
        pursueHandover(&outputs)
        leaveToQuickerDisk(&outputs)
        retryStore(&outputs)
        reportVotes(&outputs)
    }

    private mutating func onDurable(_ record: RecordNumber, _ outputs: inout [MemberOutput]) {
        if backlog.onDurable(upTo: record.rawValue, at: now) {
            outputs.append(.report(.logBehind(false, bytes: backlog.bytes)))
        }
        voteMemory.onDurable(upTo: record)
        step(.durable(upTo: record), &outputs)
        // A host that writes its log itself goes on to what is chosen by that in the same turn.
        if applier.hasWork { lookAround() }
    }

    private mutating func onMessage(
        _ message: PeerMessage, _ sender: ProcessID, _ outputs: inout [MemberOutput]
    ) {
        switch message {
        case .replica(let message):
            guard mayExchange(message, with: sender) else { return }
            // While the store is full, what is chosen gathers here. Past the bound this process takes no more, as if
            // the network had lost it, and catches up later.
            if applier.queuedEntries > Self.queuedEntriesLimit, case .accept = message { return }
            // The same while more waits for the log's disk than may.
            if backlog.isFull, message.fillsLog { return }
            step(.received(message, from: sender), &outputs)
        case .question(let question, let number):
            ask(question, by: .member(sender, number: number), &outputs)
        case .answer(let answer, let number): onLeaseAnswer(answer, to: number, &outputs)
        case .renewals(let leases): if isLeading { renew(leases, &outputs) }
        case .farewell: onFarewell(from: sender, &outputs)
        case .farewellAnswer: onFarewellAnswer(from: sender, &outputs)
        case .votes(let report): onVoteReport(report, from: sender, &outputs)
        }
    }

    /// Chosen and not applied, beyond which a follower takes no more.
    private static let queuedEntriesLimit = 100_000
}

extension ReplicaMessage {
    /// Whether what it brings is written to the log.
    fileprivate var fillsLog: Bool {
        switch self {
        case .accept, .forward: true
        default: false
        }
    }
}
