import Automata
import Gossip
import ModelChecking

/// The production's `GossipInstance` under every order of packets and timeouts that follow the probes of p1.
///
/// The clock stands still and any pending timer may fire, which covers all delays. To keep the model small, peers
/// are chosen by one fixed seed, a broadcast is sent once, and no member is reaped. Push/pull is one atomic step,
/// taken when all else is quiet. It includes members considered dead, as Serf's reconnection attempts do.
struct GossipModel: Model {
    struct Packet: Hashable, Sendable {
        let from: Int
        let to: Int
        let messages: [GossipMessage]
        /// Puts the packets in flight into a canonical order.
        let digest: UInt64

        var traced: TracedMessage {
            TracedMessage(from: "p\(from + 1)", to: "p\(to + 1)", text: messages.label)
        }
    }

    struct State: Hashable, Sendable {
        var instances: [GossipInstance]
        /// One for each instance, kept because a structural hash is slow and a step changes only one or two.
        var fingerprints: [Fingerprint]
        var packets: [Packet] = []
        var probes: Int = 0
        var losses: Int = 0
        var crashed: Int?
        var hasRegressed: Bool = false

        var running: [Int] { instances.indices.filter { $0 != crashed } }

        /// What the running members believe about `subjects`.
        func beliefs(about subjects: [Int]) -> [GossipMember] {
            running.flatMap { (observer: Int) in
                subjects.compactMap { instances[observer].member(named: instances[$0].local.node.name) }
            }
        }

        var beliefsAboutCrashed: [GossipMember] { beliefs(about: crashed.map { [$0] } ?? []) }
    }

    enum Action: Sendable {
        case fire(Int, GossipTimer)
        case deliver(Packet)
        case lose(Packet)
        case exchange(Int, Int)
        case crash(Int)
    }

    let members: Int
    let probes: Int
    let losses: Int
    let mayCrash: Bool
    let usesPushPull: Bool

    func initialStates() -> [State] {
        var settings = GossipSettings()
        (settings.usesStreamFallback, settings.pushPullInterval) = (false, nil)
        (settings.retransmitMultiplier, settings.gossipFanout) = (1, 1)
        let nodes: [GossipNode] = actors.enumerated().map { GossipNode(name: $1, address: [UInt8($0)]) }
        let instances: [GossipInstance] = nodes.map {
            GossipInstance($0, settings: settings, seed: 1, knowing: MemberTable(nodes))
        }
        var state = State(instances: instances, fingerprints: instances.map(Self.digest))
        give(.started, to: 0, &state)
        return [state]
    }

    func addActions(in state: State, to actions: inout [Action]) {
        var isQuiet: Bool = state.packets.isEmpty
        for member in state.running {
            for timer in state.instances[member].pendingTimers
            where timer != .nextProbe || state.probes < probes {
                actions.append(.fire(member, timer))
                if case .suspicion = timer { continue }
                isQuiet = false
            }
            if mayCrash, member > 0, state.crashed == nil { actions.append(.crash(member)) }
        }
        actions += state.packets.map(Action.deliver)
        if state.losses < losses { actions += state.packets.map(Action.lose) }
        guard usesPushPull, isQuiet else { return }
        for first in state.running {
            for second in state.running where first < second { actions.append(.exchange(first, second)) }
        }
    }

    func successor(of before: State, by action: Action) -> State? {
        var state: State = before
        switch action {
        case .fire(let member, let timer):
            if timer == .nextProbe { state.probes += 1 }
            give(.timerFired(timer), to: member, &state)
        case .deliver(let packet), .lose(let packet):
            guard let index = state.packets.firstIndex(of: packet) else { return nil }
            state.packets.remove(at: index)
            if case .lose = action {
                state.losses += 1
            } else {
                give(.received(packet.messages, from: [UInt8(packet.from)]), to: packet.to, &state)
            }
        case .exchange(let first, let second):
            give(.stateReceived(before.instances[first].members), to: second, &state)
            give(.stateReceived(before.instances[second].members), to: first, &state)
        case .crash(let member):
            state.crashed = member
            state.packets.removeAll { $0.to == member }
        }
        return state == before ? nil : state
    }

    private func give(_ input: GossipInput, to member: Int, _ state: inout State) {
        var outputs: [GossipOutput] = []
        let before: GossipInstance = state.instances[member]
        state.instances[member].step(input, at: .zero, into: &outputs)
        for case .send(let messages, let address) in outputs where Int(address[0]) != state.crashed {
            let digest: UInt64 = StructuralHash.fingerprint(of: (member, address, messages)).low
            state.packets.append(
                Packet(from: member, to: Int(address[0]), messages: messages, digest: digest))
        }
        state.packets.sort { $0.digest < $1.digest }
        guard state.instances[member] != before else { return }
        state.fingerprints[member] = Self.digest(of: state.instances[member])
        for (old, new) in zip(before.members, state.instances[member].members)
        where (new.incarnation, new.status.rawValue) < (old.incarnation, old.status.rawValue) {
            state.hasRegressed = true
        }
    }

    var fairness: [Fairness<Action>] {
        [.weak("the protocol continues") { nature(of: $0) != .fault }]
    }

    var properties: [Property<State>] {
        let common: [Property<State>] = [
            .always("old news never replaces newer news") { !$0.hasRegressed },
            .always("only a member itself raises its incarnation") { (state: State) in
                state.instances.enumerated().allSatisfy { (member: Int, instance: GossipInstance) in
                    state.beliefs(about: [member]).allSatisfy { $0.incarnation <= instance.local.incarnation }
                }
            },
            .sometimes("a running member is declared dead") { (state: State) in
                state.beliefs(about: state.running).contains { $0.status == .dead }
            },
            .eventuallyAlways("running members consider each other alive") { (state: State) in
                state.beliefs(about: state.running).allSatisfy { $0.status == .alive }
            },
        ]
        // A member that crashes after the last probe goes unnoticed, so the model can promise only agreement.
        let agreement: Property<State> = .eventuallyAlways("all or none declare a crashed member dead") {
            let statuses: [GossipMember.Status] = $0.beliefsAboutCrashed.map(\.status)
            return statuses.allSatisfy { $0 == .dead } || statuses.allSatisfy { $0 == .alive }
        }
        return mayCrash ? common + [agreement] : common
    }

    /// Most of an instance is its settings and nodes, which never change here and are left out.
    private static func digest(of instance: GossipInstance) -> Fingerprint {
        var hash = StableHash()
        for member in instance.members {
            hash.combine(UInt64(member.incarnation) << 8 | UInt64(member.status.rawValue))
        }
        for field in Mirror(reflecting: instance).children
        where !["settings", "table", "local"].contains(field.label) {
            StructuralHash.combine(field.value, into: &hash)
        }
        return Fingerprint(hash)
    }

    func fingerprint(of state: State) -> Fingerprint {
        var hash = StableHash()
        for count in [state.probes, state.losses, state.crashed ?? members, state.hasRegressed ? 1 : 0] {
            hash.combine(UInt64(count))
        }
        for fingerprint in state.fingerprints { hash.combine(fingerprint.low) }
        for packet in state.packets { hash.combine(packet.digest) }
        return Fingerprint(hash)
    }

    var actors: [String] { (1...members).map { "p\($0)" } }

    func actor(of action: Action) -> String? {
        switch action {
        case .fire(let member, _), .exchange(let member, _), .crash(let member): actors[member]
        case .deliver(let packet): actors[packet.to]
        case .lose: nil
        }
    }

    func nature(of action: Action) -> StepNature {
        switch action {
        case .lose, .crash: .fault
        default: .step
        }
    }

    func messages(in state: State) -> [TracedMessage] { state.packets.map(\.traced) }

    func messages(takenBy action: Action, in state: State) -> [TracedMessage] {
        if case .deliver(let packet) = action { [packet.traced] } else { [] }
    }

    func describe(_ action: Action, in state: State) -> String {
        let who: String = actor(of: action) ?? "the network"
        return switch action {
        case .fire(_, .nextProbe): "\(who) begins a probe"
        case .fire(_, .probeTimeout): "\(who) times out waiting for an ack"
        case .fire(_, .relay): "\(who) times out waiting for an ack to relay"
        case .fire(_, .suspicion(let name)): "\(who) declares \(name) dead"
        case .fire: "\(who) gossips"
        case .deliver(let packet): "\(who) receives \(packet.messages.label) from \(actors[packet.from])"
        case .lose(let packet): "\(who) loses \(packet.messages.label) to \(actors[packet.to])"
        case .exchange(_, let peer): "\(who) exchanges member lists with \(actors[peer])"
        case .crash: "\(who) crashes"
        }
    }

    func parts(of state: State) -> [StatePart] {
        state.instances.enumerated().map { (member: Int, instance: GossipInstance) in
            let list: String = instance.members.map(\.label).joined(separator: ", ")
            return StatePart(name: actors[member], text: member == state.crashed ? "crashed" : list)
        }
    }

    func describeHiddenChange(from before: State, to after: State) -> String? { "no member list changes" }

    func describe(_ state: State) -> String {
        parts(of: state).map { "\($0.name): \($0.text)" }.joined(separator: "; ")
    }
}
