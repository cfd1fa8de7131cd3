import Coordination

/// A view of the store that charges every lookup, cursor movement and value to a `RequestBudget`.
final class MeteredView: OrderedReader {
    private let view: any OrderedReader
    private let budget: RequestBudget

    init(_ view: any OrderedReader, charging budget: RequestBudget) {
        self.view = view
        self.budget = budget
    }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        try budget.charge(units: 1)
        let value = try view.value(of: key, in: table)
        try budget.charge(bytes: value?.count ?? 0)
        return value
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor {
        Cursor(try view.cursor(in: table), budget)
    }

    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        Cursor(try view.sharedCursor(in: table), budget)
    }

    private final class Cursor: OrderedCursor {
        private let cursor: any OrderedCursor
        private let budget: RequestBudget

        init(_ cursor: any OrderedCursor, _ budget: RequestBudget) {
            self.cursor = cursor
            self.budget = budget
        }

        private func charged() throws -> any OrderedCursor {
            try budget.charge(units: 1)
            return cursor
        }

        func seek(atOrAfter key: UnsafeRawBufferPointer) throws -> Bool { try charged().seek(atOrAfter: key) }
        func seek(before key: UnsafeRawBufferPointer) throws -> Bool { try charged().seek(before: key) }
        func seekToFirst() throws -> Bool { try charged().seekToFirst() }
        func seekToLast() throws -> Bool { try charged().seekToLast() }
        func next() throws -> Bool { try charged().next() }
        func previous() throws -> Bool { try charged().previous() }
        func confine(toPrefix prefix: [UInt8]) { cursor.confine(toPrefix: prefix) }
        func confine(before end: [UInt8]) { cursor.confine(before: end) }

        var key: UnsafeRawBufferPointer { cursor.key }

        /// Charged on access, because a scan stops on the first row after its range without reading it.
        var value: UnsafeRawBufferPointer {
            let value = cursor.value
            budget.record(bytes: value.count)
            return value
        }
    }
}
