import Coordination
import Testing

@testable import EtcdDialect

@Suite("The cost of a transaction") struct TransactionCostTests {
    private func nested(_ ranges: [KeyRange]) -> KeyValueTransaction {
        var outer = KeyValueTransaction()
        outer.success = ranges.map { range in
            var inner = KeyValueTransaction()
            inner.compares = [Compare(range: range, relation: .greater, operand: .version(0))]
            return .transaction(inner)
        }
        return outer
    }

    @Test("adjacent, empty and open ranges overlap as their keys do")
    func overlap() {
        let ranges = [([1], [2]), ([2], [3]), ([3], [1]), ([0], [])].map { KeyRange(key: $0, end: $1) }
        #expect(TransactionCost.overlap(of: ranges) == 2)
    }

    @Test("repeated scans are refused in a large store, and disjoint ones are not")
    func limit() throws {
        let same = Array(repeating: KeyRange(key: [1], end: [2]), count: 100)
        try TransactionCost.check(nested(same), storeBytes: 1 << 20)
        try TransactionCost.check(nested(Array(same.prefix(8))), storeBytes: 1 << 40)
        try TransactionCost.check(
            nested((0..<100).map { KeyRange(key: [$0], end: [$0 + 1]) }), storeBytes: 1 << 40)
        #expect(throws: EtcdFault.self) { try TransactionCost.check(nested(same), storeBytes: 8 << 20) }
    }
}
