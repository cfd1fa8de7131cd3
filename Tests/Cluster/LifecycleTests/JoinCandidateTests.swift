import Automata
import Lifecycle
import Member
import Testing

@Suite("A request to join") struct JoinCandidateTests {
    private func verdict(_ name: String, _ urls: String..., running: [ProcessID] = [])
        -> JoinCandidate.Verdict
    {
        let members: [Roster.Entry] = [
            .init(id: ProcessID(1), name: "a", peerURLs: ["a1", "a2"]),
            .init(id: ProcessID(2), name: "", peerURLs: ["b1"], isLearner: true),
        ]
        return JoinCandidate(name: name, peerURLs: urls).verdict(members: members, running: running)
    }

    @Test("a new server is added, and a known one takes its own ID")
    func accepted() {
        #expect(verdict("c", "c1") == .add)
        #expect(verdict("a", "a2", "a1") == .resume(ProcessID(1)))
        #expect(verdict("b", "b1") == .resume(ProcessID(2)))
    }

    @Test("another member's name or address is refused")
    func duplicates() {
        for found in [verdict("a", "c1"), verdict("c", "a1", "a2"), verdict("a", "a1"), verdict("a", "b1")] {
            if case .refuse = found { continue }
            Issue.record("\(found)")
        }
    }

    @Test("the ID of a running member is not given out")
    func running() {
        #expect(
            verdict("a", "a1", "a2", running: [ProcessID(1)])
                == .postpone("the member \"a\" at a1,a2 is still running in another process"))
    }
}
