import Automata
import Testing

@testable import Coordination

@Suite("Tombstones of Consul's keys") struct TombstoneTests {
    private func rows(of reader: any OrderedReader) throws -> [[UInt8]] {
        var rows: [[UInt8]] = []
        let cursor = try reader.cursor(in: .family)
        var hasRow = try cursor.seekToFirst()
        while hasRow {
            rows += [[UInt8](cursor.key), [UInt8](cursor.value)]
            hasRow = try cursor.next()
        }
        return rows
    }

    @Test(
        "tombstones that wait in memory leave the same state as those written at once",
        arguments: [
            [9_999, 10_300, 700, 3], [3_000, 25_000, 255], [12_000, 40, 21_000], [19_990, 300, 300],
        ])
    func deferred(deletionsPerRevision: [Int]) throws {
        let results = try [true, false].map { isDeferred in
            var (state, random) = (CatalogState(), SeededNumbers(seed: 1))
            let store = MemoryStore()
            var states: [CatalogState] = []
            for (revision, count) in zip(Int64(1)..., deletionsPerRevision) {
                try store.write { transaction in
                    var writer = TombstoneWriter(at: revision, isFirstAtRevision: isDeferred, in: transaction)
                    for number in 0..<count {
                        let key = Catalog.bytes("\(revision)/\(100_000 + number)")
                        try writer.add(key, lockIndex: random.next(), &state)
                    }
                    try writer.finish()
                }
                states.append(state)
            }
            return (states: states, rows: try store.read(rows))
        }
        #expect(results[0].states == results[1].states)
        #expect(results[0].states.last?.goneFloor != 0)
        let haveSameRows = results[0].rows == results[1].rows
        #expect(haveSameRows)
    }

    @Test("deleting a tree has the same effect alone as in a transaction", arguments: [0, 1, 1024, 2500])
    func tree(count: Int) throws {
        let operation = KeyOperation.deleteTree(Catalog.bytes("t/"))
        let commands: [CatalogCommand] = [.key(operation, fence: nil), .transaction([.key(operation)])]
        let results = try commands.map { command in
            let catalog = try Catalog()
            let session = try catalog.session()
            for name in ["s", "t", "t0"] { try catalog.put(name, "kept") }
            for number in 0..<count {
                try catalog.put("t/\(number)", "v", number % 100 == 0 ? .acquired(by: session) : .none)
            }
            try catalog.apply(command)
            #expect(try catalog.names("") == ["s", "t", "t0"])
            return try catalog.read { catalog in
                var changes: [Change] = []
                _ = try LedgerReader(catalog.reader).changes(
                    from: 1, through: .max, byteLimit: .max, matching: { _, _ in true }, into: &changes)
                return (rows: try rows(of: catalog.reader), changes: changes)
            }
        }
        let areEqual = results[0] == results[1]
        #expect(areEqual)
    }
}
