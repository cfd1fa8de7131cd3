import Automata
import Testing

@testable import GroupCommunication

@Suite("What a sender keeps") struct OutboxTests {
    /// The multicasts 1 to 8 in batches of two, of which all members have delivered the first four.
    private func outbox() -> Outbox {
        var outbox = Outbox()
        for _ in 0..<4 {
            outbox.append(PackedPayloads([Payload("a"), Payload("b")]))
            outbox.wasSent()
        }
        outbox.drop(through: 4)
        return outbox
    }

    @Test("after a return it sends again what the group lacks, and nothing that it has")
    func resends() {
        var outbox = outbox()
        #expect(outbox.unsent == nil && outbox.resume(behind: 6) == nil && outbox.unsent?.first == 7)
    }

    @Test("what the group lacks and is not kept is lost, and is said once")
    func losses() {
        var outbox = outbox()
        #expect(outbox.resume(behind: 2) == 3...4 && outbox.unsent?.first == 5)
        #expect(outbox.resume(behind: 2) == nil)
        outbox.drop(through: 6)
        #expect(outbox.resume(behind: 2) == 5...6)
        #expect(outbox.resume(behind: 0) == 1...6)
    }

    @Test("a full table forgets the life that has been quiet for the most views")
    func table() {
        var table = DeliveryTable()
        for life in 1...UInt64(DeliveryTable.limit + 1) {
            table.note(7, of: LifeID(life), in: life == 9 ? 1 : 2)
        }
        #expect([8, 9, 10].map { table.last(of: LifeID($0)) } == [7, 0, 7])
    }
}
