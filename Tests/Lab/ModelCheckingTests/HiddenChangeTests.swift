import Automata
import ModelChecking
import Testing

/// Gives a vote once, and keeps nothing.
private struct Voter: CheckedProcess {
    typealias Message = Int
    enum Request: Hashable, Sendable { case vote }
    typealias Input = CheckedInput<Int, Request, Never>
    typealias Output = CheckedOutput<Int, Never, NothingDurable>

    struct Memory: Hashable, Sendable {
        var votedFor: Int?
        var heard: Set<Int> = []
    }

    var memory = Memory()

    var requests: [Request] { memory.votedFor == nil ? [.vote] : [] }

    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        if case .requested = input { memory = Memory(votedFor: 2, heard: [3, 1, 2]) }
    }
}

@Suite("What a trace says of a step that its words do not show") struct HiddenChangeTests {
    private func system(_ property: SystemProperty<Voter>) -> ProcessSystem<Voter> {
        var options = SystemOptions()
        options.crashes = 1
        var words = SystemWords<Voter>()
        words.process = { _ in "a voter" }
        return ProcessSystem([(ProcessID(1), Voter())], options, properties: [property], words: words)
    }

    @Test("a crash that makes a process forget says what it has forgotten")
    func forgets() throws {
        let system = system(.always("it has not voted") { $0.process(at: 0).memory.votedFor == nil })
        let trace = try #require(Checker(system).run().counterexample).trace
        let voted = try #require(trace.states.last)
        // The same crash as one at the start, but after the vote.
        let early = self.system(.always("no crash") { $0.crashes == 0 })
        let crash = try #require(Checker(early).run().counterexample?.trace.actions.last)
        let restarted = try #require(system.successor(of: voted, by: crash))
        #expect(
            system.describeHiddenChange(from: voted, to: restarted)
                == "p1: votedFor was 2 and is nil; heard was [1, 2, 3] and is []")
        #expect(
            trace.lines(system).last?.hasSuffix(
                "p1: votedFor was nil and is 2; heard was [] and is [1, 2, 3]") == true)
    }

    @Test("a crash of a process that has nothing to forget changes nothing")
    func nothingToForget() throws {
        let system = system(.always("no crash") { $0.crashes == 0 })
        let lines = try #require(Checker(system).run().counterexample).trace.lines(system)
        #expect(lines.last == "2. p1 crashes and restarts\n      nothing changes")
    }
}
