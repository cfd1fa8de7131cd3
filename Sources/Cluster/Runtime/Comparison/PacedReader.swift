import Coordination

/// A view that calls `pace` before each access, so that a long read can pause or be canceled.
final class PacedReader: OrderedReader {
    private let base: any OrderedReader
    private let pace: () throws -> Void

    init(_ base: any OrderedReader, pace: @escaping () throws -> Void) {
        self.base = base
        self.pace = pace
    }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        try pace()
        return try base.value(of: key, in: table)
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor {
        Cursor(try base.cursor(in: table), pace: pace)
    }

    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        try pace()
        return try base.sharedCursor(in: table)
    }

    private final class Cursor: OrderedCursor {
        private let base: any OrderedCursor
        private let pace: () throws -> Void

        init(_ base: any OrderedCursor, pace: @escaping () throws -> Void) {
            self.base = base
            self.pace = pace
        }

        var key: UnsafeRawBufferPointer { base.key }
        var value: UnsafeRawBufferPointer { base.value }

        func seek(atOrAfter key: UnsafeRawBufferPointer) throws -> Bool { try paced().seek(atOrAfter: key) }
        func seek(before key: UnsafeRawBufferPointer) throws -> Bool { try paced().seek(before: key) }
        func seekToFirst() throws -> Bool { try paced().seekToFirst() }
        func seekToLast() throws -> Bool { try paced().seekToLast() }
        func next() throws -> Bool { try paced().next() }
        func previous() throws -> Bool { try paced().previous() }
        func confine(toPrefix prefix: [UInt8]) { base.confine(toPrefix: prefix) }
        func confine(before end: [UInt8]) { base.confine(before: end) }

        private func paced() throws -> any OrderedCursor {
            try pace()
            return base
        }
    }
}
