import Automata
import Paxos
import Testing

@testable import Replica

@Suite("The start number after a WAL repair") struct StartNumberRepairTests {
    @Test(
        "is above any that a lost record can have held",
        arguments: [(0, 4), (1000, 1001)] as [(UInt64, UInt64)])
    func lostStart(clock: UInt64, expected: UInt64) throws {
        var repair = LogRepair(storedUpTo: .zero, Configuration(voters: [ProcessID(1), ProcessID(2)]))
        try repair.absorb(.started(incarnation: 3, isMember: true))
        repair.noteGap(records: 1, bytes: 40, wasFsynced: false)
        guard case .replace(let records) = repair.finish(process: ProcessID(1), incarnationFloor: clock)
        else {
            throw ReplicaRecoveryError("the WAL is not replaced")
        }
        #expect(records.first == .started(incarnation: expected, isMember: true))
    }
}
