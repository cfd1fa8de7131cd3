import Automata
import Coordination
import Paxos

/// Executes chosen entries on a store, a batch in one transaction together with the slot that it reaches.
///
/// Whoever has the store gives the transaction: `batch` writes and changes nothing here, and `adopt` follows when the
/// transaction is committed.
public struct Applier: Sendable {
    /// Of one transaction.
    private static let batchEntries = 4096
    /// Counts the commands and their read results.
    private static let batchBytes = 8 << 20
    /// A small command can record large changes, such as a put that keeps the stored value.
    private static let batchRecordedBytes: Int = 32 << 20

    public private(set) var ledger: Ledger
    public private(set) var applied: Slot
    /// As members have published themselves, by id.
    public private(set) var members: [ServiceMember]
    private(set) var settings: ClusterSettings
    private var queue: [(first: Slot, entries: [Entry])] = []
    /// How many entries of `queue[0]` are applied.
    private var offset = 0
    public private(set) var queuedEntries = 0
    /// Only these commands get read results in their outcomes.
    public var awaited: AwaitedProposals = .none
    package private(set) var lineage: StoreLineage
    /// What the store says. The next batch writes `lineage` if that differs.
    private var storedLineage: StoreLineage
    package var recording: ChangeRecording = ChangeRecording()
    package private(set) var staged: StagedCommand?
    /// The result of the current attempt at `staged`.
    private(set) var prepared: PreparedCommand?

    public init(_ families: [any Space.Type] = Ledger.families, from reader: any OrderedReader) throws {
        ledger = try Ledger(families, from: reader)
        applied = Slot(try AppliedState.slot(in: reader))
        members = try LedgerReader(reader).members()
        settings = try ClusterSettings(from: reader)
        lineage = try StoreLineage(from: reader)
        storedLineage = lineage
    }

    /// A comparison has shown that the store is right, so it is an independent witness from now on.
    mutating func confirmStore() { lineage.sources = [] }

    public var hasWork: Bool { !queue.isEmpty }

    public mutating func enqueue(first: Slot, _ entries: [Entry]) {
        guard !entries.isEmpty else { return }
        queue.append((first, entries))
        queuedEntries += entries.count
    }

    /// The numbers of a process's proposals that are queued, in ascending order.
    func queuedProposals(of process: ProcessID) -> [UInt64] {
        var numbers: [UInt64] = []
        for (_, entries) in queue {
            for case .payload(let id, _) in entries where id.process == process { numbers.append(id.number) }
        }
        return numbers.sorted()
    }

    /// Forgets what is not applied.
    public mutating func dropQueue() {
        queue = []
        offset = 0
        queuedEntries = 0
    }

    /// Another store has taken the place of the one that is applied to: what is queued and lies within it is passed
    /// over.
    mutating func enter(_ other: Applier) {
        ledger = other.ledger
        applied = other.applied
        members = other.members
        settings = other.settings
        (lineage, storedLineage) = (other.lineage, other.storedLineage)
        recording.forgetStore()
        forgetStaged()
    }

    /// Whether the staged command has been chosen.
    var hasQueuedStaged: Bool {
        guard let staged else { return false }
        return queue.indices.contains {
            queue[$0].entries[($0 == 0 ? offset : 0)...].contains(where: staged.isProposed)
        }
    }

    /// No batch may be under way.
    mutating func forgetStaged() { (staged, prepared) = (nil, nil) }

    package mutating func onPrepared(_ result: PreparedCommand?, attempt: Slot) {
        if attempt == staged?.attempt { prepared = result }
    }

    // MARK: batches

    /// Writes the next batch. When it throws, the transaction is to be rolled back, and the batch can be tried again.
    public func batch(
        in transaction: any OrderedTransaction, within allowance: WorkAllowance? = nil
    ) throws -> AppliedBatch {
        var batch = AppliedBatch(self, position: offset)
        let tracked: TrackedTransaction? = staged.map { TrackedTransaction(transaction, account: $0.account) }
        var turn = Turn(in: tracked ?? transaction, within: allowance)
        try batch.ledger.settle(in: &turn)
        batch.recording.begin(&turn, after: ledger.revision)
        if recording.keepsCommands { batch.previousLink = try CommandLink(from: transaction) }
        filling: while batch.queueIndex < queue.count {
            let (first, entries) = queue[batch.queueIndex]
            while batch.position < entries.count {
                if batch.entries >= Applier.batchEntries || batch.bytes >= Applier.batchBytes {
                    break filling
                }
                if turn.recordedBytes >= Applier.batchRecordedBytes { break filling }
                // Members compare what they hold right behind that command.
                if turn.consequences.comparisons.contains(.compare) { break filling }
                let slot = first.advanced(by: batch.position)
                let entry = entries[batch.position]
                // An announcement ends its batch, and the staged command has a batch to itself.
                let isStaged: Bool = staged?.isProposed(in: entry) ?? false
                if batch.staged?.id != staged?.id || isStaged && batch.entries > 0 { break filling }
                batch.position += 1
                // What a checkpoint has brought is not applied again.
                guard applied < slot else { continue }
                precondition(slot == batch.reached.next, "slot \(slot) follows \(batch.reached)")
                if isStaged { (turn.prepared, batch.staged) = (prepared, nil) }
                try execute(entry, at: slot, in: &turn, &batch)
                if let tracked {
                    let (revision, conflicts) = (
                        batch.ledger.revision, exchange(&tracked.hasWrittenInputs, with: false)
                    )
                    batch.staged?.onApplied(at: slot, reaching: revision, conflicts: conflicts)
                }
                batch.reached = slot
                batch.entries += 1
            }
            batch.queueIndex += 1
            batch.position = 0
        }
        try batch.recording.finish(&turn, through: batch.ledger.revision)
        batch.consequences = turn.consequences
        if turn.consequences.hasChangedMembers {
            batch.members = try LedgerReader(transaction).members()
            batch.settings = try ClusterSettings(from: transaction)
        }
        batch.lineage.dropLoweredAlarms(raised: batch.ledger.alarms)
        if recording.keepsCommands {
            try (batch.commands.last?.link ?? batch.previousLink).write(
                at: batch.reached.rawValue, to: transaction)
        }
        if batch.lineage != storedLineage { try batch.lineage.write(to: transaction) }
        try AppliedState.setSlot(batch.reached.rawValue, in: transaction)
        if let configuration = batch.configuration {
            try AppliedState.setConfiguration(ConfigurationCodec.encode(configuration), in: transaction)
        }
        return batch
    }

    private func execute(
        _ entry: Entry, at slot: Slot, in turn: inout Turn, _ batch: inout AppliedBatch
    ) throws {
        switch entry {
        case .noop: batch.hasNoop = true
        case .configuration(let id, let configuration):
            batch.configuration = configuration
            batch.changes.append(.init(id: id, slot: slot))
        case .payload(let id, let payload):
            turn.responseBudget = awaited.contains(id) ? ResponseBudget() : .unwanted
            let time: Int64 = batch.recording.begin(payload, of: id, in: &turn)
            let outcome = try EntryPayload.withWholeCommand(in: payload) { command, version, space in
                if space == StagingCommand.space, version == StagingCommand.currentVersion {
                    try batch.follow(StagingCommand(decoding: command, version: version), id, at: slot)
                }
                return try batch.ledger.apply(command, version: version, of: space, in: &turn)
            }
            batch.results.append(.init(id: id, slot: slot, outcome: outcome))
            if recording.keepsCommands {
                batch.commands.append(
                    .init(
                        slot: slot.rawValue, revision: batch.ledger.revision, unixMilliseconds: time,
                        link: CommandLink(
                            slot: slot.rawValue, process: id.process.rawValue, number: id.number,
                            payload: payload),
                        payload: payload))
            }
            batch.bytes += payload.count + turn.response.usedBytes
            if !batch.ledger.alarms.isEmpty { batch.noteAlarms() }
        }
    }

    /// The batch is in the store. The queue may have grown since it was made.
    public mutating func adopt(_ batch: AppliedBatch) {
        ledger = batch.ledger
        applied = batch.reached
        recording = batch.recording
        if batch.staged?.attempt != staged?.attempt { prepared = nil }
        staged = batch.staged
        // The store may have been confirmed while another thread made the batch.
        (lineage.inheritedAlarms, storedLineage) = (batch.lineage.inheritedAlarms, batch.lineage)
        if let members = batch.members { self.members = members }
        if let settings = batch.settings { self.settings = settings }
        queuedEntries -=
            queue[..<batch.queueIndex].reduce(0) { $0 + $1.entries.count } + batch.position - offset
        queue.removeFirst(batch.queueIndex)
        offset = batch.position
    }

    // MARK: compaction

    /// Physically removes some of what was compacted; when it throws, the transaction is to be rolled back.
    func compaction(in transaction: any OrderedTransaction, limit: Int) throws -> CompactionStep {
        var ledger = ledger
        var removed = 0
        let isLeft = try ledger.removeCompacted(limit: limit, in: transaction, removed: &removed)
        return CompactionStep(isLeft: isLeft, removed: removed, ledger: ledger)
    }

    mutating func adopt(_ step: CompactionStep) { ledger = step.ledger }
}

/// What applying a batch has come to.
public struct AppliedBatch: Sendable {
    public struct Result: Sendable {
        public let id: ProposalID
        public let slot: Slot
        public let outcome: any SpaceOutcome
    }

    /// The members are others from the slot behind this one on.
    public struct Change: Sendable {
        public let id: ProposalID
        public let slot: Slot
    }

    /// One for every command. Only those in `Applier.awaited` have read results.
    public fileprivate(set) var results: [Result] = []
    public fileprivate(set) var changes: [Change] = []
    public fileprivate(set) var consequences = Consequences()
    public let revisionBefore: Int64
    public fileprivate(set) var entries = 0
    public fileprivate(set) var configuration: Configuration?
    /// A leader has begun with it.
    fileprivate(set) var hasNoop = false
    /// Every alarm that was raised after some command, even if a later one lowered it.
    private(set) var seenAlarms: [Alarm] = []
    fileprivate var members: [ServiceMember]?
    fileprivate var settings: ClusterSettings?
    fileprivate var bytes = 0
    fileprivate var commands: [AppliedCommands.Item] = []
    fileprivate var previousLink: CommandLink = .unknown

    // Where it leaves the applier.
    fileprivate var ledger: Ledger
    fileprivate var lineage: StoreLineage
    fileprivate var recording: ChangeRecording
    fileprivate var staged: StagedCommand?
    fileprivate var reached: Slot
    fileprivate var queueIndex = 0
    fileprivate var position: Int

    fileprivate init(_ applier: Applier, position: Int) {
        revisionBefore = applier.ledger.revision
        ledger = applier.ledger
        reached = applier.applied
        lineage = applier.lineage
        recording = applier.recording
        staged = applier.staged
        self.position = position
    }

    /// The latest announcement counts, so that members agree on it whatever they have forgotten.
    fileprivate mutating func follow(_ command: StagingCommand, _ id: ProposalID, at slot: Slot) {
        switch command {
        case .announce(let entry):
            staged = try? StagedCommand(Payload(entry), announcedAs: id, at: slot, after: ledger.revision)
        case .ready(let attempt): staged?.onReady(id.process, attempt: Slot(attempt))
        case .skip: break
        }
    }

    fileprivate mutating func noteAlarms() {
        for alarm in ledger.alarms where !seenAlarms.contains(alarm) { seenAlarms.append(alarm) }
    }

    /// Nil unless `ChangeRecording.keepsCommands` is set and the batch has applied an entry.
    package var appliedCommands: AppliedCommands? {
        guard recording.keepsCommands, entries > 0 else { return nil }
        return AppliedCommands(
            slots: reached.rawValue + 1 - UInt64(entries)...reached.rawValue, previous: previousLink,
            items: commands)
    }

    var hasChangedMembers: Bool { configuration != nil || members != nil }
}

/// What removing a little of what was compacted has come to.
public struct CompactionStep: Sendable {
    public let isLeft: Bool
    public let removed: Int
    fileprivate let ledger: Ledger
}
