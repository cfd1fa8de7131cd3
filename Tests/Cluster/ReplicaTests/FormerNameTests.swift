import Automata
import Paxos
import Testing

@testable import Replica

/// Whoever calls a deprecated name by this protocol is not warned of it.
private protocol WrittenForFirstRelease { var isTransfer: Bool { get } }
extension ReplicaMessage.Prepare: WrittenForFirstRelease {}

@Suite("Names of 0.1.0") struct FormerNameTests {
    @Test("a prepare still says whether the leader asked for it")
    func isTransfer() {
        func prepare(_ former: Ballot?) -> any WrittenForFirstRelease {
            ReplicaMessage.Prepare(
                ballot: Ballot(round: 2, process: ProcessID(1)), epoch: 1, from: Slot(1), successorOf: former,
                progress: 0)
        }
        #expect(!prepare(nil).isTransfer && prepare(Ballot(round: 1, process: ProcessID(2))).isTransfer)
    }
}
