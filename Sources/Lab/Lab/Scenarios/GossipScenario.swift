import Automata
import Gossip
import GossipSimulation
import SpaceTime

/// A gossip pool in which the last member has a fault.
struct GossipScenario {
    static let swim = Scenario(
        "gossip",
        "SWIM members probe each other, suspect a silent one, and spread the news by gossip.",
        [
            ScenarioParameter("processes", .number(4, 3...8), "how many are in the pool"),
            ScenarioParameter(
                "fault", .choice("crash", ["crash", "slow", "link"]),
                "the last member crashes, stalls for 7 s, or loses its link to the first"),
            ScenarioParameter(
                "no-lifeguard", .flag, "plain SWIM, in which a slow member trusts its timeouts"),
        ]
    ) { setting in
        // Less gossip than in production and no streams keep the diagram readable.
        var settings = GossipSettings()
        (settings.usesStreamFallback, settings.pushPullInterval) = (false, nil)
        (settings.retransmitMultiplier, settings.gossipFanout, settings.indirectProbes) = (3, 1, 2)
        settings.usesLifeguard = !setting.has("no-lifeguard")
        var pool = SimulatedPool(
            members: setting.number("processes"), settings: settings, seed: UInt64(setting.number("seed")))
        var scenario = GossipScenario(pool, named: settings.usesLifeguard ? "SWIM with Lifeguard" : "SWIM")
        return scenario.run(&pool, fault: setting.text("fault"))
    }

    private let names: [String]
    private var recorder: SpaceTimeRecorder
    private var falsePositives: Int = 0
    private var faulty: Int { names.count - 1 }

    private init(_ pool: SimulatedPool, named protocolName: String) {
        names = pool.instances.map(\.local.node.name)
        recorder = SpaceTimeRecorder(title: "\(protocolName) among \(names.count) members", processes: names)
    }

    private mutating func run(_ pool: inout SimulatedPool, fault: String) -> Scenario.Outcome {
        var shortestSeconds: UInt64 = 0
        switch fault {
        case "crash":
            pool.crash(faulty)
            recorder.note(faulty, .crash, "\(names[faulty]) crashes", state: "crashed")
        case "slow":
            shortestSeconds = 7
            pool.stall(faulty, for: .seconds(shortestSeconds))
            recorder.note(faulty, .milestone, "\(names[faulty]) stalls: its packets wait, but its timers run")
        default:
            shortestSeconds = UInt64(names.count)
            pool.isConnected = { [faulty] in min($0, $1) != 0 || max($0, $1) != faulty }
            recorder.note(faulty, .milestone, "the link between \(names[0]) and \(names[faulty]) fails")
        }
        while pool.now <= .zero + .seconds(isAccurate(pool) ? shortestSeconds : 40) {
            pool.run(until: pool.now + .milliseconds(100)) { note($0, in: $1) }
        }
        recorder.say(
            "after \(Self.time(pool)), \(isAccurate(pool) ? "every" : "not every") member list is correct")
        recorder.say("healthy members declared dead: \(falsePositives)")
        var run: SpaceTimeRun = recorder.run
        run.notes.hasOwnTimestamps = true
        return Scenario.Outcome(run: run, isKept: isAccurate(pool) && falsePositives == 0)
    }

    private func isAccurate(_ pool: SimulatedPool) -> Bool {
        let truth: [GossipMember.Status] = names.indices.map { pool.isRunning($0) ? .alive : .dead }
        return names.indices.filter(pool.isRunning).allSatisfy { (observer: Int) in
            names.map { pool.instances[observer].member(named: $0)?.status ?? .dead } == truth
        }
    }

    private static func time(_ pool: SimulatedPool) -> String {
        let tenths: UInt64 = pool.now.nanoseconds / 100_000_000
        return "\(tenths / 10).\(tenths % 10) s"
    }

    /// Records every datagram, so that the diagram numbers them as the pool does.
    private mutating func note(_ step: SimulatedPool.Step, in pool: SimulatedPool) {
        var clauses: [String] = []
        var sending: [SpaceTimeRecorder.Sending] = []
        var marks: [String] = []
        var isMistaken: Bool = false
        if case .received(let packet, let sender) = step.input {
            clauses.append("receives \(packet.label) from \(names[SimulatedPool.member(at: sender)])")
        }
        for output in step.outputs {
            switch output {
            case .send(let packet, let address):
                let peer: Int = SimulatedPool.member(at: address)
                sending.append(.init(to: peer, .control, packet[0].label + (packet.count > 1 ? " + …" : "")))
                clauses.append("sends \(packet.label) to \(names[peer])")
            case .report(.suspected(let node)):
                clauses.append("suspects \(node.name)")
                marks.append("\(node.name)?")
            case .report(.failed(let node)):
                clauses.append("declares \(node.name) dead")
                marks.append("\(node.name) dead")
                if node.name != names[faulty] { (falsePositives, isMistaken) = (falsePositives + 1, true) }
            case .report(.recovered(let node)), .report(.joined(let node)):
                clauses.append("learns that \(node.name) is alive")
                marks.append("\(node.name) alive")
            case .report(.refuted(let incarnation)):
                clauses.append("refutes it with incarnation \(incarnation)")
                marks.append("#\(incarnation)")
            default: break
            }
        }
        guard !clauses.isEmpty else { return }
        let instance: GossipInstance = pool.instances[step.member]
        let doubts: [String] = instance.members.filter { $0.status != .alive }.map(\.label)
        recorder.note(
            step.member, isMistaken ? .violation : marks.isEmpty ? .step : .milestone,
            "at \(Self.time(pool)), \(names[step.member]) " + clauses.joined(separator: "; "),
            receiving: step.datagram, sending: sending,
            state: (doubts.isEmpty ? "all alive" : doubts.joined(separator: ", "))
                + (instance.healthScore > 0 ? "; probes last \(instance.healthScore + 1) s" : ""),
            details: [
                SpaceTimeRun.Detail("member list of \(names[step.member])", instance.members.map(\.label))
            ])
        if !marks.isEmpty { recorder.mark(marks.joined(separator: ", ")) }
    }
}
