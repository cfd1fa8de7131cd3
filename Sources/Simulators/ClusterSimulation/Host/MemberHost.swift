import Automata
import Coordination
import Member
import Paxos
import PeerLinks
import Replica
import Simulation
import WriteAheadLog

/// A production `MemberCore` with the production log and the production store's layers, on simulated hardware. It does what
/// the server's shell does, in one thread.
struct MemberHost: SimulatedProcess {
    typealias Message = MemberMessage
    typealias Timer = MemberTimer
    typealias Request = MemberRequest
    typealias Report = MemberNews
    typealias Input = SimulatedInput<MemberMessage, MemberTimer, MemberRequest>
    typealias Output = SimulatedOutput<MemberMessage, MemberTimer, MemberNews>

    struct Settings {
        var replica: Replica.Settings
        var member: MemberCore.Settings
        /// With which the cluster was formed.
        var first: Configuration
        var processes: [ProcessID]
        /// What the disk is named, should the process find an empty one.
        var drawnDisk = DiskID(0)
        /// Grows from one start to the next; see `StartClock`.
        var startTime: UInt64 = 0
        var segmentBytes: Int
        /// How long chosen entries wait to be applied; at once when it is zero.
        var applyDelay: TimeSpan
        /// Of a thousand batches, how many go to another thread.
        var awayPerMille: UInt64
        var flaw: MemberFlaw?
        var keeper = KeeperPlan()
        /// Members agree on their formation by `Founding`; otherwise each knows `first` as soon as it may.
        var founds = false
        /// Nil when a checkpoint travels in one message.
        var transfers: TransferSettings?
        var spotsProtocolPoints = false
        /// Nil in a run without a `DivergencePlan`.
        var origins: StoreOrigins?
        /// Nil in a run with a `MemberFlaw`. Its members store no `VoteRecord`, and so report no votes to each other.
        var voteFiles: VoteFiles?
        /// Each row of the store counts as so many, so that the small commands of a run can be large ones.
        var rowWeight: Int = 1
        /// All members of a run share it.
        var impaired = ImpairedMembers()
    }

    private static let beat = TimeSpan.milliseconds(100)

    let settings: Settings
    /// Nil when the process refused to start.
    var member: MemberCore?
    var store: SimulatedStore
    /// Of the store whose durable point is being made, which may no longer be that in use.
    var pointFile: SimulatedDataFile?
    var log: SimulatedLog<MemberMessage>?
    let files: SimulatedFiles
    var identity: MemberIdentity
    var place: MemberPlace
    var isRetired = false
    /// It does nothing more, and ends.
    var hasFailed = false
    private var refusal: String?
    private let hasLog: Bool
    var storeRepair: SimulatedStoreRepair = SimulatedStoreRepair()
    var obstructions: Obstructions = Obstructions()
    private var hasReplacedLog: Bool = false
    /// The disk failed or was full while the WAL was opened, so the process exits and is started again.
    private var startsAgain: Bool = false
    private var found: [ReplicaRecord] = []
    var random: SeededRandom
    var durability = DurabilityWatch()

    var outputs: [MemberOutput] = []
    var spotted: [ProtocolPoint] = []
    /// A client has asked for a linearizable read in this turn.
    private(set) var hasNewRead = false
    /// Commands that wait for an answer, kept only for the flaw that retries them.
    var retriable: [(client: ClientToken, request: ServiceRequest)] = []
    var now = Instant.zero
    var isWriteAsked = false
    /// The applier as it was when its batch left.
    var away: Applier?
    /// The sender of the checkpoint that was installed since the last digest.
    var unhashedCopySource: ProcessID?
    /// The last step of the member has confirmed its copied store.
    var hasConfirmedCopy: Bool = false
    var nextVoteStoring: Instant = .zero
    /// The latest attempt at a staged command. The member hears of its result when the timer fires.
    var preparation: (attempt: Slot, result: PreparedCommand?)?

    // Points and checkpoints.
    var keeper: SimulatedKeeper
    var sending: [(to: ProcessID, number: UInt64)] = []
    var transfers: Transfers
    var lastNumber: UInt64

    // MARK: recovery

    init(settings: Settings, disk: SimulatedDisk, seed: UInt64) {
        self.settings = settings
        files = disk.cachedFiles
        store = SimulatedStore(on: files, settings.keeper)
        identity = MemberIdentity(disk, settings.drawnDisk)
        random = SeededRandom(seed: seed)
        lastNumber = seed
        keeper = SimulatedKeeper(settings.keeper, seed: seed)
        let times = LinkTimes(electionTimeout: settings.replica.electionTimeout)
        transfers = Transfers(settings: settings.transfers ?? TransferSettings(times: times))
        place = MemberPlace(identity, settings, nonce: seed | 1)
        hasLog = SimulatedLog<MemberMessage>.isPresent(on: disk)
        starting { host in
            if settings.flaw != .startsWithoutLog { try host.identity.judge(disk, hasLog: host.hasLog) }
            try host.recoverOrRepairStore()
        }
    }

    /// Runs a part of the start. An error ends the process or makes it refuse to start.
    mutating func starting(_ body: (inout MemberHost) throws -> Void) {
        do { return try body(&self) } catch let error as WriteAheadLogError
            where error.code == .full || error.code == .failed
        {
            startsAgain = !files.isStopped
        } catch {
            // A machine that stops while its log is read says nothing about it.
            if !files.isStopped { refusal = "\(error)" }
        }
        (member, storeRepair.nextPeer) = (nil, nil)
    }

    /// Opens the WAL on top of a store. Throws `ReplicaRecoveryError` if the WAL does not continue from it.
    mutating func recover(on candidate: SimulatedStore) throws {
        let applied = try candidate.layers.read { try AppliedState(from: $0) }
        let configuration =
            try applied.configuration.isEmpty
            ? identity.isFormed ? firstConfiguration : .unknown
            : ConfigurationCodec.decode(applied.configuration)
        var durable = ReplicaDurableState(storedUpTo: Slot(applied.slot), configuration)
        var recovered: SimulatedLog<MemberMessage>.Recovered?
        if hasLog || !identity.isNew {
            recovered = try SimulatedLog.recover(files, settings, stored: durable)
        }
        var records: [ReplicaRecord] = recovered?.records ?? []
        Self.spoil(&records, by: settings.flaw)
        for record in records { try durable.absorb(record) }
        (store, log, hasReplacedLog) = (candidate, recovered?.log, recovered?.wasReplaced == true)
        durability = DurabilityWatch(recovered: records)
        found = records
        var own = settings.replica
        own.disk = settings.flaw == .emptyMembersVote ? nil : identity.disk
        let voteMemory: VoteMemory = recoverVotes(own, &durable)
        let replica = Replica(settings: own, recovered: durable)
        member = try candidate.layers.read { reader in
            try MemberCore(
                settings: settings.member, replica: replica, applier: Applier(from: reader),
                voteMemory: voteMemory, from: reader, now: .zero)
        }
    }

    // MARK: steps

    mutating func step(_ input: Input, at time: Instant, into outputs: inout [Output]) {
        if case .start = input { reportStoreDamage(&outputs) }
        guard storeRepair.nextPeer == nil else { return whileFetchingStore(input, at: time, &outputs) }
        guard member != nil else {
            if case .start = input, let refusal { outputs.append(.report(.refusedToStart(refusal))) }
            if case .start = input, startsAgain { outputs += [.end, .useFiles] }
            return
        }
        guard !isRetired, !hasFailed else { return }
        now = time
        // No turn follows, so that a roster changes nothing else in a run.
        if case .requested(.roster(let roster)) = input { return watchPlace(.roster(roster), &outputs) }
        guard !identity.isBeingNamed else { return whileNamed(input, &outputs) }
        let file: SimulatedDataFile = store.file
        file.checksums.verifiesReads = true
        defer { endStep(with: file, &outputs) }
        switch input {
        case .start: onStart(&outputs)
        case .received(let message, let from): onMessage(message, from, &outputs)
        case .timerFired(let timer): onTimer(timer, &outputs)
        case .durable: break
        case .filesTurn: onFilesTurn(&outputs)
        case .stored(let store): onIdentityStored(store.rawValue, &outputs)
        case .requested(let request): onRequest(request, &outputs)
        case .absent(let process):
            if member!.glance.leader == process { pass(.leaderAbsent, &outputs) }
            tell(.absent(process), &outputs)
        }
        if !identity.isBeingNamed, !hasFailed { endTurn(&outputs) }
    }

    mutating func endTurn(_ outputs: inout [Output]) {
        tell(.gathered, &outputs)
        hasNewRead = false
        proposeExpiriesWhenDue(&outputs)
        writeWhenDue(&outputs)
        followStaging(&outputs)
        if log?.begin() == true { outputs.append(.useFiles) }
    }

    private mutating func onStart(_ outputs: inout [Output]) {
        if log?.passedOverTornTail == true || member!.replica.lostVotes?.includesLastWrite == true {
            pass(.tornTail, &outputs)
        }
        if hasReplacedLog { pass(.logReplaced, &outputs) }
        if !hasReplacedLog, member!.replica.isRepairingLog { pass(.logRepairResumed, &outputs) }
        if member!.applier.applied > .zero { pass(.restartedFromPoint, &outputs) }
        outputs.append(.report(.found(found, storedUpTo: member!.applier.applied)))
        found = []
        outputs.append(.report(.recovered(upTo: member!.applier.applied, digest)))
        if let formation = identity.formation { outputs.append(.report(.began(formation))) }
        if identity.isNew { nameDisk(&outputs) } else { begin(&outputs) }
    }

    mutating func begin(_ outputs: inout [Output]) {
        outputs.append(.setTimer(.beat, after: Self.beat...Self.beat))
        tell(.start, &outputs)
        let others = settings.processes.filter { $0 != settings.replica.process }
        let versions: [MemberVersions] = others.map { MemberVersions($0, CommandVersions()) }
        tell(.understood(versions), &outputs)
        tell(.reached(others), &outputs)
        watchPlace(.membersChanged, &outputs)
        watchPlace(.start, &outputs)
    }

    private mutating func onTimer(_ timer: MemberTimer, _ outputs: inout [Output]) {
        switch timer {
        case .replica(let timer): tell(.timerFired(timer), &outputs)
        case .beat:
            outputs.append(.setTimer(.beat, after: Self.beat...Self.beat))
            store.file.checksums.scrub()
            let layers = store.layers
            updateSupervision()
            tell(
                .beat(
                    .init(
                        bytesInUse: layers.size.inUse, bytesWrittenSincePoint: layers.bytesWrittenSincePoint,
                        isSpaceLow: layers.isSpaceLow, isBehind: layers.isBehind)), &outputs)
            followSupervision(&outputs)
            watchPlace(.beat, &outputs)
            storeVotes()
        case .storeRepair: break
        case .apply:
            isWriteAsked = false
            write(&outputs)
        case .batchBack: onBatchBack(&outputs)
        case .prepared: onPrepared(&outputs)
        case .keeper: onKeeper(&outputs)
        case .sending(let process): onSendingTick(process, into: &outputs)
        case .receiving: onReceivingTick(into: &outputs)
        case .founding: watchPlace(.timerFired, &outputs)
        case .checkpointWritten: onCheckpointWritten(&outputs)
        case .checkpoint(let process):
            sending.removeAll { $0.to == process }
            tell(.checkpointSent(to: process, success: false), &outputs)
        }
    }

    private mutating func onRequest(_ request: MemberRequest, _ outputs: inout [Output]) {
        switch request {
        case .client(let request, let client):
            if case .linearizableRead = request {
                if answersReadsUnasked { return answer(client, .success(.ready), &outputs) }
                hasNewRead = true
            }
            if settings.flaw == .retriesProposals, case .command = request {
                retriable.append((client, request))
            }
            if member!.glance.leader == nil { pass(.heldForLeader, &outputs) }
            if case .command(let payload) = request, isLarge(payload) {
                return tell(.largeCommandRequested(payload, by: client), &outputs)
            }
            tell(.requested(request, by: client), &outputs)
        case .change(let change, let client):
            if member!.glance.leader == nil { pass(.heldForLeader, &outputs) }
            tell(.changeRequested(change, by: client), &outputs)
        case .together(let requests): for request in requests { onRequest(request, &outputs) }
        case .roster: break
        case .capacity(let bytes): store.leave(bytes)
        case .obstruct(let obstructions): self.obstructions = obstructions
        case .connected(let peer): tell(.connected(peer), &outputs)
        case .stop: tell(.stop, &outputs)
        }
    }

    private mutating func onFilesTurn(_ outputs: inout [Output]) {
        guard let turn = log?.carryOut() else { return }
        guard !turn.hasFailed else {
            pass(.logFailed, &outputs)
            return outputs.append(.end)
        }
        if turn.foundNoRoom { pass(.logFoundNoRoom, &outputs) }
        if settings.spotsProtocolPoints {
            for _ in 0..<turn.cuts { outputs.append(.report(.spotted(.segmentBegun))) }
            for _ in 0..<turn.filesKept { outputs.append(.report(.spotted(.segmentKept))) }
        }
        for (message, process) in turn.sends { send(message, to: process, &outputs) }
        if let record = turn.durable {
            durability.onDurable(upTo: record)
            outputs.append(.report(.madeDurable(upTo: record)))
            tell(.durable(upTo: record), &outputs)
            recordFormation(&outputs)
        }
        if turn.isSegmentFull { log?.cut(member!.replica.segmentPreamble) }
    }

    private mutating func onMessage(_ message: MemberMessage, _ from: ProcessID, _ outputs: inout [Output]) {
        switch message {
        case .replica(let bytes, _):
            guard let message = try? bytes.withUnsafeBytes({ try ReplicaMessage(decoding: $0) }) else {
                preconditionFailure("\(settings.replica.process) cannot read \(bytes) from \(from)")
            }
            receive(losingSources(of: message), from: from, &outputs)
        case .ofFormation(let nonce, let message):
            if Formation.admits(peerOf: nonce, to: identity.formation) { onMessage(message, from, &outputs) }
        case .formation(let bytes): onFormationMessage(bytes, from: from, &outputs)
        case .votes(let bytes): onVoteReport(bytes, from: from, &outputs)
        case .transfer(let message): onTransferMessage(message, from, into: &outputs)
        case .other(let message):
            if case .question = message { pass(.leaseAsked, &outputs) }
            tell(.received(message, from: from), &outputs)
        case .checkpoint(let number, let image): onCheckpoint(number, image, from: from, &outputs)
        case .storeRequest: onStoreRequest(from: from, &outputs)
        case .store: break
        case .checkpointEnded(let number, let isInstalled):
            guard sending.contains(where: { $0.to == from && $0.number == number }) else { return }
            sending.removeAll { $0.to == from }
            outputs.append(.cancelTimer(.checkpoint(from)))
            tell(.checkpointSent(to: from, success: isInstalled), &outputs)
        }
    }

    static func parcel(_ message: MemberMessage) -> Parcel { message.parcel }
}
