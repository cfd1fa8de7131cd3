import Automata
import Multicast

/// What the application of a member is told, in order.
public enum MemberEvent: Hashable, Sendable {
    /// What follows is of this view.
    case installed(View)
    /// One or several multicasts of a sender, which are numbered from 1 in each view; the first has this number, and the
    /// others follow it.
    case delivered(MulticastID, PackedPayloads)
    /// Somebody has joined and lacks what was delivered before: the state is to be handed in as it is now. The same process may
    /// ask again, since a later view, before the first question is answered.
    case stateWanted(by: ProcessID, since: UInt64)
    /// What the others had made of everything that this process has missed. Nothing comes before it.
    case state(Payload)
    /// So few members are heard that the group cannot go on without the others; or it can again.
    case waits(Bool)
}

/// A member of a group whose members make the same state of what is delivered to them: who joins is given it.
///
/// ```
///   who joins            a member that has the state            its application
///   ── wanted(0) ──────▶ notes how far it has delivered  ─────▶ stateWanted, behind all that was delivered
///     holds back         ◀──────────────────────────────────── the state
///   ◀── part ─────────── with what it holds of the view
///   ── wanted(n) ──────▶ …
///     state, then what is not in it
/// ```
///
/// All who go on together have delivered the same before each view, so that a state is named by a view and how much of each
/// sender's multicasts in it went into it; whoever has the state can give it. The oldest member begins with nothing where
/// nobody has it.
///
/// What an application multicasts at once travels as one multicast of the member below: its work is done once for all.
public struct StatefulMember: Participant, Hashable {
    public typealias Message = StatefulMessage
    public typealias Input = ParticipantInput<StatefulMessage, Timer, Request>
    public typealias Output = ParticipantOutput<StatefulMessage, Timer, Report, Never>

    public enum Timer: Hashable, Sendable {
        case member(MonitoredGroupMember.Timer)
        case state
    }

    public enum Request: Hashable, Sendable {
        /// In this order, and all or nothing.
        case multicast(PackedPayloads)
        case leave
        /// The answer to the `.stateWanted` of that process since that view; nil where there is none.
        case gave(Payload?, to: ProcessID, since: UInt64)
    }

    public enum Report: Hashable, Sendable {
        case event(MemberEvent)
        /// At once, whatever the application is still to be told before.
        case installed(View)
        /// Nothing of the last request to multicast was sent.
        case refused
        case ready
        /// So much is held back until the state is there that the host should take in no more multicasts, or it may again.
        case holdsBack(Bool)
        case stopped(GroupMember.Reason)
    }

    /// How much of a view's multicasts went into a state.
    struct Point: Hashable, Sendable {
        var view: UInt64
        /// By member, in ascending order of their names.
        var counts: [UInt64]
    }

    /// The state on its way to somebody.
    struct Gift: Hashable, Sendable {
        let receiver: ProcessID
        let since: UInt64
        let point: Point
        var header = Payload([])
        /// Nil until the application has handed it in.
        var state: StateSender?
        var idleTicks = 0
    }

    /// An event that waits for the state; of a delivery also its number below.
    struct Held: Hashable, Sendable {
        let event: MemberEvent
        let number: UInt64
    }

    /// The state on its way to this process.
    struct Wish: Hashable, Sendable {
        /// Whom it asks, and since which view; nil where nobody could have it.
        var giver: ProcessID?
        var since: UInt64 = 0
        /// Who has said in this view that it lacks the state too.
        var lacking: [ProcessID] = []
        var point: Point?
        var arrived = StateReceiver()
        var isWhole: Bool { arrived.isComplete }
        /// What was delivered meanwhile.
        var held: [Held] = []
        var heldBytes = 0
        var isFull = false

        mutating func ask(_ other: ProcessID?, since view: UInt64) {
            (giver, since, point, arrived) = (other, view, nil, StateReceiver())
        }

        /// False where it is not the next part.
        mutating func take(_ part: StatePart, from sender: ProcessID) -> Bool {
            guard !isWhole, giver == sender, since == part.since else { return false }
            let point = Point(view: part.view, counts: part.counts)
            if self.point != point { (self.point, arrived) = (point, StateReceiver()) }
            return arrived.append(part)
        }
    }

    public static let protocolVersion: UInt64 = 3
    private static let heldLimit = 16 << 20
    private static let interval = TimeSpan.milliseconds(100) ... .milliseconds(150)
    /// Ticks without a request after which a state is released, once its last part was sent and before that.
    private static let patience = (sent: 100, unsent: 2400)

    public static func isUrgent(_ message: StatefulMessage) -> Bool {
        // While much is held back, multicasts wait, and the state must not wait behind them.
        if case .group(let message) = message { MonitoredGroupMember.isUrgent(message) } else { true }
    }

    public let process: ProcessID
    public internal(set) var member: MonitoredGroupMember
    /// What was installed last, and how much of each member's was delivered in it, in ascending order of names.
    public private(set) var view: View?
    private var senders: [ProcessID] = []
    private var delivered: [UInt64] = []
    /// The same in the application's multicasts.
    private var told: [UInt64] = []
    private var gifts: [Gift] = []
    /// Nil for a member that has the state, or whose group has none.
    private var wish: Wish?
    private let hasState: Bool
    /// False where the state says nothing of what was delivered, so that who joins is told all of that.
    private var stateHoldsDeliveries = true
    /// Whether all other members of a view have said that they do not give the state.
    private(set) var hasAskedAll = false
    /// Empty between steps, for what the member wants.
    private var room: [MonitoredGroupMember.Output] = []

    /// - Parameter hasState: whether there is a state to be given; the same for all members.
    public init(
        _ place: Place, settings: GroupMember.Settings = .init(),
        monitoring: MonitoredGroupMember.Monitoring = .init(), hasState: Bool = true
    ) {
        process = place.process
        member = MonitoredGroupMember(place, settings: settings, monitoring: monitoring)
        self.hasState = hasState
        wish = hasState && !place.contacts.isEmpty ? Wish() : nil
    }

    init(_ member: MonitoredGroupMember, stateHoldsDeliveries: Bool) {
        (process, self.member, hasState) = (member.member.process, member, true)
        self.stateHoldsDeliveries = stateHoldsDeliveries
        wish = member.member.view == nil ? Wish() : nil
    }

    public mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .start:
            if hasState { outputs.append(.setTimer(.state, after: Self.interval)) }
            pass(.start, at: now, &outputs)
        case .received(.group(let message), let sender):
            pass(.received(message, from: sender), at: now, &outputs)
        case .received(.wanted(let since, let offset), let receiver):
            onWanted(since, offset, by: receiver, at: now, &outputs)
        case .received(.part(let part), let giver): onPart(part, from: giver, &outputs)
        case .received(.lacking(let since), let other):
            guard since == wish?.since, other == wish?.giver else { return }
            wish?.lacking.append(other)
            choose(&outputs)
        case .timerFired(.member(let timer)): pass(.timerFired(timer), at: now, &outputs)
        case .timerFired(.state): onTick(&outputs)
        case .requested(.multicast(let payloads)):
            pass(.requested(.multicast(payloads.whole)), at: now, &outputs)
        case .requested(.leave): pass(.requested(.leave), at: now, &outputs)
        case .requested(.gave(let state, let receiver, let since)):
            onGave(state, to: receiver, since, at: now, &outputs)
        }
    }

    private mutating func pass(
        _ input: MonitoredGroupMember.Input, at now: Instant, _ outputs: inout [Output]
    ) {
        var wanted: [MonitoredGroupMember.Output] = []
        swap(&wanted, &room)
        member.step(input, at: now, into: &wanted)
        for output in wanted {
            switch output {
            case .send(let message, let receiver): outputs.append(.send(.group(message), to: receiver))
            case .setTimer(let timer, let span): outputs.append(.setTimer(.member(timer), after: span))
            case .report(.installed(let view)):
                outputs.append(.report(.installed(view)))
                self.view = view
                senders = view.members.sorted()
                delivered = senders.map { _ in 0 }
                told = delivered
                gifts.removeAll { !view.contains($0.receiver) }
                tell(.installed(view), &outputs)
                onInstalled(view, &outputs)
            case .report(.delivered(let id, let payload)):
                deliver(id, payload, &outputs)
            case .report(.refused): outputs.append(.report(.refused))
            case .report(.ready): outputs.append(.report(.ready))
            case .report(.waits(let waits)): outputs.append(.report(.event(.waits(waits))))
            case .report(.stopped(let reason)): outputs.append(.report(.stopped(reason)))
            }
        }
        wanted.removeAll(keepingCapacity: true)
        swap(&wanted, &room)
    }

    private mutating func deliver(_ id: MulticastID, _ payload: Payload, _ outputs: inout [Output]) {
        guard let sender = senders.firstIndex(of: id.sender) else { return }
        delivered[sender] = id.number
        guard let payloads = PackedPayloads(payload), payloads.count > 0 else { return }
        let first = MulticastID(sender: id.sender, number: told[sender] + 1)
        told[sender] += UInt64(payloads.count)
        if wish != nil { wish?.heldBytes += payload.count }
        tell(.delivered(first, payloads), number: id.number, &outputs)
        if wish?.isWhole == true { begin(&outputs) }
    }

    /// To the application, or to what waits for the state.
    private mutating func tell(_ event: MemberEvent, number: UInt64 = 0, _ outputs: inout [Output]) {
        guard wish != nil else { return outputs.append(.report(.event(event))) }
        wish?.held.append(Held(event: event, number: number))
        wish?.heldBytes += 64
        guard let wish, !wish.isFull, !wish.isWhole, wish.heldBytes >= Self.heldLimit else { return }
        self.wish?.isFull = true
        outputs.append(.report(.holdsBack(true)))
    }
}

// MARK: Giving

extension StatefulMember {
    /// The receiver gets these bytes in front of the state that is handed in next, which is not copied.
    mutating func setStateHeader(_ header: Payload, for receiver: ProcessID) {
        if let place = gifts.firstIndex(where: { $0.receiver == receiver }) { gifts[place].header = header }
    }

    private mutating func onWanted(
        _ since: UInt64, _ offset: UInt64, by receiver: ProcessID, at now: Instant, _ outputs: inout [Output]
    ) {
        // It is ahead of this member, and asks again.
        guard let view, view.number >= since, view.contains(receiver) else { return }
        guard wish == nil, hasState else { return outputs.append(.send(.lacking(since), to: receiver)) }
        guard let place = gifts.firstIndex(where: { $0.receiver == receiver && $0.since == since }) else {
            gifts.removeAll { $0.receiver == receiver }
            let point = Point(view: view.number, counts: delivered)
            gifts.append(Gift(receiver: receiver, since: since, point: point))
            return tell(.stateWanted(by: receiver, since: since), &outputs)
        }
        gifts[place].idleTicks = 0
        guard let total = gifts[place].state?.total else { return }
        // It has all.
        if offset >= total, offset > 0 {
            _ = gifts.remove(at: place)
            return
        }
        guard let bytes = gifts[place].state?.part(from: Int(offset), at: now) else { return }
        let part = StatePart(
            since: since, view: gifts[place].point.view, counts: gifts[place].point.counts,
            total: UInt64(total), offset: offset, bytes: bytes)
        outputs.append(.send(.part(part), to: receiver))
    }

    private mutating func onGave(
        _ state: Payload?, to receiver: ProcessID, _ since: UInt64, at now: Instant, _ outputs: inout [Output]
    ) {
        // It may have asked anew, and what was answered is older than what it wants now.
        guard
            let place = gifts.firstIndex(where: {
                $0.receiver == receiver && $0.since == since && $0.state == nil
            })
        else { return }
        guard let state else {
            outputs.append(.send(.lacking(gifts[place].since), to: receiver))
            gifts.remove(at: place)
            return
        }
        gifts[place].state = StateSender(header: gifts[place].header, body: state)
        // It need not ask again for the first part.
        onWanted(gifts[place].since, 0, by: receiver, at: now, &outputs)
    }

    private mutating func onTick(_ outputs: inout [Output]) {
        outputs.append(.setTimer(.state, after: Self.interval))
        for place in gifts.indices where gifts[place].state != nil {
            gifts[place].idleTicks += 1
            gifts[place].state?.onTick()
        }
        gifts.removeAll {
            $0.idleTicks > ($0.state?.hasSentLastPart == true ? Self.patience.sent : Self.patience.unsent)
        }
        guard wish?.isWhole == false else { return }
        guard wish?.giver != nil else { return choose(&outputs) }
        // The giver decides when a repeated request is worth a retransmission.
        ask(&outputs)
    }
}

// MARK: Being given

extension StatefulMember {
    /// The state that has begun to arrive and is not complete.
    var incomingState: (giver: ProcessID, bytes: Int)? {
        guard let wish, let giver = wish.giver, wish.arrived.total != nil, !wish.isWhole else { return nil }
        return (giver, wish.arrived.bytes.count)
    }

    /// Whether the host was told to stop receiving multicasts until the state has arrived.
    var holdsBack: Bool { wish?.isFull == true }

    private mutating func onInstalled(_ view: View, _ outputs: inout [Output]) {
        guard let wish else { return }
        if wish.isWhole { return begin(&outputs) }
        self.wish?.lacking = []
        if let giver = wish.giver, view.contains(giver) { return }
        choose(&outputs)
    }

    private mutating func ask(_ outputs: inout [Output]) {
        guard let wish, let giver = wish.giver else { return }
        outputs.append(.send(.wanted(wish.since, UInt64(wish.arrived.bytes.count)), to: giver))
    }

    /// The oldest member that may have the state.
    private mutating func choose(_ outputs: inout [Output]) {
        guard let lacking = wish?.lacking, let view else { return }
        let giver = view.members.first { $0 != process && !lacking.contains($0) }
        wish?.ask(giver, since: view.number)
        if giver != nil { return ask(&outputs) }
        // Nobody has it. The oldest begins, and the others ask it again.
        wish?.lacking = []
        hasAskedAll = true
        if view.members.first == process { release(wish?.held ?? [], &outputs) }
    }

    private mutating func onPart(_ part: StatePart, from giver: ProcessID, _ outputs: inout [Output]) {
        guard wish?.take(part, from: giver) == true else { return }
        ask(&outputs)
        guard wish?.isWhole == true else { return }
        // The state may contain multicasts that this member has yet to receive.
        if holdsBack { outputs.append(.report(.holdsBack(false))) }
        wish?.isFull = false
        begin(&outputs)
    }

    /// Once this member has delivered all that is in the state: what the giver alone had would be gone with it. That is left
    /// out of what was held back.
    private mutating func begin(_ outputs: inout [Output]) {
        guard let point = wish?.point, let view, view.number >= point.view else { return }
        guard stateHoldsDeliveries else {
            outputs.append(.report(.event(.state(Payload(wish?.arrived.bytes ?? [])))))
            return release(wish?.held ?? [], &outputs)
        }
        if view.number == point.view, !zip(delivered, point.counts).allSatisfy(>=) { return }
        let held = wish?.held ?? []
        let views = held.indices.filter { held[$0].event.view != nil }
        guard let place = views.firstIndex(where: { held[$0].event.view?.number == point.view }),
            let senders = held[views[place]].event.view?.members.sorted(), senders.count == point.counts.count
        else { return choose(&outputs) }
        let end = place + 1 < views.count ? views[place + 1] : held.count
        var last = senders.map { _ in 0 as UInt64 }
        var rest = [held[views[place]]]
        for one in held[views[place]..<end] {
            guard case .delivered(let id, _) = one.event, let sender = senders.firstIndex(of: id.sender)
            else {
                continue
            }
            last[sender] = one.number
            if one.number > point.counts[sender] { rest.append(one) }
        }
        // The view has ended without something that is in the state.
        guard zip(last, point.counts).allSatisfy(>=) else { return choose(&outputs) }
        outputs.append(.report(.event(.state(Payload(wish?.arrived.bytes ?? [])))))
        release(rest + held[end...], &outputs)
    }

    private mutating func release(_ events: [Held], _ outputs: inout [Output]) {
        if wish?.isFull == true { outputs.append(.report(.holdsBack(false))) }
        wish = nil
        for held in events { outputs.append(.report(.event(held.event))) }
    }
}

extension MemberEvent {
    fileprivate var view: View? { if case .installed(let view) = self { view } else { nil } }
}
