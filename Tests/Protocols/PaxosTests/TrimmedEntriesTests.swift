import Automata
import Testing

@testable import Paxos

@Suite("Trimmed entries are freed in steps") struct TrimmedEntriesTests {
    private let ballot = Ballot(round: 1, process: ProcessID(1))

    private func entries(_ slots: ClosedRange<UInt64>) -> [Entry] {
        slots.map { .payload(ProposalID(process: ProcessID(1), number: $0), Payload("\($0)")) }
    }

    @Test("a log equals one that never had them, while writes free them", arguments: [9_000, 10_000, 10_500])
    func writes(floor: UInt64) {
        var log = AcceptedLog()
        log.write(entries(1...10_000), at: Slot(1), ballot: ballot)
        log.raiseFloor(to: Slot(floor))
        #expect(log.unfreedCount > 6_000)
        var fresh = AcceptedLog(floor: Slot(floor))
        if floor < 10_000 { fresh.write(entries(floor + 1...10_000), at: Slot(floor + 1), ballot: ballot) }
        for _ in 0..<120 {
            #expect(log == fresh && log.hashValue == fresh.hashValue && log.count == fresh.count)
            // Over the last entry, if there is one, and beyond it.
            let first = max(log.last, log.floor.next)
            let new = entries(first.rawValue + 7...first.rawValue + 8)
            log.write(new, at: first, ballot: ballot)
            fresh.write(new, at: first, ballot: ballot)
            #expect(log[log.floor.next] == fresh[log.floor.next] && log[log.last] == new[1])
        }
        #expect(log.unfreedCount == 0)
    }

    @Test("a second trim may come before the first is freed, and an idle log frees both")
    func idle() {
        var log = AcceptedLog()
        log.write(entries(1...10_000), at: Slot(1), ballot: ballot)
        log.raiseFloor(to: Slot(5_000))
        log.raiseFloor(to: Slot(9_990))
        #expect(log.unfreedCount > 0)
        for _ in 0..<3 { log.freeTrimmed() }
        #expect(log.unfreedCount == 0)
        #expect(
            log.entries(from: Slot(9_991), through: log.last, bytesLimit: .max) == entries(9_991...10_000))
    }
}
