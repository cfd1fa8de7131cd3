import Testing

@testable import RunSolver

@Suite struct ConnectedEventTests {
    private static let events = "P: events ask, done\nQ: events idle, serve\nR: events log\nmessages: "
    private static let arrows = "ask -> serve, serve -> done, serve -> log"

    @Test(
        "an event that receives and sends counts once, in any order of the arrows",
        arguments: [arrows, "serve -> log, ask -> serve, serve -> done"])
    func countsOnce(arrows: String) throws {
        let solution = try Solution(Self.events + arrows + "\ncut X: ask, serve\ncut Y: done, idle")
        #expect(solution.topics == [.cuts, .lamport, .vector])
        #expect(try solution.answer("L(done)").value == "3")
        #expect(try solution.answer("V(log)").value == "[1,2,1]")
        #expect(try solution.answer("In transit across cut X").value.contains("m_serve"))
        #expect(try solution.answer("Cut Y is consistent").value == "no")
    }

    @Test(
        "what cannot be answered about such an event is refused",
        arguments: [
            (arrows + "\nticks: send", "serve is both"),
            (arrows + "\nshow: order", "both receives and sends"),
            ("ask -> serve, serve -> ask", "impossible"), ("ask -> log, idle -> log", "count separately"),
            ("ask -> s\nR: s = send m to P", "already has a verb"),
        ])
    func refusal(text: String, reason: String) {
        let error = #expect(throws: RunError.self) { try Solution(Self.events + text) }
        #expect(error.map { "\($0)".contains(reason) } == true)
    }

    @Test(
        "Lamport timestamps form a whole run only if a send explains each skipped value",
        arguments: [
            ([1, 4], [2, 3], "yes"), ([1, 5], [2, 3], "no"), ([1, 3], [2], "no"), ([0, 1], [1], "no"),
        ])
    func wholeRun(first: [Int], second: [Int], verdict: String) throws {
        let lines = first.map { "lamport p\($0) at P: \($0)" } + second.map { "lamport q\($0) at Q: \($0)" }
        #expect(
            try Solution(lines.joined(separator: "\n")).answer("These can be all events of a run").value
                == verdict)
    }
}
