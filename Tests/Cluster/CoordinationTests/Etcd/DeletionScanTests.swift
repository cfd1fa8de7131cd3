import Testing

@testable import Coordination

@Suite("The scan of an encoded command for deletions") struct DeletionScanTests {
    @Test("agrees with the decoded command")
    func agreement() throws {
        var values = BoundaryValues(seed: 1)
        var counts = [true: 0, false: 0]
        for _ in 0..<1000 {
            let command = values.keyValueCommand(at: 10)
            guard case .transaction(let transaction) = command else { continue }
            let expected = (transaction.success + transaction.failure).allSatisfy {
                switch $0 {
                case .put, .range: true
                case .delete, .transaction: false
                }
            }
            #expect(try command.encoded().withUnsafeBytes(KeyValueCommand.isFreeOfDeletions) == expected)
            counts[expected, default: 0] += 1
        }
        #expect(counts.values.allSatisfy { $0 > 50 })
    }
}
