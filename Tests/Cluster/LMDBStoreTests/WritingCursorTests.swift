import Coordination
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite("The cursor that a transaction of the file writes with") struct WritingCursorTests {
    private static let tables: [StoreTable] = [.history, .index]

    /// One key in thirteen is long, and is written by another way.
    private func key(_ number: Int) -> [UInt8] {
        bytes("key\(100_000 + number)") + [UInt8](repeating: 7, count: number % 13 == 0 ? 700 : 0)
    }

    @Test(
        "runs of rows agree with a sorted array while pages split, merge and vanish", arguments: UInt64(1)...4
    )
    func runs(seed: UInt64) throws {
        let directory = TestDirectory()
        let store = try LMDBStore.open(directory.store)
        var random = SeededNumbers(seed: seed)
        var models = Self.tables.map { _ in SortedModel() }
        for _ in 0..<10 {
            try store.file.write { transaction in
                for _ in 0..<12 {
                    let place = Int.random(in: 0..<4, using: &random) / 3
                    try writeRun(in: transaction, Self.tables[place], &models[place], &random)
                }
            }
            try store.read { reader throws in
                for (table, model) in zip(Self.tables, models) {
                    #expect(same(try contents(reader, table), model.entries))
                }
            }
        }
    }

    /// Puts, appends or removes ascending keys; now and then all that there can be.
    private func writeRun(
        in transaction: any OrderedTransaction, _ table: StoreTable, _ model: inout SortedModel,
        _ random: inout SeededNumbers
    ) throws {
        let isWhole = Int.random(in: 0..<5, using: &random) == 0
        let first = isWhole ? 0 : Int.random(in: 0..<400, using: &random)
        let step = isWhole ? 1 : Int.random(in: 1...7, using: &random)
        let length = [0, 30, 300, 5_000].randomElement(using: &random)!
        let way = Int.random(in: 0..<3, using: &random)
        for number in stride(from: first, to: isWhole ? 500 : first + 100, by: step) {
            let key = key(number)
            guard way > 0 else {
                let wasThere = try transaction.remove(key, in: table)
                #expect(wasThere == model.remove(key))
                continue
            }
            let value = [UInt8](repeating: .random(in: 0...255, using: &random), count: length)
            if way == 1 {
                try transaction.put(value, for: key, in: table)
            } else {
                try transaction.append(value, for: key, in: table)
            }
            model.put(value, for: key)
        }
    }
}
