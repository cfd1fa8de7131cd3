import Automata
import GroupCommunication
import ModelChecking

/// Three production `DurableLog`s with empty disks, in every order of messages, writes, views and failures.
///
/// Any set of members can form a view at any time, while the others stay in theirs. That covers partitions, and more
/// than the membership protocol allows. A message that makes its receiver write may be delayed or never arrive. The others
/// arrive at once, as a delayed write has the same effect as their delay.
struct DurableGroupModel: Model {
    struct Member: Hashable, Sendable {
        var log: DurableLog
        var disk: StoredLog
        var pending: LogWrite?
        /// Zero outside a view.
        var view: UInt64 = 0
        /// The application's state: the multicasts that it has delivered, one byte each.
        var list: [UInt8] = []
        /// By sender, the messages of the current view that have not arrived.
        var inbox: [[LogMessage]] = [[], [], []]
    }

    struct State: Hashable, Sendable {
        var members: [Member] = []
        var views: UInt64 = 0
        var multicasts: UInt8 = 0
        var powerFailures: UInt64 = 0
        var lostDisks: UInt64 = 0
        /// The longest list that any member has had.
        var sequence: [UInt8] = []
        var hasDiverged = false
        /// Whether a member has delivered a view without a multicast that was delivered before the view began.
        var hasLost = false
        var deliveredBeforeView: Int = 0
        var hasRecovered = false
    }

    enum Action: Sendable {
        case formView([Int])
        case multicast(Int)
        case receive(Int, from: Int)
        case finishWrite(Int)
        case powerFailure
        case loseDisk(Int)
    }

    private static let places: Range<Int> = 0..<3
    private static let sets: [[Int]] = [[0, 1, 2], [0, 1], [0, 2], [1, 2]]

    let views: UInt64
    let multicasts: UInt8
    let powerFailures: UInt64
    let lostDisks: UInt64
    let flaw: DurableLog.Flaw?

    func initialStates() -> [State] {
        [State(members: Self.places.map { start($0, with: StoredLog(disk: UInt64($0) + 1), life: 0) })]
    }

    private func start(_ place: Int, with disk: StoredLog, life: UInt64) -> Member {
        let role = SeedRole(name: "m\(place + 1)", isSeed: true, seedCount: 3)
        return Member(
            log: DurableLog(LifeID(3 * life + UInt64(place)), stored: disk, role: role, flaw: flaw),
            disk: disk)
    }

    func addActions(in state: State, to actions: inout [Action]) {
        if state.views < views {
            actions += Self.sets.map(Action.formView)
            // A failure matters only if a view follows it.
            if state.views > 0, state.powerFailures < powerFailures { actions.append(.powerFailure) }
            if state.views > 0, state.lostDisks < lostDisks { actions += Self.places.map(Action.loseDisk) }
        }
        for (place, member) in state.members.enumerated() {
            if member.pending != nil { actions.append(.finishWrite(place)) }
            if member.log.isRunning, place != 1, state.multicasts < multicasts {
                actions.append(.multicast(place))
            }
            actions += Self.places.filter { !member.inbox[$0].isEmpty }.map { .receive(place, from: $0) }
        }
    }

    func successor(of state: State, by action: Action) -> State? {
        var next: State = state
        switch action {
        case .formView(let places):
            (next.views, next.deliveredBeforeView) = (next.views + 1, next.sequence.count)
            let view = View(number: next.views, members: places.map(Self.process))
            for place in places {
                (next.members[place].view, next.members[place].inbox) = (view.number, [[], [], []])
            }
            for place in places { step(.installed(view, as: Self.process(place)), at: place, &next) }
        case .multicast(let place):
            next.multicasts += 1
            step(.multicast(PackedPayloads([Payload([next.multicasts])])), at: place, &next)
        case .receive(let place, let sender):
            let message: LogMessage = next.members[place].inbox[sender].removeFirst()
            step(.received(message, from: Self.process(sender)), at: place, &next)
        case .finishWrite(let place):
            guard let write = next.members[place].pending.take(), next.members[place].disk.apply(write) else {
                return nil
            }
            step(.written, at: place, &next)
        case .powerFailure:
            next.powerFailures += 1
            next.members = Self.places.map {
                start($0, with: state.members[$0].disk, life: next.powerFailures + next.lostDisks)
            }
        case .loseDisk(let place):
            next.lostDisks += 1
            next.members[place] = start(
                place, with: StoredLog(disk: 3 + next.lostDisks), life: next.powerFailures + next.lostDisks)
        }
        while let (place, sender) = nextImmediate(in: next) {
            step(
                .received(next.members[place].inbox[sender].removeFirst(), from: Self.process(sender)),
                at: place, &next)
        }
        return next
    }

    private func nextImmediate(in state: State) -> (place: Int, sender: Int)? {
        for place in Self.places {
            for sender in Self.places {
                switch state.members[place].inbox[sender].first {
                case nil, .plan, .append, .part: continue
                default: return (place, sender)
                }
            }
        }
        return nil
    }

    private static func process(_ place: Int) -> ProcessID { ProcessID(UInt64(place) + 1) }

    private func step(_ input: DurableLog.Input, at place: Int, _ state: inout State) {
        var outputs: [DurableLog.Output] = []
        state.members[place].log.step(input, into: &outputs)
        for output in outputs {
            switch output {
            case .send(let message, let process):
                let receiver = Int(process.rawValue) - 1
                guard state.members[receiver].view == state.members[place].view else { continue }
                state.members[receiver].inbox[place].append(message)
            case .write(let write): state.members[place].pending = write
            case .event(let event): onEvent(event, at: place, &state)
            case .rejected, .yielded, .lost: state.hasDiverged = true
            case .sends, .blocked: break
            }
        }
        guard state.members[place].log.isRunning, state.members[place].view == state.views else { return }
        if state.members[place].list.count < state.deliveredBeforeView { state.hasLost = true }
        if state.powerFailures > 0, state.deliveredBeforeView > 0 { state.hasRecovered = true }
    }

    private func onEvent(_ event: MemberEvent, at place: Int, _ state: inout State) {
        switch event {
        case .state(let payload): state.members[place].list = payload.bytes
        case .delivered(_, let payloads): state.members[place].list += payloads.flatMap(\.bytes)
        case .stateWanted(_, let question):
            step(.gave(Payload(state.members[place].list), question: question), at: place, &state)
        case .installed, .waits: break
        }
        let list: [UInt8] = state.members[place].list
        if list.starts(with: state.sequence) { state.sequence = list }
        if !state.sequence.starts(with: list) || Set(list).count < list.count { state.hasDiverged = true }
    }

    var properties: [Property<State>] {
        [
            .always("all members deliver one sequence, and each multicast once") { !$0.hasDiverged },
            .always("a new view has every multicast that any member has delivered") { !$0.hasLost },
            .sometimes("a multicast is delivered") { !$0.sequence.isEmpty },
        ]
            + (powerFailures > 0
                ? [.sometimes("the group recovers from a power failure") { $0.hasRecovered }] : [])
    }

    func fingerprint(of state: State) -> Fingerprint {
        var form = ByteForm(reserving: 4096)
        for member in state.members {
            member.log.appendDigest(to: &form)
            form.append(member.disk.records)
            form.append([member.pending].compactMap { $0?.records }) { $0.append($1) }
            form.append(member.view)
            form.append(Payload(member.list))
            for messages in member.inbox { form.append(messages) }
        }
        form.append(Payload(state.sequence))
        for count in [state.views, state.powerFailures, state.lostDisks, UInt64(state.deliveredBeforeView)] {
            form.append(count)
        }
        for flag in [state.hasDiverged, state.hasLost, state.hasRecovered] {
            form.append(flag ? 1 : 0 as UInt8)
        }
        form.append(state.multicasts)
        var hash = StableHash()
        hash.combine(form.bytes)
        return Fingerprint(hash)
    }

    func describe(_ action: Action, in state: State) -> String {
        switch action {
        case .formView(let places): "\(places.map { "m\($0 + 1)" }.joined(separator: ", ")) form a view"
        case .multicast(let place): "m\(place + 1) multicasts \(state.multicasts + 1)"
        case .receive(let place, let sender):
            "m\(place + 1) receives \(state.members[place].inbox[sender].first?.kind ?? "") from m\(sender + 1)"
        case .finishWrite(let place): "the write of m\(place + 1) is durable"
        case .powerFailure: "all members lose power and restart"
        case .loseDisk(let place): "m\(place + 1) restarts with an empty disk"
        }
    }

    func describe(_ state: State) -> String {
        parts(of: state).map { "\($0.name): \($0.text)" }.joined(separator: "; ")
    }

    func parts(of state: State) -> [ModelChecking.StatePart] {
        state.members.enumerated().map { place, member in
            ModelChecking.StatePart(
                name: "m\(place + 1)",
                text:
                    "view \(member.view), \(member.disk.last.index) entries on disk, delivered \(member.list)"
            )
        }
    }
}

extension LogMessage {
    fileprivate var kind: String {
        switch self {
        case .summary: "a summary"
        case .plan: "the plan"
        case .blocked: "that there is no quorum"
        case .promised: "a promise"
        case .proposal: "a proposal"
        case .append: "entries"
        case .part: "the snapshot"
        case .partReceived, .accepted: "an acknowledgement"
        case .committed: "a commit"
        }
    }
}
