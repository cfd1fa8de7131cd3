import Automata
import Gossip
import MessagePack

/// One member of a Serf pool: the SWIM core, with intents, user events and queries on top of its broadcasts.
///
/// It performs no I/O and reads no clock. Its host sets `now`, calls a method, and carries out `outputs`.
struct SerfNode: Sendable {
    enum Output: Sendable {
        /// A datagram, before encryption.
        case send([UInt8], to: SerfAddress)
        case pingOverStream(GossipMessage, to: SerfAddress, timeout: TimeSpan)
        case exchangeState(with: SerfAddress)
        case reconnect(to: SerfAddress)
        case deliver(UserEvent)
        /// Apply the operation, and pass the result to `respond`.
        case changeKeyring(KeyringOperation, key: [UInt8], SerfQuery)
        case collect(response: [UInt8], from: String, query: UInt32)
        case warn(String)
    }

    private static let reconnectInterval: TimeSpan = .seconds(30)
    /// In Lamport time. The receiver recognizes a repeated event only among the last 256, so older ones are not delivered.
    private static let maxEventAge: UInt64 = 128

    let settings: SerfSettings
    var now: Instant
    var outputs: [Output] = []
    private(set) var swim: GossipInstance
    private(set) var list = MemberList()
    var queries = RecentMessages()
    private var events = RecentMessages()
    private var nextReconnect: Instant
    private var hasMergedState: Bool = false

    init(_ settings: SerfSettings, seed: UInt64, at now: Instant) throws {
        guard settings.local.node.isWithinLimits else {
            throw SerfError("the node's name or tags are too long")
        }
        (self.settings, self.now, nextReconnect) = (settings, now, now + Self.reconnectInterval)
        swim = GossipInstance(settings.local.node, settings: settings.timing.swim, seed: seed)
        list.onAlive(swim.local.node)
        step(.started)
    }

    var name: String { settings.local.name }
    var wakeAt: Instant { min(swim.wakeAt ?? nextReconnect, nextReconnect) }

    mutating func onTimer() {
        step(.timePassed)
        guard now >= nextReconnect else { return }
        nextReconnect = now + Self.reconnectInterval
        list.reap(at: now, reconnectTimeout: settings.timing.reconnectTimeout)
        // SWIM forgets failed members, so only this heals a long partition.
        for member in choose(1, with: .failed) { outputs.append(.reconnect(to: member.address)) }
    }

    /// Up to `count` other members, of which the time selects the first.
    func choose(_ count: Int, with status: SerfMember.Status) -> [SerfMember] {
        guard count > 0 else { return [] }
        let all: [SerfMember] = list.members.values.filter { $0.status == status && $0.name != name }.sorted {
            $0.name < $1.name
        }
        return (0..<min(count, all.count)).map { all[(Int(now.nanoseconds / 1000) + $0) % all.count] }
    }

    // MARK: The SWIM core

    mutating func receive(_ messages: [GossipMessage], from sender: [UInt8]) {
        let admitted: [GossipMessage] = messages.filter {
            if case .alive(let node, _) = $0 { admits(node) } else { true }
        }
        step(.received(admitted, from: sender))
    }

    private func admits(_ node: GossipNode) -> Bool {
        if swim.member(named: node.name)?.node == node { return true }
        let member = SerfMember(node)
        return member.isCompatible && settings.admits(member)
    }

    private mutating func step(_ input: GossipInput) {
        var results: [GossipOutput] = []
        swim.step(input, at: now, into: &results)
        for result in results {
            switch result {
            case .send(let messages, let address): send(messages, to: SerfAddress(bytes: address))
            case .pingOverStream(let sequence, let target, let timeout):
                let ping: GossipMessage = .ping(sequence: sequence, target: target.name)
                outputs.append(
                    .pingOverStream(ping, to: SerfAddress(bytes: target.address), timeout: timeout))
            case .exchangeState(let peer):
                outputs.append(.exchangeState(with: SerfAddress(bytes: peer.address)))
            case .report(.joined(let node)), .report(.updated(let node)): list.onAlive(node)
            case .report(.failed(let node)): list.onGone(node.name, hasLeft: false, at: now)
            case .report(.left(let node)): list.onGone(node.name, hasLeft: true, at: now)
            case .report(.userMessage(let message)): onMessage(message)
            case .report(.conflict(let existing, let other)):
                let (first, second): (SerfAddress, SerfAddress) = (
                    .init(bytes: existing.address), .init(bytes: other.address)
                )
                outputs.append(
                    .warn(
                        "\(second) claims the node name \(existing.name.debugDescription), which \(first) has"
                    ))
            case .report(.limitExceeded(let limit)):
                outputs.append(.warn("dropped a message at the limit on \(limit)"))
            case .report: break
            }
        }
    }

    mutating func send(_ messages: [GossipMessage], to address: SerfAddress) {
        outputs.append(.send(GossipPacket.encode(messages, sentBy: swim.local.node), to: address))
    }

    // MARK: Serf's messages

    /// Handles a message of this member or another, and broadcasts it if it is news. Unknown messages are ignored, because
    /// a later version of Serf may add some.
    mutating func onMessage(_ message: [UInt8]) {
        var decoder = MessagePackDecoder(message.dropFirst())
        guard let type: SerfType = message.first.flatMap(SerfType.init),
            let body: MessagePackValue = try? decoder.next()
        else { return }
        var isNews: Bool = false
        switch type {
        case .join, .leave:
            isNews = onIntent(
                of: body.text("Node"), time: body["LTime"].time, isLeave: type == .leave,
                prunes: body["Prune"].bool == true)
        case .event: isNews = onEvent(body, time: body["LTime"].time, delivers: true)
        case .query: isNews = (try? SerfQuery(body)).map { onQuery($0) } ?? false
        case .response: onResponse(body)
        case .relay: onRelay(body, Array(decoder.rest))
        default: break
        }
        if isNews { step(.broadcastRequested(message)) }
    }

    @discardableResult
    private mutating func onIntent(of subject: String, time: UInt64, isLeave: Bool, prunes: Bool = false)
        -> Bool
    {
        let isNews: Bool = list.onIntent(of: subject, time: time, isLeave: isLeave, prunes: prunes, at: now)
        guard isNews, isLeave, subject == name else { return isNews }
        announceJoin()
        return false
    }

    @discardableResult private mutating func onEvent(_ body: MessagePackValue, time: UInt64, delivers: Bool)
        -> Bool
    {
        var event = UserEvent(name: body.text("Name"), payload: body["Payload"].bytes ?? [])
        event.time = time
        guard event.isWithinLimit,
            events.insert(.record(["Name": .string(event.name), "Payload": .bytes(event.payload)]), at: time)
        else { return false }
        if delivers, time + Self.maxEventAge >= events.clock { outputs.append(.deliver(event)) }
        return true
    }

    mutating func fire(_ event: UserEvent) {
        onMessage(
            SerfType.event.message([
                "LTime": .unsigned(events.clock), "Name": .string(event.name),
                "Payload": .bytes(event.payload), "CC": .bool(false),
            ]))
    }

    mutating func announceJoin() {
        onMessage(SerfType.join.message(["LTime": .unsigned(list.clock), "Node": .string(name)]))
    }

    func leaveIntent(of subject: String, prunes: Bool = false) -> [UInt8] {
        SerfType.leave.message([
            "LTime": .unsigned(list.clock), "Node": .string(subject), "Prune": .bool(prunes),
        ])
    }

    /// What a member says when it leaves. A running member refutes both if another says it.
    func departure(of subject: String) -> [GossipMessage] {
        [
            .user(leaveIntent(of: subject)),
            .dead(subject, incarnation: swim.member(named: subject)?.incarnation ?? 0, from: subject),
        ]
    }

    /// Tells the others directly, so that the host can discard this value at once. They pass the news on.
    mutating func leave() {
        for member in choose(64, with: .alive) { send(departure(of: name), to: member.address) }
    }

    // MARK: Push/pull

    func state(isJoin: Bool) -> PoolState {
        let listed: [SerfMember] = list.members.values.filter { !$0.isPruned }
        let userState: [UInt8] = SerfType.state.message([
            "LTime": .unsigned(list.clock), "EventLTime": .unsigned(events.clock),
            "QueryLTime": .unsigned(queries.clock),
            "StatusLTimes": .map(listed.map { .init($0.name, .unsigned($0.intentTime)) }),
            "LeftMembers": .array(listed.filter { $0.status == .left }.map { .string($0.name) }),
            "Events": .array(
                events.entries.map {
                    .record(["LTime": .unsigned($0.time), "Events": .array([$0.identity])])
                }),
        ])
        return PoolState(members: swim.members, userState: userState, isJoin: isJoin)
    }

    mutating func merge(_ remote: PoolState) {
        step(.stateReceived(remote.members.filter { admits($0.node) }))
        guard let body: MessagePackValue = SerfType.state.body(of: remote.userState) else { return }
        list.clock = max(list.clock, body["LTime"].time)
        events.advance(to: body["EventLTime"].time)
        queries.advance(to: body["QueryLTime"].time)
        let left = Set((body["LeftMembers"].array ?? []).compactMap(\.string))
        // An intent about an unknown member would be held against it when it returns.
        for field in body["StatusLTimes"].fields ?? [] where list.members[field.name] != nil {
            // The other side may have seen only the join of a member that has left since.
            let hasLeft: Bool = left.contains(field.name)
            onIntent(of: field.name, time: field.value.time + (hasLeft ? 1 : 0), isLeave: hasLeft)
        }
        // Events from before a join are not delivered, because a restart would repeat them.
        let delivers: Bool = exchange(&hasMergedState, with: true) && !remote.isJoin
        var remaining: Int = RecentMessages.maxCount
        for group in body["Events"].array ?? [] {
            for event in (group["Events"].array ?? []).prefix(remaining) {
                remaining -= 1
                onEvent(event, time: group["LTime"].time, delivers: delivers)
            }
        }
    }
}
