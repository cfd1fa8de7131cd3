import Automata
import Multicast

/// An application's place in a group, through all the names that its process has there: what it multicasts is
/// delivered once and in order although it is excluded in between, or it is told which multicasts the group
/// lacks.
///
/// ```
///   as p                                  the group                      as q, after it was excluded
///   ── 1 2 3 ─────────────────────────▶   has 3 of this life
///   ◀── every member has delivered 2 ──
///   ── 4 5 ── lost                        goes on without p
///                                         ── the state, and "3" ─────▶   keeps 3 4 5, and drops 3
///                                         ◀── 4 5 6 ──────────────────
/// ```
///
/// A sender keeps a multicast until every member has delivered it, so every later view of the lineage has
/// what it does not keep. Only a group that takes the place of this one (`Reunion`) can lack that.
///
/// Each name has a `StatefulMember` of its own, also where the application has no state: the `DeliveryTable`
/// is one.
package struct LastingMember: Participant, Hashable {
    package typealias Message = LastingMessage
    package typealias Input = ParticipantInput<LastingMessage, Timer, Request>
    package typealias Output = ParticipantOutput<LastingMessage, Timer, Report, Never>

    package enum Timer: Hashable, Sendable {
        case member(StatefulMember.Timer)
        case tick
    }

    package enum Request: Hashable, Sendable {
        /// This and `join` come once for each name.
        case found(Lineage, view: UInt64)
        case join([ProcessID], Lineage)
        /// Always taken. The host waits while there is no room: `hasRoom`.
        case multicast(PackedPayloads)
        case leave
        case gave(Payload?, to: ProcessID, since: UInt64)
        /// To a member of `view`.
        case post(Letter, to: ProcessID)
        /// The application has written more of the state for that process, so `stateTimeout` starts again.
        case writesState(for: ProcessID)
        case observed(HostObservation)
        /// With `awaitsLoading`: the application has read the last state.
        case loadedState
        /// With a state directory: `.written`, `.role` or `.force`.
        case log(DurableLog.Input)
    }

    package enum Report: Hashable, Sendable {
        case event(MemberEvent)
        /// At once, whatever the application is still to be told before.
        case installed(View)
        /// These go out now, for the first time or again.
        case sends(PackedPayloads)
        /// There is room again.
        case ready
        case holdsBack(Bool)
        case stopped(GroupMember.Reason)
        /// The state of another lineage takes the place of this process's. Comes before `.state`; nil where
        /// the application has none.
        case yielded(Payload?)
        /// The group lacks these multicasts of this life, and they do not go out again.
        case lost(ClosedRange<UInt64>)
        /// Every other member was asked for the state, and none has given it. They are asked again.
        case lacksState
        /// No member has the state, and this one is the oldest. It takes part no more, so that a survivor can
        /// found the group again.
        case abandoned
        case received(Letter, from: ProcessID)
        /// The message with this ticket has reached its receiver.
        case arrived(ticket: UInt64)
        /// The stall has reached `progressTimeout`. Either this member leaves, or it suspects the sources.
        case timedOut(Stall, isLeaving: Bool)
        /// The application has not provided its state within `stateTimeout`.
        case stateOverdue(for: ProcessID)
        /// The group that this process was joining ended before its state arrived. The process continues with
        /// the state of a new group, or creates that group with no state.
        case stateLost(replacement: Payload?)
        /// Identifies the state that the application has at the view that is reported next.
        case history(KeptState)
        /// These three are as in `DurableLog.Output`.
        case write(LogWrite)
        case blocked(MissingQuorum)
        case rejected(Rejection)
    }

    /// Another member's progress with this process's multicasts, and this process's with its.
    struct Peer: Hashable, Sendable {
        let process: ProcessID
        /// The last multicast of this life that it has delivered.
        var confirmed: UInt64 = 0
        /// Bytes of its multicasts that were delivered here since it was told so.
        var untold = 0
        var hasState = false
        /// Whether this member's application did not provide the state when that member last asked for it.
        var wasDeclined = false
        /// The offset of the last part of the state that it was sent.
        var sentOffset: UInt64?
    }

    /// The table as it was when the application was asked for its state.
    struct Promise: Hashable, Sendable {
        let receiver: ProcessID
        let since: UInt64
        let table: DeliveryTable
        var lastProgress: Instant
    }

    package static let protocolVersion: UInt64 = 4
    private static let interval = TimeSpan.milliseconds(100) ... .milliseconds(150)

    package static func isUrgent(_ message: LastingMessage) -> Bool {
        switch message {
        case .member(let message): StatefulMember.isUrgent(message)
        case .letter, .log(_, .data): false
        case .asks, .delivered, .arrived, .log(_, .acknowledged): true
        }
    }

    let life: LifeID
    private let settings: GroupMember.Settings
    let monitoring: MonitoredGroupMember.Monitoring
    /// Whether the application has a state.
    let givesState: Bool

    var outbox = Outbox()
    var table = DeliveryTable()
    /// The table at the beginning of the view, which all its members agree on.
    var opening = DeliveryTable()
    /// The lineage and the view of the application's state.
    var holding: KeptState?
    var transfer = TransferStatus()
    /// Whether the others hear that this member has the state only after `.loadedState`. An application in another
    /// process can outlive this one without having read it.
    package var awaitsLoading = false
    /// Nil without a state directory.
    package internal(set) var log: DurableLog?

    // These start over with each name.
    package private(set) var process: ProcessID
    var member: StatefulMember?
    var lineage: Lineage?
    /// Whether `table` and the application's state are the group's.
    package internal(set) var hasState = false
    /// Nothing went out under an earlier name, so that the process need not wait for the table.
    var isFresh = true
    /// The member below has refused a multicast, and says when it takes one.
    var isRefused = false
    var sentInView: UInt64 = 0
    var peers: [Peer] = []
    var promises: [Promise] = []
    var letters = Correspondence()
    var hasToldOfLack = false
    var isLoading = false
    var logChannels = LogChannels()
    var check = ProgressCheck()
    /// Empty between steps: what the member below wants, and what it is to be asked.
    var room: [StatefulMember.Output] = []
    var requests: [StatefulMember.Request] = []

    package init(
        _ life: LifeID, as process: ProcessID, settings: GroupMember.Settings,
        monitoring: MonitoredGroupMember.Monitoring, hasState: Bool
    ) {
        (self.life, self.process, self.settings, self.monitoring) = (life, process, settings, monitoring)
        givesState = hasState
    }

    /// Ends the membership under the former name, as a crash would. `.start` follows.
    package mutating func rename(_ process: ProcessID) {
        (self.process, member, lineage, hasState) = (process, nil, nil, false)
        (isFresh, isRefused, hasToldOfLack) = (isFresh && outbox.accepted == 0, false, false)
        (peers, promises, letters, requests) = ([], [], Correspondence(), [])
        (check, isLoading, logChannels) = (ProgressCheck(), false, LogChannels())
        // Outside a view, the log has no outputs.
        var none: [DurableLog.Output] = []
        log?.step(.installed(nil, as: process), into: &none)
    }

    /// Before `.start`: the application has kept this state from a process that has ended.
    package mutating func inherit(_ kept: KeptState) {
        holding = kept
        table.note(kept.multicasts, of: LifeID(0), in: kept.view)
    }

    package var view: View? { member?.member.member.view }
    package var membership: GroupMember? { member?.member.member }
    var hasQuorum: Bool { member?.member.member.hasQuorum == true }
    package var hasRoom: Bool { log?.outbox.hasRoom ?? outbox.hasRoom }
    /// Whether all that was accepted has gone out under this name.
    package var hasSentAll: Bool {
        log?.outbox.isEmpty ?? (outbox.isEmpty || maySend && outbox.unsent == nil)
    }
    var maySend: Bool { view != nil && (hasState || isFresh) }

    package var kept: KeptState? {
        holding.map { KeptState($0.lineage, view: $0.view, multicasts: table.multicasts) }
    }

    /// Multicasts of this life: how many were accepted, and up to which every member has delivered them.
    package var progress: (accepted: UInt64, settled: UInt64, bytes: Int) {
        let outbox: Outbox = log?.outbox ?? outbox
        return (outbox.accepted, outbox.settled, outbox.bytes)
    }

    /// By other member, how many multicasts of this life it is not known to have delivered.
    package var lags: [(process: ProcessID, multicasts: UInt64)] {
        peers.map { ($0.process, outbox.accepted - min(outbox.accepted, max($0.confirmed, outbox.settled))) }
    }

    package var heldCount: Int { member?.member.member.heldCount ?? 0 }
    package var letterBytes: Int { letters.bytes }

    package mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        let (hadRoom, hadSentAll) = (hasRoom, hasSentAll)
        switch input {
        case .start: outputs.append(.setTimer(.tick, after: Self.interval))
        case .requested(let request): onRequest(request, at: now, &outputs)
        case .received(let message, let sender): onMessage(message, from: sender, at: now, &outputs)
        case .timerFired(.member(let timer)): pass(.timerFired(timer), at: now, &outputs)
        case .timerFired(.tick):
            outputs.append(.setTimer(.tick, after: Self.interval))
            askWhoLags(&outputs)
            superviseTransfers(at: now, &outputs)
            letters.onTick(&outputs)
            if log != nil {
                logChannels.onTick(&outputs)
                drive(.tick, &outputs)
            }
        }
        while !requests.isEmpty { pass(.requested(requests.removeFirst()), at: now, &outputs) }
        send(at: now, &outputs)
        let isReady: Bool = !(hadRoom && hadSentAll) && hasRoom && hasSentAll
        if isReady || log != nil && !hadRoom && hasRoom { outputs.append(.report(.ready)) }
    }

    private mutating func onRequest(_ request: Request, at now: Instant, _ outputs: inout [Output]) {
        switch request {
        case .found(let lineage, let number):
            let view = View(number: number, members: [process])
            begin(GroupMember(process: process, alone: view, settings: settings), in: lineage)
            reportIfStateIsLost(nil, &outputs)
            take(table, &outputs)
            pass(.start, at: now, &outputs)
        case .join(let contacts, let lineage):
            if holding == nil { transfer.expectedOrigin = transfer.expectedOrigin ?? lineage.origin }
            begin(
                GroupMember(process: process, contacts: contacts, settings: settings, speaksAtOnce: false),
                in: lineage)
            pass(.start, at: now, &outputs)
        case .multicast(let payloads) where log != nil: drive(.multicast(payloads), &outputs)
        case .gave(let state, _, let question) where log != nil:
            drive(.gave(state, question: question), &outputs)
        case .log(let input): drive(input, &outputs)
        case .loadedState: confirmState(&outputs)
        case .multicast(let payloads): outbox.append(payloads)
        case .leave:
            if member == nil { outputs.append(.report(.stopped(.left))) } else { requests.append(.leave) }
        case .gave(let state, let receiver, let since): onGave(state, to: receiver, since)
        case .writesState(let receiver): onWritingState(for: receiver, at: now)
        case .observed(let observation): onObserved(observation, at: now, &outputs)
        case .post(let letter, let receiver):
            if view?.contains(receiver) == true { letters.post(letter, to: receiver, &outputs) }
        }
    }

    private mutating func begin(_ below: GroupMember, in lineage: Lineage) {
        self.lineage = lineage
        member = StatefulMember(
            MonitoredGroupMember(below, monitoring: monitoring), stateHoldsDeliveries: givesState)
    }

    private mutating func onMessage(
        _ message: LastingMessage, from sender: ProcessID, at now: Instant, _ outputs: inout [Output]
    ) {
        if case .member(let message) = message {
            if case .group(let message) = message { check.receipts.note(message, from: sender) }
            if case .part(let part) = message { transfer.receivedBytes += UInt64(part.bytes.count) }
            if case .group(.presence(let number)) = message {
                onHeartbeat(in: number, from: sender, at: now, &outputs)
            }
            return pass(.received(message, from: sender), at: now, &outputs)
        }
        if case .log(let view, let frame) = message {
            return onLogFrame(frame, in: view, from: sender, &outputs)
        }
        // A sender that is not in this process's view yet will repeat its message.
        guard view?.contains(sender) == true else { return }
        switch message {
        case .asks(let life):
            if hasState, !isLoading { outputs.append(.send(.delivered(table.last(of: life)), to: sender)) }
        case .delivered(let number): onDelivered(number, by: sender)
        case .letter(let number, let letter):
            if hasState { letters.onLetter(number, letter, from: sender, &outputs) }
        case .arrived(let number): letters.onArrived(number, at: sender, &outputs)
        case .member, .log: break
        }
    }
}
