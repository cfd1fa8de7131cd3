import CLMDB
import Coordination
import LayeredStore

/// The tables as one transaction of the library sees them. It is used again and again: each use is a
/// *period*, and what a cursor knew in the one before does not hold in the next.
class TableView: OrderedReader {
    /// The environment outlives its views: whoever uses one holds the environment.
    unowned(unsafe) let environment: Environment
    var transaction: OpaquePointer?
    /// Nil in a write transaction.
    final let pages: PageReader?
    final private(set) var period: UInt64 = 0
    private var shared: [TableCursor?]
    private var cursors: [[TableCursor]]

    init(_ environment: Environment, isWriting: Bool) {
        self.environment = environment
        pages = isWriting ? nil : PageReader(environment.integrity)
        shared = Array(repeating: nil, count: StoreTable.allCases.count)
        cursors = Array(repeating: [], count: StoreTable.allCases.count)
    }

    final func startPeriod() { period += 1 }

    /// Lets go of the cursors, which must be closed before the environment is.
    final func dropCursors() {
        for table in shared.indices {
            shared[table] = nil
            cursors[table] = []
        }
    }

    @inline(__always)
    final func database(of table: StoreTable) -> MDB_dbi { environment.tables[Int(table.rawValue)] }

    final func longKeys(in table: StoreTable) -> LongKeys {
        LongKeys(transaction: transaction!, table: database(of: table), long: environment.long)
    }

    final func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        guard LongKeys.isLong(key) else { return key.isEmpty ? nil : try entry(key, in: table) }
        return try LongKeys.value(of: key) { raw, isInTable in try entry(raw, in: isInTable ? table : nil) }
    }

    /// The value that is stored under exactly this key. A nil `table` is the table of long keys.
    @inline(__always)
    private func entry(_ key: UnsafeRawBufferPointer, in table: StoreTable?) throws -> UnsafeRawBufferPointer?
    {
        if let pages {
            return try pages.value(of: key, in: table.map { Int($0.rawValue) } ?? Environment.longTree)
        }
        var raw = MDB_val(key)
        var value = MDB_val()
        let database: MDB_dbi = table.map(database(of:)) ?? environment.long
        return try found(mdb_get(transaction, database, &raw, &value), "reading") ? value.bytes : nil
    }

    final func cursor(in table: StoreTable) throws -> any OrderedCursor {
        let table = Int(table.rawValue)
        for index in cursors[table].indices where isKnownUniquelyReferenced(&cursors[table][index]) {
            cursors[table][index].release()
            return cursors[table][index]
        }
        let cursor = TableCursor(self, StoreTable.allCases[table])
        cursors[table].append(cursor)
        return cursor
    }

    /// A cursor that its owner keeps from one period to the next.
    final func makeCursor(in table: StoreTable) -> any DataFileCursor { TableCursor(self, table) }

    final func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        if let cursor = shared[Int(table.rawValue)] { return cursor }
        let cursor = TableCursor(self, table)
        shared[Int(table.rawValue)] = cursor
        return cursor
    }

    /// No cursor of the table stands anywhere after a write.
    @inline(__always)
    final func releaseCursors(of table: StoreTable) {
        let table = Int(table.rawValue)
        shared[table]?.release()
        for cursor in cursors[table] { cursor.release() }
    }
}

/// A view of committed state, taken from the environment's pool and given back; used by one thread at a time.
final class ReadView: TableView, DataFileView, @unchecked Sendable {
    private var hasTransaction = false

    init(_ environment: Environment) { super.init(environment, isWriting: false) }

    deinit {
        dropCursors()
        if hasTransaction { mdb_txn_abort(transaction) }
    }

    /// The number of the last transaction that the view sees.
    var number: UInt64 { UInt64(mdb_txn_id(transaction)) }

    func begin() throws {
        do {
            try beginTransaction()
        } catch let error as StoreError where error.code == .damaged {
            throw environment.integrity.record(error)
        }
        do { try pages?.begin() } catch {
            end()
            throw error
        }
        startPeriod()
    }

    private func beginTransaction() throws {
        if hasTransaction {
            try check(mdb_txn_renew(transaction), "renewing a view")
        } else {
            try check(
                mdb_txn_begin(environment.handle, nil, UInt32(MDB_RDONLY), &transaction), "opening a view")
            hasTransaction = true
        }
    }

    func end() { mdb_txn_reset(transaction) }
}

/// A committed state whose pages LMDB does not use again, as a reader holds them.
final class HeldView: HeldState, @unchecked Sendable {
    private let environment: Environment
    private let view: ReadView
    /// What leads to it in the file, and how much of that it needs.
    let snapshot: TreeSnapshot
    let dataBytes: UInt64

    init(_ environment: Environment, _ view: ReadView, _ snapshot: TreeSnapshot, dataBytes: UInt64) {
        self.environment = environment
        self.view = view
        self.snapshot = snapshot
        self.dataBytes = dataBytes
    }

    deinit { environment.giveBack(view) }

    var number: UInt64 { snapshot.meta.transaction }

    /// Who reads it is done; it is held on.
    func close() {}

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        try view.value(of: key, in: table)
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor { try view.cursor(in: table) }
    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor { try view.sharedCursor(in: table) }
}
