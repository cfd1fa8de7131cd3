import CLMDB
import Coordination
import Glibc
import LayeredStore

/// A transaction of the data file that writes. There is one at a time.
final class WriteTransaction: TableView, DataFileTransaction {
    private(set) var changedBytes = 0
    private var lastPage = 0
    /// Stands at the row that was written last. Rows come in order, so the next is often found on the same page.
    private var writer: (table: StoreTable, cursor: OpaquePointer?)?

    /// Verifies the pages that LMDB is about to search, because damaged ones could crash it.
    private var committed: ReadView?
    private var verifier: (table: StoreTable, cursor: TreeCursor, hasVerifiedEnd: Bool)?

    /// The list of free pages can be long. The pages of it that a commit uses are verified afterwards in any case.
    private static let listPagesToVerify: Int = 16

    init(_ environment: Environment) { super.init(environment, isWriting: true) }

    func begin() throws {
        let view: ReadView = try environment.takeView()
        committed = view
        do {
            for root in view.pages?.snapshot.meta.roots ?? [] {
                var limit: Int = Self.listPagesToVerify
                try view.pages?.verifyTree(below: Int(root), limit: &limit)
            }
            try check(mdb_txn_begin(environment.handle, nil, 0, &transaction), "beginning a transaction")
        } catch {
            endVerifying()
            throw error
        }
        startPeriod()
        // The library frees the cursors of a transaction that writes.
        writer = nil
    }

    /// A nil `key` stands for the end of the table.
    private func verifyPath(to key: UnsafeRawBufferPointer?, in table: StoreTable) throws {
        if verifier?.table != table, let pages = committed?.pages {
            verifier = (table, TreeCursor(pages, tree: Int(table.rawValue)), false)
        }
        if key == nil {
            guard verifier?.hasVerifiedEnd == false else { return }
            verifier?.hasVerifiedEnd = true
        }
        try verifier?.cursor.verifyPath(to: key)
    }

    private func endVerifying() {
        verifier = nil
        if let committed { environment.giveBack(committed) }
        committed = nil
    }

    func commit() throws {
        endVerifying()
        defer { transaction = nil }
        let code = mdb_txn_commit(transaction)
        try check(code == EIO && isDiskFull ? ENOSPC : code, "committing")
    }

    /// LMDB takes it for a failure of the disk when the system has written a part of what it was given.
    private var isDiskFull: Bool {
        var room = statvfs()
        return fstatvfs(environment.descriptor, &room) == 0 && room.f_bavail * room.f_frsize < 1 << 20
    }

    func abort() {
        endVerifying()
        mdb_txn_abort(transaction)
        transaction = nil
    }

    func put(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable) throws {
        try write(value, for: key, in: table, flags: 0)
    }

    func append(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable) throws
    {
        try write(value, for: key, in: table, flags: MDB_APPEND)
    }

    private func write(
        _ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable, flags: Int32
    ) throws {
        precondition(!key.isEmpty, "a key is never empty")
        releaseCursors(of: table)
        try verifyPath(to: flags == MDB_APPEND ? nil : key, in: table)
        if LongKeys.isLong(key) {
            changedBytes += environment.pageBytes + key.count + value.count
            return try longKeys(in: table).put(value, for: key)
        }
        var raw = MDB_val(key)
        var stored = MDB_val(value)
        // The library only makes room for the value, and so tells on which page it lies.
        let code = mdb_cursor_put(try writer(in: table), &raw, &stored, UInt32(flags | MDB_RESERVE))
        // The caller was wrong about the order: the entry belongs elsewhere.
        if code == MDB_KEYEXIST { return try put(value, for: key, in: table) }
        try check(code, flags == MDB_APPEND ? "appending" : "writing")
        if let start = value.baseAddress { stored.mv_data.copyMemory(from: start, byteCount: value.count) }
        count(stored)
    }

    func remove(_ key: UnsafeRawBufferPointer, in table: StoreTable) throws -> Bool {
        guard !key.isEmpty else { return false }
        releaseCursors(of: table)
        try verifyPath(to: key, in: table)
        if LongKeys.isLong(key) {
            changedBytes += environment.pageBytes
            return try longKeys(in: table).remove(key)
        }
        let cursor = try writer(in: table)
        var raw = MDB_val(key)
        var stored = MDB_val()
        guard try found(mdb_cursor_get(cursor, &raw, &stored, MDB_SET_KEY), "removing") else { return false }
        try check(mdb_cursor_del(cursor, 0), "removing")
        count(raw)
        return true
    }

    private func writer(in table: StoreTable) throws -> OpaquePointer? {
        if let writer, writer.table == table { return writer.cursor }
        var cursor: OpaquePointer?
        try check(mdb_cursor_open(transaction, database(of: table), &cursor), "writing")
        if let writer { mdb_cursor_close(writer.cursor) }
        writer = (table, cursor)
        return cursor
    }

    /// Rows come in order, so a row on another page than the row before has changed one more page.
    private func count(_ stored: MDB_val) {
        let pageBytes = environment.pageBytes
        // An empty value stands at the end of its row, which may be the end of the page.
        let page = (Int(bitPattern: stored.mv_data) - 1) >> pageBytes.trailingZeroBitCount
        if page != lastPage { changedBytes += (1 + stored.mv_size / pageBytes) * pageBytes }
        lastPage = page
    }
}
