/// The rows of the catalog that a check has read, as preconditions for the command that relies on it.
/// One thread uses it at a time.
package final class ReadSet {
    /// In the order of their keys. A row that has changed between two reads is here twice.
    package private(set) var rows: [Precondition.Row] = []
    /// Whether the check has walked over a table. No precondition covers that.
    package fileprivate(set) var hasScanned: Bool = false

    package init() {}

    package var preconditions: [Precondition] { rows.map(Precondition.row) }

    package func add(_ more: [Precondition.Row]) {
        for row: Precondition.Row in more {
            var (low, high): (Int, Int) = (0, rows.count)
            while low < high {
                let middle: Int = (low + high) / 2
                if compareBytes(rows[middle].key, row.key) < 0 { low = middle + 1 } else { high = middle }
            }
            if low == rows.count || rows[low] != row { rows.insert(row, at: low) }
        }
    }
}

/// Forwards to a view, and notes what is read in a `ReadSet`.
final class RecordingView: OrderedReader {
    private let view: any OrderedReader
    private let reads: ReadSet

    init(_ view: any OrderedReader, to reads: ReadSet) { (self.view, self.reads) = (view, reads) }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        let value: UnsafeRawBufferPointer? = try view.value(of: key, in: table)
        // The two tables hold indexes, which change with unrelated writes and on which no permission depends.
        guard table == .family, !CatalogTable.places.has(key), !CatalogTable.state.has(key) else {
            return value
        }
        // A document can be large. It begins with two numbers of up to 10 bytes, and the second changes with every write.
        let count: UInt8 = CatalogTable.documents.has(key) ? 20 : 0
        let digest: UInt64 = Precondition.Row.digest(of: value, significantBytes: count)
        reads.add([Precondition.Row(key: [UInt8](key), significantBytes: count, digest: digest)])
        return value
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor {
        reads.hasScanned = true
        return try view.cursor(in: table)
    }

    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        reads.hasScanned = true
        return try view.sharedCursor(in: table)
    }
}
