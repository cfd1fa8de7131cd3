import Testing

@testable import RunSolver

/// Adds each element of the notation to a run of each topic and question. In these texts, " | " is a line break.
@Suite struct NotationMatrixTests {
    private static let unicast = "P: a = send m to Q | Q: b = receive m; local"
    private static let multicast = "P: a = multicast m | Q: b = receive m; c = multicast n"
    private static let paxos = "acceptors: Q | P: wants x; prepare 1"
    private static let stamped = "Q: receive m from P with (2,0)"

    private static let runs: [(Topic, String)] = [
        (.lamport, unicast), (.vector, unicast), (.cuts, "\(unicast) | cuts: all"),
        (.cuts, "\(unicast) | explore: linearizations | cuts: all"),
        (.snapshot, "\(unicast) | P: snapshot; receive marker | Q: receive marker"),
        (.snapshot, "\(unicast) | P: snapshot | explore: snapshots"),
        (.snapshot, "\(unicast) | P: snapshot | without: channel-recording"),
        (.order, multicast), (.order, "\(multicast) | explore: orders"), (.fifo, multicast), (.fifo, unicast),
        (.causal, multicast), (.causal, unicast), (.causal, "\(multicast) | without: sequence-check"),
        (.sequencer, multicast), (.isis, multicast), (.isis, "P: queue m 1 proposed, n 2 proposed"),
        (.paxos, paxos), (.paxos, "\(paxos) | explore: values"),
        (.paxos, "\(paxos) | without: value-adoption"),
        (.paxos, "\(paxos) | Q: receive prepare 1 | explore: arrivals"), (.flp, paxos),
        (.rounds, "rounds: 1 | P: input 1 | Q: input 2 | explore: crashes"),
        (.liveness, "P: request; enter | Q: request"),
        (.lamport, "lamport a: 1 | lamport b: 2 | lamport c: 2"), (.lamport, "Q: receive m with 4"),
        (.vector, "vector a: (1,0) | vector b: (1,1) | vector c: (2,0)"), (.vector, stamped),
        (.causal, stamped), (.fifo, stamped),
    ]

    /// The switches are exhaustive, so a new setting or verb does not compile without a line here.
    private static func lines(_ key: Setting.Key) -> [String] {
        switch key {
        case .title, .show: []
        case .processes: ["processes: Z"]
        case .channels: ["channels: P -> Q"]
        case .sequencer, .acceptors, .proposers, .learners: ["\(key): Q"]
        case .cut, .linearization, .compare, .checkpoints: ["\(key): a, b"]
        case .cuts: ["cuts containing: b"]
        case .quorum, .rounds, .latency: ["\(key): 2"]
        case .messages: ["P: local s, t | Q: local u, v | messages: s -> v, t -> u"]
        case .vector: ["vector z: (3,3)"]
        case .lamport: ["lamport z: 3"]
        case .ticks: ["ticks: local"]
        case .explore:
            ["values", "arrivals", "snapshots", "orders", "linearizations", "crashes"].map {
                "explore: \($0)"
            }
        case .without: ProtocolRule.allCases.map { "without: \($0.rawValue) | limit: 9" }
        case .limit: ["limit: 1"]
        case .drop, .delay: ["\(key): m", "\(key): prepare 1"]
        case .forever: ["forever:"]
        case .timestamps: ["timestamps: matrix"]
        case .predicate: ["predicate: 1 < 2"]
        }
    }

    private static func lines(_ verb: Statement.Verb) -> [String] {
        switch verb {
        case .local, .crash, .restart, .snapshot, .request, .enter, .exit: ["Q: \(verb)"]
        case .send, .multicast: ["Q: \(verb) z to P"]
        case .receive:
            [
                "P: receive n", "Q: receive marker", "Q: receive order m", "Q: receive agreed m",
                "P: receive proposal m from Q",
            ]
        case .deliver, .buffer: ["P: \(verb) n"]
        case .view: ["Q: view V {P, Q}"]
        case .clock: ["Q: clock 7", "Q: clock (0,7)"]
        case .balance, .priority, .increment, .input, .state, .decide, .promised, .prepare: ["Q: \(verb) 7"]
        case .accept: ["P: accept 1"]
        case .accepted: ["Q: accepted 0 y"]
        case .promise, .nack: ["Q: \(verb) 1 (0, y)"]
        case .queue: ["Q: queue z 1 agreed"]
        }
    }

    /// By topic and question, the additions that are read and that rightly leave the answers to these runs as they are.
    private static let neutral: Set<String> = [
        // These repeat what the topic assumes or answers anyway.
        "order orders P: receive n", "sequencer Q: receive order m", "isis Q: receive agreed m",
        "isis P: receive proposal m from Q",
        "isis explore: orders", "flp explore: values", "snapshot Q: snapshot",
        // Nothing follows the crash.
        "snapshot Q: crash", "paxos Q: crash", "paxos arrivals Q: crash",
        // These put no message into a channel.
        "snapshot channel-recording Q: local", "snapshot channel-recording Q: state 7",
        "snapshot channel-recording Q: snapshot", "snapshot channel-recording Q: receive marker",
        "snapshot channel-recording \(lines(.messages)[0])",
    ]

    private func solve(_ text: String, _ topic: Topic) throws -> (assumptions: String, answers: [String]) {
        let section = try Solution(text.replacing(" | ", with: "\n"), topics: [topic]).sections[0]
        return (
            section.assumptions,
            section.answers.map { "\($0.question) \($0.value) \($0.reason) \($0.outcomes.map(\.title))" }
        )
    }

    @Test(
        "whatever is typed takes effect, is refused, or is named in the assumptions", arguments: runs.indices)
    func matrix(index: Int) throws {
        let (topic, run) = Self.runs[index]
        let base = try solve(run, topic)
        var variants = Setting.Key.allCases.flatMap(Self.lines).map { ($0, "\(run) | \($0)") }
        variants.append(
            ("---", "\(run) | ---" + (run.hasPrefix(Self.paxos) ? " | Q: receive prepare 1" : "")))
        for verb in Statement.Verb.allCases {
            let isInitial = !verb.isEvent || [.local, .promised, .accepted].contains(verb)
            variants += Self.lines(verb).map { ($0, isInitial ? "\($0) | \(run)" : "\(run) | \($0)") }
        }
        for suffix in ["at 3", "20", "with 9", "from Z", "to Z"] {
            for event in [
                "send m", "multicast m", "Q: receive m", "; prepare 1", "input 1", "enter", "2 proposed",
            ] where run.contains(event) {
                variants.append(
                    (suffix, run.replacing(event, with: "\(event) \(suffix)", maxReplacements: 1)))
            }
        }
        let question = run.firstMatch(of: #/(?:explore|without):( \S+)/#)?.1 ?? ""
        for (addition, text) in variants {
            guard let changed = try? solve(text, topic) else { continue }
            let isNoticed =
                changed != base || Self.neutral.contains("\(topic.rawValue)\(question) \(addition)")
            #expect(isNoticed, "\(topic) \(addition) is ignored in: \(text)")
        }
    }

    @Test("the matrix has a run for every topic")
    func coverage() { #expect(Set(Self.runs.map(\.0)) == Set(Topic.allCases)) }

    private static let notes: [(String, String)] = [
        ("P: clock 4; local | show: vector", "Not used in these answers: \"clock\" (line 1)."),
        ("without: sequence-check | ticks: send", "\"ticks:\" (line 2)"),
        ("P: multicast m#1; multicast m#2", "starts a comment"),
        ("P: r-multicast m | Q:", "relays only"),
        ("P: clock (Q=1, P=2); local | Q:", "by their position"),
        ("P: multicast m to Q", "although \"to\" omits them"),
        ("\(paxos); accept 1 y", "although it wants x"),
        ("\(paxos); accept 1 | drop: promise 1", "is not sent"),
        ("\(paxos) | Q: nack 1 | drop: promise 1", "does not happen as typed"),
        ("acceptors: A | A: promised 1, accepted 2 x", "is raised"),
    ]

    @Test("a reading that the text does not dictate is printed", arguments: notes)
    func note(text: String, part: String) throws {
        #expect(try Solution(text.replacing(" | ", with: "\n")).sections[0].assumptions.contains(part))
    }

    private static let refusals: [(String, String)] = [
        ("P: state x=1; state x=2; local", "between two states"),
        ("P: state x=1, send m to Q; local", "next semicolon"),
        ("P: snapshot; local; snapshot | Q:", "already recorded"),
        ("P: snapshot; send m to P | Q:", "no channel"),
        ("P: snapshot; send m to Q; send marker", "marker-first"),
        ("P: local at 5; send m to Q | Q: receive m; local at 4", "impossible"),
        ("P: clock 1; clock 2; receive m with 3", "an initial clock"),
        ("P: send m to Q | R: receive m with 3", "other processes"),
        ("P: queue; receive m with 5", "with a given queue"),
        ("P: queue; receive proposal m", "with a given queue"),
        ("P: queue m 2 agreed | Q: queue m 3 agreed", "impossible"),
        ("acceptors: 999999999", "at most 12"),
        ("P: local; state x=1 | predicate: x = 1", "no initial value"),
        ("P, Q: state x=1; local | predicate: x = 1", "P.x"),
        ("P: state x=1; local | predicate: x = 1 1", "compare sums"),
    ]

    @Test("a text with a part that cannot take effect is refused", arguments: refusals)
    func refusal(text: String, cause: String) throws {
        let error = try #require(throws: RunError.self) { try Solution(text.replacing(" | ", with: "\n")) }
        #expect(error.reason.contains(cause))
    }
}
