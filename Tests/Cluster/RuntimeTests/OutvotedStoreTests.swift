import Automata
import Coordination
import Foundation
import Paxos
import Testing

@testable import Runtime

@Suite("Replacing an outvoted store") struct OutvotedStoreTests {
    private let outvoted = OutvotedStore(slot: Slot(10), witnesses: [ProcessID(2), ProcessID(3)])

    @Test("only witnesses are asked, as long as one of them is a member")
    func sources() {
        func asked(_ ids: [UInt64]) -> [UInt64] {
            outvoted.sources(among: ids.map { .init(id: ProcessID($0), name: "", peerURLs: []) }).map(
                \.id.rawValue)
        }
        #expect(asked([2, 4, 5]) == [2] && asked([4, 5]) == [4, 5])
    }

    @Test("a checkpoint from before the alarm, or from another outvoted member, is refused")
    func objections() throws {
        let path = NSTemporaryDirectory() + "synod-outvoted-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let store = try openLMDBStore(path, ServerOptions(dataDirectory: path))
        try store.write { transaction in
            var (ledger, consequences) = (try Ledger(from: transaction), Consequences())
            let alarm = LedgerCommand.setAlarm(Alarm(member: 4, kind: .divergent), raised: true)
            _ = try ledger.apply(alarm.command, in: transaction, into: &consequences)
        }
        func isRefused(at slot: UInt64, from sender: UInt64) throws -> Bool {
            let arrival = CheckpointArrival(
                slot: Slot(slot), configuration: [], store: store, moveIntoPlace: {}, end: { _, _ in })
            return try outvoted.objection(to: arrival, from: ProcessID(sender)) != nil
        }
        let refusals = try [(10, 2), (9, 2), (10, 4)].map { try isRefused(at: $0.0, from: $0.1) }
        #expect(refusals == [false, true, true])
    }
}
