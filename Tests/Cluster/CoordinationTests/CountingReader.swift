import Coordination

final class StepCount { var steps = 0 }

/// Counts look-ups and steps of cursors.
class CountingReader: OrderedReader {
    private let reader: any OrderedReader
    fileprivate let costs: StepCount

    init(_ reader: any OrderedReader, _ costs: StepCount) {
        self.reader = reader
        self.costs = costs
    }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        costs.steps += 1
        return try reader.value(of: key, in: table)
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor {
        CountingCursor(try reader.cursor(in: table), costs)
    }

    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        CountingCursor(try reader.sharedCursor(in: table), costs)
    }
}

final class CountingTransaction: CountingReader, OrderedTransaction {
    private let transaction: any OrderedTransaction

    init(_ transaction: any OrderedTransaction, _ costs: StepCount) {
        self.transaction = transaction
        super.init(transaction, costs)
    }

    func put(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable) throws {
        costs.steps += 1
        try transaction.put(value, for: key, in: table)
    }

    func append(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable) throws
    {
        costs.steps += 1
        try transaction.append(value, for: key, in: table)
    }

    func remove(_ key: UnsafeRawBufferPointer, in table: StoreTable) throws -> Bool {
        costs.steps += 1
        return try transaction.remove(key, in: table)
    }
}

private final class CountingCursor: OrderedCursor {
    private let cursor: any OrderedCursor
    private let costs: StepCount

    init(_ cursor: any OrderedCursor, _ costs: StepCount) {
        self.cursor = cursor
        self.costs = costs
    }

    private func step(_ body: () throws -> Bool) rethrows -> Bool {
        costs.steps += 1
        return try body()
    }

    func seek(atOrAfter key: UnsafeRawBufferPointer) throws -> Bool {
        try step { try cursor.seek(atOrAfter: key) }
    }
    func seek(before key: UnsafeRawBufferPointer) throws -> Bool { try step { try cursor.seek(before: key) } }
    func seekToFirst() throws -> Bool { try step { try cursor.seekToFirst() } }
    func seekToLast() throws -> Bool { try step { try cursor.seekToLast() } }
    func next() throws -> Bool { try step { try cursor.next() } }
    func previous() throws -> Bool { try step { try cursor.previous() } }
    var key: UnsafeRawBufferPointer { cursor.key }
    var value: UnsafeRawBufferPointer { cursor.value }
}
