import Automata
import Gossip
import Simulation

/// Hosts the production gossip core for each member of a pool, in simulated time.
///
/// `SimulatedCluster` models disks and every link, which gossip does not need and 1,000 members cannot afford.
/// Here all links are alike. Members are numbered from 0, and member 0 is named p1.
package struct SimulatedPool {
    /// One step of one member.
    package struct Step {
        package let member: Int
        package let input: GossipInput
        package let outputs: [GossipOutput]
        /// The datagram that arrived. They are numbered from 0 in the order of all `send` outputs.
        package let datagram: Int?
    }

    private enum Event {
        case wake
        case request(GossipInput)
        case datagram([GossipMessage], number: Int)
        case streamPing(sequence: UInt32)
        case streamAck(sequence: UInt32)
        case state([GossipMember], wantsReply: Bool)
    }

    private struct Envelope {
        let event: Event
        let from: Int
        let to: Int
    }

    private struct Host {
        var isRunning: Bool = true
        var stalledUntil: Instant = .zero
        /// The time of the one wake event that counts. Others in the queue are obsolete.
        var wakeAt: Instant?
    }

    package var lossPercent: Int = 0
    /// Whether the network carries anything from the first member to the second.
    package var isConnected: (Int, Int) -> Bool = { _, _ in true }
    package private(set) var instances: [GossipInstance] = []
    package private(set) var now: Instant = .zero
    package private(set) var datagrams: Int = 0
    package private(set) var datagramBytes: Int = 0
    package private(set) var streamBytes: Int = 0

    private let nodes: [GossipNode]
    private var hosts: [Host]
    private var queue = EventQueue<Envelope?>()
    private var random: SeededRandom

    /// A pool of at most 65,536 members that already know each other.
    package init(members: Int, settings: GossipSettings, seed: UInt64) {
        // The sizes are those of an IPv4 address with its port, and roughly of a Consul agent's tags.
        nodes = (0..<members).map { (member: Int) in
            GossipNode(
                name: "p\(member + 1)", address: [UInt8(member >> 8), UInt8(member & 255), 0, 0, 0, 0],
                metadata: [UInt8](repeating: 0, count: 128), versions: [1, 5, 2, 2, 5, 4])
        }
        hosts = [Host](repeating: Host(), count: members)
        random = SeededRandom(seed: seed)
        let table = MemberTable(nodes)
        for (member, node) in nodes.enumerated() {
            instances.append(GossipInstance(node, settings: settings, seed: random.next(), knowing: table))
            give(.started, to: member)
        }
    }

    package static func member(at address: [UInt8]) -> Int { Int(address[0]) << 8 | Int(address[1]) }
    package func isRunning(_ member: Int) -> Bool { hosts[member].isRunning }

    package mutating func give(_ input: GossipInput, to member: Int) {
        queue.schedule(Envelope(event: .request(input), from: member, to: member), at: now)
    }

    package mutating func crash(_ member: Int) { hosts[member].isRunning = false }

    /// The member forgets everything, including its incarnation.
    package mutating func restart(_ member: Int) {
        hosts[member] = Host()
        instances[member] = GossipInstance(
            nodes[member], settings: instances[member].settings, seed: random.next())
        give(.started, to: member)
    }

    /// Holds back all that the member sends and receives, while its timers keep running.
    package mutating func stall(_ member: Int, for span: TimeSpan) { hosts[member].stalledUntil = now + span }

    package mutating func exchangeState(from member: Int, with peer: Int) {
        sendState(from: member, to: peer, wantsReply: true)
    }

    /// Advances the time to `end`. `observe` gets the pool as it is after each step.
    package mutating func run(until end: Instant, observe: (Step, inout SimulatedPool) -> Void = { _, _ in })
    {
        queue.schedule(nil, at: max(now, end))
        while let (time, next) = queue.popFirst() {
            now = time
            guard let envelope = next else { return }
            if let step = deliver(envelope) { observe(step, &self) }
        }
    }

    private mutating func deliver(_ envelope: Envelope) -> Step? {
        let (member, sender) = (envelope.to, envelope.from)
        guard hosts[member].isRunning else { return nil }
        if sender != member, now < hosts[member].stalledUntil {
            queue.schedule(envelope, at: hosts[member].stalledUntil)
            return nil
        }
        switch envelope.event {
        case .wake:
            guard hosts[member].wakeAt == now else { return nil }
            hosts[member].wakeAt = nil
            return step(member, .timePassed)
        case .request(let input): return step(member, input)
        case .datagram(let packet, let number):
            return step(member, .received(packet, from: nodes[sender].address), datagram: number)
        case .streamPing(let sequence):
            streamBytes += GossipMessage.ack(sequence: sequence).encodedBytes(sentBy: nodes[member])
            stream(.streamAck(sequence: sequence), from: member, to: sender)
            return nil
        case .streamAck(let sequence):
            return step(member, .received([.ack(sequence: sequence)], from: nodes[sender].address))
        case .state(let members, let wantsReply):
            if wantsReply { sendState(from: member, to: sender, wantsReply: false) }
            return step(member, .stateReceived(members))
        }
    }

    private mutating func step(_ member: Int, _ input: GossipInput, datagram: Int? = nil) -> Step {
        var outputs: [GossipOutput] = []
        instances[member].step(input, at: now, into: &outputs)
        for output in outputs { perform(output, of: member) }
        if let due = instances[member].wakeAt, hosts[member].wakeAt.map({ due < $0 }) ?? true {
            hosts[member].wakeAt = max(due, now)
            queue.schedule(Envelope(event: .wake, from: member, to: member), at: max(due, now))
        }
        return Step(member: member, input: input, outputs: outputs, datagram: datagram)
    }

    private mutating func perform(_ output: GossipOutput, of member: Int) {
        switch output {
        case .send(let packet, let address):
            let sender: GossipNode = nodes[member]
            for message in packet { datagramBytes += message.encodedBytes(sentBy: sender) }
            if !drawLoss() {
                transmit(.datagram(packet, number: datagrams), from: member, to: Self.member(at: address))
            }
            datagrams += 1
        case .pingOverStream(let sequence, let target, _):
            let ping: GossipMessage = .ping(sequence: sequence, target: target.name)
            streamBytes += ping.encodedBytes(sentBy: nodes[member])
            stream(.streamPing(sequence: sequence), from: member, to: Self.member(at: target.address))
        case .exchangeState(let peer): exchangeState(from: member, with: Self.member(at: peer.address))
        case .report: break
        }
    }

    private mutating func sendState(from member: Int, to peer: Int, wantsReply: Bool) {
        let members: [GossipMember] = instances[member].members
        // A row of the list has the fields of an alive message and a status, but no type and length.
        let rowBytes: Int = GossipMessage.alive(nodes[member], incarnation: 1).encodedBytes(
            sentBy: nodes[member])
        streamBytes += members.count * (rowBytes + 4)
        stream(.state(members, wantsReply: wantsReply), from: member, to: peer)
    }

    /// A stream turns loss into delay: TCP repeats its handshake after 1 s, and data after 200 ms.
    private mutating func stream(_ event: Event, from member: Int, to peer: Int) {
        let milliseconds: UInt64 = (drawLoss() ? 1000 : 0) + (drawLoss() ? 200 : 0)
        transmit(event, from: member, to: peer, delay: .milliseconds(milliseconds))
    }

    private mutating func drawLoss() -> Bool { random.chance(UInt64(lossPercent) * 10_000) }

    private mutating func transmit(_ event: Event, from member: Int, to peer: Int, delay: TimeSpan = .zero) {
        guard isConnected(member, peer) else { return }
        let latency: TimeSpan = random.span(in: TimeSpan.milliseconds(1)...TimeSpan.milliseconds(5))
        let departure: Instant = max(now, hosts[member].stalledUntil)
        queue.schedule(Envelope(event: event, from: member, to: peer), at: departure + delay + latency)
    }
}
