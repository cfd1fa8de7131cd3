import Coordination
import Testing

@Suite("Planning a range in parts") struct RangeScanTests {
    private final class CountingReader: OrderedReader {
        let view: any OrderedReader
        var historySearches = 0

        init(_ view: any OrderedReader) { self.view = view }

        func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
            try view.value(of: key, in: table)
        }
        func cursor(in table: StoreTable) throws -> any OrderedCursor {
            if table == .history { historySearches += 1 }
            return try view.cursor(in: table)
        }
        func sharedCursor(in table: StoreTable) throws -> any OrderedCursor { try cursor(in: table) }
    }

    @Test("only the first part searches the history for the view's revision")
    func findsRevisionOnce() throws {
        let harness = try SpaceHarness()
        for key in ["a", "b", "c"] { try harness.put(key) }
        try harness.store.read { view in
            let reader = CountingReader(view)
            var scan = RangeScan(RangeQuery(range: keys("a", "")))
            var revisions: [Int64] = []
            while !scan.isComplete {
                revisions.append(try scan.next(bytes: 1, in: KeyValueReader(reader)).revision)
            }
            #expect(revisions == [4, 4, 4])
            #expect(reader.historySearches == 1)
        }
    }
}
