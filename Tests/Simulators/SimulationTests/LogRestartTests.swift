import Automata
import Paxos
import Replica
import Simulation
import Testing

@testable import ClusterSimulation

@Suite("Restarts of simulated logs") struct LogRestartTests {
    private func open(_ files: SimulatedFiles) throws -> (log: SimulatedLog<Never>, records: Int) {
        var records = 0
        let log = try SimulatedLog<Never>(files, segmentBytes: 8 << 10) { _ in records += 1 }
        return (log, records)
    }

    /// Seeds come by this order of faults in one run of some hundreds.
    @Test("a loss of power keeps the records that a start has read from the page cache")
    func readRecordsAreDurable() throws {
        var startsWithUnsynced = 0
        for seed in 1...20 as ClosedRange<UInt64> {
            let files = SimulatedFiles(random: SeededRandom(seed: seed))
            var log = try open(files).log
            for slot in 1...30 as ClosedRange<UInt64> { log.append(.chosen(upTo: Slot(slot))) }
            _ = log.begin()
            // The process is killed after some of its writes, and before its sync.
            files.stop(afterOperations: Int(seed % 3))
            let isSynced = log.carryOut().durable != nil
            files.endProcess()
            let read = try open(files).records
            if read > 0, !isSynced { startsWithUnsynced += 1 }
            _ = files.losePower()
            #expect(try open(files).records == read)
        }
        #expect(startsWithUnsynced > 0)
    }
}
