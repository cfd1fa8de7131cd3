import Automata
import Multicast

/// Orders the multicasts of a group that has state directories. A multicast is delivered once it is durable at a
/// majority of the voters.
///
/// This is Multi-Paxos with one ballot, called an epoch, for each view. Views only say who should try together.
/// Safety does not depend on them: two views may exist at once, and at most one of them commits.
///
/// ```
///   each member        first member of the view          leader: the member with the most up-to-date log
///     ── summary ──────▶  has a majority of the voters?
///     ◀── plan ─────────
///     fsync ── promised ─────────────────────────────────▶  appends the view
///     ◀── what it lacks: entries, or the snapshot ────────
///     fsync ── accepted ─────────────────────────────────▶  a majority has an entry of this epoch
///     ◀── committed ──────────────────────────────────────
/// ```
///
/// A member accepts nothing between its summary and its promise, so the summary describes the log that it promises with.
package struct DurableLog: Hashable, Sendable {
    package enum Input: Hashable, Sendable {
        /// The process is in this view under this name, or in none.
        case installed(View?, as: ProcessID)
        case received(LogMessage, from: ProcessID)
        case multicast(PackedPayloads)
        /// The last `Output.write` is durable.
        case written
        /// The response to `MemberEvent.stateWanted`. Nil declines.
        case gave(Payload?, question: UInt64)
        case role(SeedRole)
        /// Whether to continue without the absent voters, and without what only they have.
        case force(Bool)
        case tick
    }

    package enum Output: Hashable, Sendable {
        case send(LogMessage, to: ProcessID)
        /// One at a time.
        case write(LogWrite)
        case event(MemberEvent)
        case sends(PackedPayloads)
        case blocked(MissingQuorum)
        case rejected(Rejection)
        /// After a forced recovery, this state may lack what the member has delivered.
        case yielded(Payload)
        /// A forced recovery has lost these multicasts of this member.
        case lost(ClosedRange<UInt64>)
    }

    /// Deliberate errors, for the tests that show that the rules are needed.
    package enum Flaw: String, Hashable, Sendable, CaseIterable {
        case createsWithMajority = "creates-with-majority"
        /// An empty directory counts as that of the voter with the same name.
        case countsByName = "counts-by-name"
        case commitsWithMinority = "commits-with-minority"
    }

    package struct Limits: Hashable, Sendable {
        /// The log is compacted when it has grown by this many bytes, and by the size of the state.
        package var compactionBytes: Int = 4 << 20
        package var messageBytes: Int = 256 << 10
        /// Messages with entries or parts that a member has not acknowledged, and their bytes.
        package var window: (messages: Int, bytes: Int) { (1024, 16 * messageBytes) }

        package init() {}
    }

    /// Starts over with each view.
    struct Round: Hashable, Sendable {
        let view: View
        /// At the first member, by place in the view.
        var summaries: [LogSummary?]
        var sentSummary: LogSummary?
        var plan: EpochPlan?
        var hasPromised = false
        /// At the leader.
        var followers: [LogFollower] = []
        var viewIndex: UInt64?
        /// Whether this member's log is a prefix of the leader's.
        var isFollowing = false
        var incomingSnapshot: [UInt8] = []
        var committed: UInt64 = 0
        /// Nil until the view is delivered. Then, how many multicasts this member has sent in it.
        var sent: UInt64?
    }

    let life: LifeID
    let limits: Limits
    let flaw: Flaw?
    package private(set) var role: SeedRole
    var isForced = false
    var process = ProcessID(0)
    var round: Round?
    var outbox = Outbox()
    var application = AppliedLog()

    /// Runs ahead of the disk.
    package internal(set) var stored: StoredLog
    var unwritten: [LogRecord] = []
    var mustReplace = false
    /// While a write is in progress: the index that it lets this member accept, or zero.
    var writing: UInt64?
    /// Only for the progress check.
    private(set) var finishedWrites: UInt64 = 0
    /// Messages to this member itself. Empty between steps.
    private var inbox = FIFO<LogMessage>()

    package init(
        _ life: LifeID, stored: StoredLog, role: SeedRole, limits: Limits = Limits(), flaw: Flaw? = nil
    ) {
        (self.life, self.stored, self.role, self.limits, self.flaw) = (life, stored, role, limits, flaw)
    }

    /// Whether the member has delivered its current view, so that multicasts go out.
    package var isRunning: Bool { round?.sent != nil }
    package var isWriting: Bool { writing != nil }

    package mutating func step(_ input: Input, into outputs: inout [Output]) {
        switch input {
        case .installed(let view, let process):
            self.process = process
            round = view.map { Round(view: $0, summaries: $0.members.map { _ in nil }) }
            writing = writing.map { _ in 0 }
            if stored.snapshot == nil { application.question = nil }
        case .received(let message, let sender): onMessage(message, from: sender, &outputs)
        case .multicast(let payloads): outbox.append(payloads)
        case .written:
            finishedWrites += 1
            if let index = writing.take(), index > 0, let leader = round?.plan?.leader {
                send(.accepted(index), to: leader, &outputs)
            }
        case .gave(let state, let question): onGave(state, for: question)
        case .role(let role): self.role = role
        case .force(let isForced): self.isForced = isForced && round?.plan == nil
        case .tick: application.pause = max(0, application.pause - 1)
        }
        repeat {
            while let message = inbox.popFirst() { onMessage(message, from: process, &outputs) }
            respond(&outputs)
            lead(&outputs)
            apply(&outputs)
            propose(&outputs)
        } while !inbox.isEmpty
        write(&outputs)
    }

    mutating func send(_ message: LogMessage, to receiver: ProcessID, _ outputs: inout [Output]) {
        if receiver == process { inbox.append(message) } else { outputs.append(.send(message, to: receiver)) }
    }

    private mutating func onMessage(_ message: LogMessage, from sender: ProcessID, _ outputs: inout [Output])
    {
        guard let place = round?.view.members.firstIndex(of: sender) else { return }
        let isFromLeader: Bool = sender == round?.plan?.leader
        switch message {
        case .summary(let summary): onSummary(summary, at: place, &outputs)
        case .plan(let plan): onPlan(plan, &outputs)
        case .blocked(let missing): outputs.append(.blocked(missing))
        case .promised(let ends, let applied, let disk):
            onPromised(ends, applied: applied, disk: disk, by: sender)
        case .proposal(let parcel):
            if round?.viewIndex != nil { appendToLog(.multicast(parcel, from: sender)) }
        case .append(let entries, let first): if isFromLeader { onAppend(entries, first: first) }
        case .part(let bytes, let isLast):
            if isFromLeader { onPart(bytes, isLast: isLast, from: sender, &outputs) }
        case .partReceived: onPartReceived(by: sender)
        case .accepted(let index): onAccepted(index, by: sender)
        case .committed(let index): if isFromLeader { round?.committed = index }
        }
    }

    // MARK: Starting an epoch

    /// Sends the summary and the promise, each when the disk has all that it states.
    private mutating func respond(_ outputs: inout [Output]) {
        guard round?.hasPromised == false, writing == nil, unwritten.isEmpty, !mustReplace,
            let coordinator = round?.view.members.first
        else { return }
        if let plan = round?.plan {
            round?.hasPromised = true
            let applied: UInt64 = max(application.position.index, stored.snapshot?.position.index ?? 0)
            return send(
                .promised(epochEnds: stored.epochEnds, applied: applied, disk: stored.disk), to: plan.leader,
                &outputs)
        }
        let summary = LogSummary(
            disk: stored.disk, role: role, promise: stored.promise, last: stored.last, isForced: isForced)
        guard summary != round?.sentSummary else { return }
        round?.sentSummary = summary
        send(.summary(summary), to: coordinator, &outputs)
    }

    private mutating func onSummary(_ summary: LogSummary, at place: Int, _ outputs: inout [Output]) {
        guard round?.plan == nil, round?.summaries.isEmpty == false else { return }
        round?.summaries[place] = summary
        guard let members = round?.view.members, let summaries = round?.summaries.compactMap({ $0 }),
            summaries.count == members.count
        else { return }
        let response: LogMessage
        switch EpochPlan.make(zip(members, summaries).map { ($0, $1) }, flaw: flaw) {
        case .failure(let missing): response = .blocked(missing)
        case .success(let plan):
            response = .plan(plan)
            round?.summaries = []
        }
        for member in members { send(response, to: member, &outputs) }
    }

    private mutating func onPlan(_ plan: EpochPlan, _ outputs: inout [Output]) {
        guard plan.members.contains(process) else {
            round = nil
            return outputs.append(
                .rejected(Rejection(of: role, stored.disk, by: plan.promise) ?? .otherDirectory))
        }
        round?.plan = plan
        isForced = false
        record(.promise(plan.promise))
    }

    // MARK: Following

    private mutating func onAppend(_ entries: [LogEntry], first: UInt64) {
        round?.isFollowing = true
        for (offset, entry) in entries.enumerated() { record(.entry(entry, index: first &+ UInt64(offset))) }
    }

    private mutating func onPart(
        _ bytes: Payload, isLast: Bool, from leader: ProcessID, _ outputs: inout [Output]
    ) {
        bytes.withUnsafeBytes { round?.incomingSnapshot += $0 }
        send(.partReceived, to: leader, &outputs)
        guard isLast, let whole = round?.incomingSnapshot else { return }
        round?.incomingSnapshot = []
        guard let snapshot = Payload(whole).read({ try LogSnapshot(from: &$0) }) else { return }
        round?.isFollowing = true
        stored.apply(.snapshot(snapshot, start: snapshot.position))
        (mustReplace, application.mustLoad, application.question) = (true, true, nil)
    }

    private mutating func propose(_ outputs: inout [Output]) {
        while let batch = outbox.unsent, let sent = round?.sent, let leader = round?.plan?.leader {
            outputs.append(.sends(batch.payloads))
            send(.proposal(Parcel(batch, of: life, firstInView: sent + 1).packed), to: leader, &outputs)
            outbox.wasSent()
            round?.sent = sent + UInt64(batch.payloads.count)
        }
    }

    // MARK: The disk

    mutating func record(_ record: LogRecord) {
        if stored.apply(record) { unwritten.append(record) }
    }

    /// What arrives during one write goes into the next together.
    private mutating func write(_ outputs: inout [Output]) {
        guard writing == nil, mustReplace || !unwritten.isEmpty else { return }
        outputs.append(
            .write(LogWrite(isReplacement: mustReplace, records: mustReplace ? stored.records : unwritten)))
        (unwritten, mustReplace) = ([], false)
        writing = round?.isFollowing == true ? stored.last.index : 0
    }
}
