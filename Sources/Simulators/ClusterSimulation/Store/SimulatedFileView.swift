import Coordination
import LayeredStore

/// What a view of a simulated data file sees: from one use to the next another state of its tables.
final class SimulatedFileView: DataFileView {
    private let open: () throws -> any OrderedView
    fileprivate private(set) var view: (any OrderedView)?
    fileprivate private(set) var period = 0

    private let checksums: SimulatedChecksums

    init(_ checksums: SimulatedChecksums, _ open: @escaping () throws -> any OrderedView) {
        self.checksums = checksums
        self.open = open
    }

    func begin() throws {
        view = try open()
        period += 1
    }

    func end() { view = nil }

    fileprivate func state(of table: StoreTable) throws -> any OrderedView {
        try checksums.verify(table)
        guard let view else { preconditionFailure("a view is read that has not begun") }
        return view
    }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        try state(of: table).value(of: key, in: table)
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor { try state(of: table).cursor(in: table) }
    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        try state(of: table).sharedCursor(in: table)
    }
    func makeCursor(in table: StoreTable) -> any DataFileCursor { SimulatedFileCursor(self, table) }
}

private final class SimulatedFileCursor: DataFileCursor {
    /// The view outlives its cursors.
    private unowned let view: SimulatedFileView
    private let table: StoreTable
    private var cursor: (any OrderedCursor)?
    private var period = 0

    init(_ view: SimulatedFileView, _ table: StoreTable) { (self.view, self.table) = (view, table) }

    func release() { cursor = nil }

    /// To seek with: one of the view's present use.
    private func fresh() throws -> any OrderedCursor {
        if let cursor, period == view.period { return cursor }
        let new = try view.state(of: table).cursor(in: table)
        (cursor, period) = (new, view.period)
        return new
    }

    private var standing: any OrderedCursor {
        guard let cursor, period == view.period else { preconditionFailure("the cursor stands nowhere") }
        return cursor
    }

    func seek(atOrAfter key: UnsafeRawBufferPointer) throws -> Bool { try fresh().seek(atOrAfter: key) }
    func seek(before key: UnsafeRawBufferPointer) throws -> Bool { try fresh().seek(before: key) }
    func seekToFirst() throws -> Bool { try fresh().seekToFirst() }
    func seekToLast() throws -> Bool { try fresh().seekToLast() }
    func next() throws -> Bool { try standing.next() }
    func previous() throws -> Bool { try standing.previous() }
    var key: UnsafeRawBufferPointer { standing.key }
    var value: UnsafeRawBufferPointer { standing.value }
}
