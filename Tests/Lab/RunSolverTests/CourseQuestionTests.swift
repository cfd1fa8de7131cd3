import Testing

@testable import RunSolver

@Suite struct CourseQuestionTests {
    static let notations: [(String, String)] = [
        (
            "acceptors: A B C\nproposers: P\nP: prepare #2 to A, B # late",
            "acceptors: A B C\nP: prepare 2 to A, B"
        ),
        (
            "acceptors: A B C\nP: prepare (2,P); accept(<2,P>, x)",
            "acceptors: A B C\nP: prepare 2.P; accept 2.P x"
        ),
        (
            "acceptors: A B C\nP -> A, B: prepare n=2\nA: promise 2\nB -> P: promise(2, null)\nP: accept n=2, v=x to A\nA accepts 2",
            "acceptors: A B C\nP: prepare 2 to B; prepare 2 to A; accept 2 x to A"
        ),
        (
            "acceptors: A B\nP -> B, A prepare(4)\nB -> P response(nil, nil)\nA -> P response(2, x)",
            "acceptors: A B\nA: accepted 2 x\nP: prepare 4"
        ),
        ("Process 1 sends a message m to Process 2\nProcess 2: receive m", "P1 -> P2: m"),
        (
            "P: events a, b\nQ: events c\nmessages: b -> c\nshow: vector",
            "P: local a; b = send m to Q\nQ: c = receive m\nshow: vector"
        ),
        ("P: multicast a, b\nQ: receive a, b\ndelay: a to Q", "P: multicast a; multicast b\nQ: receive b, a"),
        ("P: multicast a, b\nQ: receive a, b\ndrop: a", "P: multicast a, b\nQ: receive b"),
        (
            "P: multicast a; multicast request\nQ: receive a, request",
            "P: multicast a; multicast request\nQ: receive a; receive request"
        ),
    ]

    @Test("a course's notation gives the answers of the plain form", arguments: notations)
    func notation(course: String, plain: String) throws {
        func answers(_ text: String) throws -> [String] {
            try Solution(text).sections.flatMap(\.answers).map { "\($0.question) \($0.value)" }.sorted()
        }
        #expect(try answers(course) == answers(plain))
    }

    static let questions: [(String, String, String)] = [
        (
            "acceptors: A B C\nP: prepare 3 to A, C; accept 3 red to A, C\nQ: wants blue; prepare 8 to A, C\nA: receive accept 3\nQ: accept 8 to A, C",
            "Chosen", "red"
        ),
        (
            "acceptors: A B C\nP: prepare 3 to A, C; accept 3 red to A, C\nQ: wants blue; prepare 8 to A, C\nA: receive accept 3\nQ: accept 8 to A, C\ndrop: accept 3 to C",
            "Chosen", "blue"
        ),
        (
            "acceptors: A B C\nP: prepare 3 to A, C; accept 3 red to A, C\nQ: wants blue; prepare 8 to A, C\nA: receive accept 3\nQ: accept 8 to A, C\ndelay: accept 3 to C",
            "Chosen", "blue"
        ),
        (
            "acceptors: A B C\nP: prepare 3 to A, C; accept 3 red to A, C\nQ: wants blue; prepare 8 to A, C\nA: receive accept 3\nQ: accept 8 to A, C\ndrop: promise 3 from A",
            "Value of ballot 3", "none"
        ),
        ("X: p4 a4u p6\nY: p4 p5 a5w\nZ: p5 p6 a6?", "Value of ballot 6", "u"),
        ("acceptors: A B C\nP: prepare 5 to A, B\nA: promise 5 (3, x)", "Value of ballot 5", "x"),
        ("acceptors: A B C\nA: promised 5\nP: accept 4 x to A", "A replies to accept 4", "nack"),
        (
            "acceptors: A B C\nA: accepted 1 x\nB: accepted 2 y\nC: accepted 3 z",
            "The initial state is reachable", "no"
        ),
        (
            "acceptors: A B C\nA: accepted 1 x\nP: wants y; prepare 2",
            "Values that a quorum allows in ballot 2", "y, x"
        ),
        (
            "acceptors: A B C\nshow: flp\nP: wants 0; prepare 1; accept 1 to A; accept 1 to B\nQ: wants 1",
            "First step to a univalent configuration", "3"
        ),
        ("P: clock (5,2); multicast m\nQ: clock (4,2); receive m", "Buffered at Q", "m"),
        ("P: clock (5,2); send m to Q\nQ: clock (4,3); receive m", "V(Q.1)", "[6,4]"),
        ("ticks: send\nP: increment 2; send m to Q\nQ: receive m", "V(Q.1)", "[2,0]"),
        ("P: multicast a at 1, b at 2\nQ: receive a at 7, b at 4", "Delivery times at Q", "a at 7, b at 7"),
        ("P: snapshot at 5\nQ: local a at 4, b at 6", "State of Q", "after a or after b"),
        ("P: state x=1, y=2; snapshot; state x=2\nQ: local", "State of P", "x=1, y=2"),
        ("P: clock 3; receive m with 7", "P after receive m", "8"),
        ("Q: clock (1,0); receive m from P with (3,0)", "m at Q", "buffered"),
        ("P: events a, b, c\nQ: events d, e\nmessages: b -> d\ncompare: e", "Latest events before e", "b, d"),
        (
            "P: events a, b, c\nQ: events d, e\nmessages: b -> d\ncompare: a", "Earliest events after a",
            "b, d"
        ),
        (
            "acceptors: A B C D E\nA, B, C: accepted 4 x\nD: promised 6\nE: promised 2\nexplore: values",
            "Acceptors that would still accept a ballot below 4", "E"
        ),
        (
            "X: multicast m to A, B\nY: multicast n to A, B\nA: receive m, n\nB: receive m, n",
            "Agreed priority of m", "1.B"
        ),
        (
            "A: multicast m to B; receive n\nB: priority 5; receive m\nC: multicast n to A, C",
            "Delivery order at A", "n, m"
        ),
        ("vector a: (1,2)\nvector b: (2,1)", "a and b", "concurrent"),
        ("P: local a, b\nQ: local c, d\nexplore: linearizations", "Linearizations", "6"),
        (
            "P: local a, b\nQ: local c, d\nexplore: linearizations\nlimit: 3", "Linearizations",
            "at least 0 (incomplete)"
        ),
        ("without: accept-check\nlimit: 9", "Counterexample", "unknown (incomplete)"),
        ("without: dependency-check\nprocesses: P Q", "Counterexample", "none in the searched runs"),
        ("without: majority\nquorum: 2\nacceptors: A B", "Counterexample", "none"),
        (
            "P: request; enter\nQ: request\nforever:\nP: exit; request; enter",
            "The run violates “Every request is granted”", "yes"
        ),
        ("P: request; enter\nQ: request\n", "The run violates “Every request is granted”", "no"),
        (
            "P: request; enter\nQ: request\nQ: enter",
            "The run violates “At most one process holds the lock”", "yes"
        ),
    ]

    @Test("a question has the answer that follows from the definitions", arguments: questions)
    func question(text: String, question: String, value: String) throws {
        #expect(try Solution(text).answer(question).value == value)
    }

    @Test("what happens to a copy that no line receives is printed with the answer")
    func assumptions() throws {
        #expect(
            try Solution(Self.questions[0].0).sections[0].assumptions.contains(
                "accept 3 from P to C, so it arrives at once"))
        #expect(try Solution("A: send m to B").sections[0].assumptions.contains("does not arrive: m at B"))
    }

    @Test("each rule has a counterexample that fails only without the rule", arguments: ProtocolRule.allCases)
    func counterexample(rule: ProtocolRule) throws {
        let run = try #require(
            Solution("without: \(rule.rawValue)").answer("Counterexample").outcomes.first?.run)
        func fails(_ solution: Solution) -> Bool {
            let answers = solution.sections[0].answers
            return switch rule.topic {
            case .paxos: answers.contains { $0.question == "Chosen" && $0.value.contains(",") }
            case .snapshot: answers.contains { $0.value == "no" }
            default: answers.contains { $0.question.hasPrefix("Delivery order") && $0.value == "m2" }
            }
        }
        #expect(fails(try Solution(run)))
        #expect((try? Solution(run.replacing("without:", with: "#"))).map(fails) != true)
        // Two choices need two quorums of promises and two of votes.
        if rule == .acceptCheck {
            #expect(try Solution(run).sections[0].answers.count { $0.question.contains("replies") } == 8)
        }
    }
}
