import Testing

@testable import RunSolver

@Suite struct TimedPaxosTests {
    /// P's promises arrive at 5, and its accept at 7.
    private func race(rivalAt time: Int) -> String {
        """
        acceptors: A B C
        latency: 2, promise 3
        P: wants red; prepare 1 at 0; accept 1
        Q: wants blue; prepare 2 to A, B at 3; accept 2
        A, B: receive prepare 2 at \(time)
        """
    }

    @Test(
        "an accept leaves with its quorum and races the typed arrivals",
        arguments: [(6, "blue"), (7, "red"), (8, "red")])
    func latency(time: Int, value: String) throws {
        let solution = try Solution(race(rivalAt: time))
        #expect(try solution.answer("Earliest time to send accept 1").value == "5")
        #expect(try solution.answer("Earliest time to send accept 2").value == "\(time + 3)")
        #expect(try solution.answer("Chosen").value == value)
    }

    @Test("an accept cannot have a time before its promises arrive")
    func earlyAccept() throws {
        let run = "acceptors: A\nlatency: prepare 0.1, promise 0.2\nP: prepare 1; accept 1 x at "
        #expect(try Solution(run + "0.3").answer("Chosen").value == "x")
        #expect(throws: RunError.self) { try Solution(run + "0.2") }
    }

    @Test(
        "an accept that the run leaves out can overtake a typed prepare",
        arguments: [("", "red"), ("latency: 1", "red"), ("latency: 2", "none")])
    func omittedAccept(setting: String, value: String) throws {
        let run = "acceptors: A B C\nexplore: values\nP: wants red; prepare 1 at 0\nQ: prepare 2 at 3\n"
        #expect(
            try Solution(run + setting).answer("Chosen if accept 1 is sent as early as possible").value
                == value)
    }

    @Test("a malformed latency is rejected", arguments: ["promise", "-1", "1, 2", "nan", "marker 2"])
    func malformed(latency: String) {
        let error = #expect(throws: RunError.self) {
            try Solution("acceptors: A\nlatency: \(latency)\nP: prepare 1")
        }
        #expect(error?.line == 2)
    }

    @Test("each continuation of a run with latencies chooses its value")
    func continuations() throws {
        let run = race(rivalAt: 6).replacing("; accept 2", with: "") + "\nexplore: values"
        let outcomes = try Solution(run).answer("Values that the started ballots can choose").outcomes
        #expect(try outcomes.map { try Solution($0.run ?? "").answer("Chosen").value } == ["blue", "red"])
    }

    @Test(
        "only the arrivals at the acceptor that both ballots share change the value",
        arguments: ["", "latency: 1"])
    func arrivals(setting: String) throws {
        let run = """
            acceptors: A B C
            explore: arrivals
            \(setting)
            P: prepare 1 at 0; accept 1 red to A, B at 2
            Q: wants blue; prepare 2 to B, C at 3; accept 2 at 9
            A, B: receive accept 1 at 4
            B, C: receive prepare 2 at 6
            """
        let question = "Moves of one arrival that change what is chosen"
        let outcomes = try Solution(run).answer(question).outcomes
        #expect(
            outcomes.map(\.title) == [
                "blue is chosen if \"B: receive accept 1\" happens later",
                "blue is chosen if \"B: receive prepare 2\" happens earlier",
            ])
        #expect(try outcomes.allSatisfy { try Solution($0.run ?? "").answer("Chosen").value == "blue" })
        #expect(try Solution(run + "\nlimit: 1").answer(question).value == "at least 0 (incomplete)")
    }
}
