import Testing

@testable import RunSolver

@Suite struct GivenStateTests {
    @Test(
        "the run for a reachable state ends with the given votes and promises",
        arguments: [
            "A: accepted 4 red\nC: accepted 5 blue",
            "A: accepted 2 red\nB: accepted 4 blue\nC: accepted 6 red",
            "A: accepted 3 red, promised 9\nB: promised 1",
            "D: accepted 2 red\nA, B: accepted 4 red\nC: accepted 5 blue\nE:",
            "D: accepted n1 red\nA, B: accepted n2 red\nC: accepted n3 blue\nE:",
        ])
    func history(state: String) throws {
        let text = "acceptors: A B C\(state.contains("E:") ? " D E" : "")\n\(state)"
        let run = try #require(Solution(text).answer(StateHistory.question).outcomes.first?.run)
        func states(_ text: String) throws -> [Substring] {
            try Solution(text).sections[0].answers.filter { $0.question.hasPrefix("Final state") }.map {
                state.contains($0.value.prefix { $0 != "," }) ? $0.value[...] : $0.value.drop { $0 != "," }
            }
        }
        #expect(!run.contains("accepted"))
        #expect(try states(run) == states(text))
    }

    static let questions: [(String, String, String)] = [
        ("acceptors: A B C", StateHistory.question, "yes"),
        ("acceptors: A B C\nA: accepted 4 red\nB, C: promised 3", StateHistory.question, "no"),
        (
            "acceptors: A B C D E\nD: accepted 3 red\nA, B: accepted 4 red\nC: accepted 5 blue",
            StateHistory.question, "no"
        ),
        ("acceptors: A B C\nA: accepted 4 red\nlimit: 1", StateHistory.question, "unknown (incomplete)"),
        ("acceptors: A B C\nquorum: 1, 3\nwithout: majority\nlimit: 2", "Counterexample", "none"),
        (
            "acceptors: A B C\nquorum: 1, 2\nwithout: majority\nlimit: 2", "Counterexample",
            "unknown (incomplete)"
        ),
        ("lamport a: 9\nlamport b: 2", "a and b", "b → a or concurrent"),
        ("lamport a: 2\nlamport b: 2", "a and b", "concurrent"),
        ("Lamport: local a", "L(a)", "1"),
        ("processes: P Q\nvector a at P: (2,1)\nvector b at Q: (1,2)", "a and b", "concurrent"),
        ("P: multicast m\nQ: clock 8; receive m", "Agreed priority of m", "9.Q"),
        ("P: multicast m\nQ: clock 8; priority 2; receive m", "Agreed priority of m", "3.Q"),
        ("P: events a, b c, d\nQ: events e f\nmessages: c -> f", "V(f)", "[3,2]"),
    ]

    @Test(
        "given states and timestamps have the answers that follow from the definitions", arguments: questions)
    func question(text: String, question: String, value: String) throws {
        #expect(try Solution(text).answer(question).value == value)
    }

    @Test(
        "a refusal names its cause",
        arguments: [
            ("processes: P Q\nvector a at Q: (2,1)\nvector b at P: (1,2)", "impossible"),
            ("vector a at Q: (2,1)", "processes:"),
            ("lamport a: 1 2", "one whole number"),
            ("lamport a: 1", "second timestamp"),
            ("lamport: 1, 2", "name one event"),
            ("lamport a: 1\nP: local", "not both"),
            ("P: multicast m to Q\nR: local\nshow: sequencer", "multicasts to all processes"),
        ])
    func refusal(text: String, cause: String) throws {
        let error = try #require(throws: RunError.self) { try Solution(text) }
        #expect(error.reason.contains(cause))
    }
}
