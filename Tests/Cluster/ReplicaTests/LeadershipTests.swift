import Automata
import Paxos
import Testing

@testable import Replica

@Suite("A leader across a change of configuration") struct LeadershipTests {
    @Test("it is neither ready nor open until it has chosen something among the new members")
    func readiness() {
        var leadership = Leadership(
            Ballot(round: 1, process: ProcessID(1)), chosenUpTo: .zero,
            Replica.Settings(process: ProcessID(1)))
        leadership.open(from: Slot(1))
        leadership.close(behind: Slot(2))
        #expect(leadership.isReady(at: Slot(2)))
        leadership.enterConfiguration()
        #expect(!leadership.isReady(at: Slot(2)) && !leadership.isOpen)
        leadership.open(from: Slot(3))
        #expect(leadership.isOpen && !leadership.isReady(at: Slot(2)) && leadership.isReady(at: Slot(3)))
    }
}
