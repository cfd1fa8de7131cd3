import Testing

@testable import RunSolver

/// The expected answers are derived from the definitions.
@Suite struct TextbookQuestionTests {
    private static let pulses =
        "P: state x=0; local a; state x=1; local b; state x=0\nQ: state y=0; local c; state y=1\n"
    private static let triangle =
        "P: send x to R; send y to Q\nQ: receive y; send z to R\nR: e = receive z; receive x\n"
    private static let overlap = "P: multicast a to Q, R; multicast b to Q, S\nQ: receive b, a\nshow: fifo"
    private static let outside = "X: multicast a, b to P, Q\nY: multicast c, d to P, Q\nexplore: orders"
    private static let domino = "P: events a, s, b, r, c\nQ: events d, t, e, u\nmessages: s -> t, u -> r\n"
    private static let synchronous = "Realizable with synchronous communication"

    private static let questions: [(String, String, String)] = [
        ("\(pulses)predicate: x=1 and y=1", "Possibly x=1 and y=1", "yes"),
        ("\(pulses)predicate: x+y = 2", "Definitely x+y = 2", "no"),
        ("\(pulses)predicate: x+y = 2\nmessages: c -> b", "Definitely x+y = 2", "yes"),
        ("\(pulses)predicate: x+y = 2\nmessages: b -> c", "Possibly x+y = 2", "no"),
        ("\(pulses)predicate: |x-y| >= 1", "|x-y| >= 1 is stable in this run", "no"),
        ("\(pulses)predicate: x<-1 or Q.y!=0", "Definitely x<-1 or Q.y!=0", "yes"),
        ("\(pulses)predicate: x=2\nlimit: 1", "Possibly x=2", "unknown (incomplete)"),
        (
            "P, Q: local; local; local; local; local\nexplore: linearizations\nlimit: 60", "Linearizations",
            "252"
        ),
        ("\(domino)checkpoints: a, b, c, d, e", "Recovery line", "{b, e}"),
        ("\(domino)checkpoints: a, c, d, e", "Recovery line", "{a, d}"),
        ("\(triangle)timestamps: matrix", "M(e)", "[2,0,0], [2,2,0], [2,2,1]"),
        ("\(triangle)timestamps: direct", "D(e)", "[0,2,1]"),
        ("\(triangle)Q: send w to R\ntimestamps: differential", "Entries in w to R", "(Q, 3)"),
        ("\(triangle)show: causal", "Matrix of z", "[0,1,1], [0,0,0], [0,0,0]"),
        ("\(triangle)show: causal", "Delivery order at R", "x, z"),
        ("\(triangle)show: fifo", "Delivery order at R", "z, x"),
        (triangle, synchronous, "no"),
        ("P -> Q: a\nQ -> P: b", synchronous, "yes"),
        (overlap, "Delivery order at Q", "a, b"),
        (overlap, "Delivery order at Q with a counter for each group", "b, a"),
        (outside, "FIFO-total orders", "6"),
        ("\(outside)\nP: receive c", "Causal orders at P", "3"),
        ("S: clock 9; multicast m to G\nG: clock 2; receive m", "Agreed priority of m", "3.G"),
        ("P: multicast m; crash\nQ: receive m\nR:", "Best-effort", "yes"),
        ("P: multicast m; crash\nQ: receive m\nR:", "Agreement", "no"),
        ("P: multicast a; receive b; crash\nQ: multicast b; receive a", "Uniform total order", "no"),
        ("P: local; multicast a\nQ: multicast b", "Multicasts by timestamp", "b, a"),
        ("lamport a at P: 4\nlamport b at P: 3\ncompare: a, b", "a and b", "b → a"),
        ("lamport a at Q: 4\nlamport b at P: 4", "Total order of events", "b, a"),
        ("Q: receive m from P with 2", "m at Q", "buffered"),
        ("P -> Q: marker\nQ -> P: marker", "The snapshot is consistent", "yes"),
        (
            "P: snapshot; send m to Q; send marker; receive marker\nQ: receive m; receive marker\nwithout: marker-first",
            "The snapshot is consistent", "no"
        ),
        ("rounds: 2\nP: input 0; crash after round 1\nQ: input 1", "Q decides", "0"),
        (
            "rounds: 2\nP: input 0\nQ, R: input 1\nexplore: crashes", "Fewest crashes that break agreement",
            "impossible"
        ),
        ("acceptors: A\nP: prepare 1\nQ: prepare 2\nshow: flp", "Valence", "unknown"),
        ("acceptors: 5", "Tolerated crashes of acceptors", "2"),
        (
            "acceptors: 3\nP: wants x\nQ: wants y\nexplore: values",
            "Values that the typed proposers can choose", "x, y"
        ),
        ("acceptors: 3\nP: prepare 1; wants 0\nshow: flp", "After step 1 (P: prepare 1)", "0-valent"),
    ]

    @Test("a standard question has its answer", arguments: questions)
    func question(text: String, question: String, value: String) throws {
        #expect(try Solution(text).answer(question).value == value)
    }

    @Test("the run with the fewest crashes breaks agreement", arguments: 1...3)
    func crashes(rounds: Int) throws {
        let answer = try Solution("rounds: \(rounds)\nB, E: input 0\nA, C, D, F: input 1\nexplore: crashes")
            .answer("Fewest crashes that break agreement")
        #expect(answer.value == "\(rounds + 1)")
        #expect(try Solution(#require(answer.outcomes.first?.run)).answer("Agreement").value == "no")
    }

    @Test(
        "in one group, counters for each channel deliver like the production core", arguments: 1...5,
        [Topic.fifo, .causal])
    func channels(seed: Int, topic: Topic) throws {
        let exercise = try Exercise(topic, seed: seed)
        let solver = ChannelOrderSolver(
            try TypedRun(RunText(exercise.run)), rule: topic == .fifo ? .fifo : .causal)
        let buffers = [solver.section, exercise.section].map {
            $0.answers.filter { $0.question.contains("uffer") }.map(\.value)
        }
        #expect(buffers[0] == buffers[1])
    }
}
