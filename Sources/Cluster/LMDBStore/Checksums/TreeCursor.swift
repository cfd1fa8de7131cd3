import CLMDB
import Coordination

/// A position in one tree. It moves like an LMDB cursor, but reads only verified pages.
final class TreeCursor {
    private struct Level {
        var page: TreePage
        var index: Int
    }

    /// LMDB's own limit.
    private static let depthLimit: Int = 32

    private let pages: PageReader
    private let tree: Int
    /// From the root to the leaf. `depth` is 0 while the cursor has no position.
    private let path: UnsafeMutablePointer<Level> = .allocate(capacity: TreeCursor.depthLimit)
    private var depth: Int = 0

    init(_ pages: PageReader, tree: Int) {
        self.pages = pages
        self.tree = tree
    }

    deinit { path.deallocate() }

    /// Forgets the position. Call this when the reader begins a new use.
    func reset() { depth = 0 }

    /// Like `mdb_cursor_get`, for `MDB_FIRST`, `MDB_LAST`, `MDB_NEXT`, `MDB_PREV`, `MDB_SET_RANGE` and `MDB_SET_KEY`.
    @inline(__always)
    func get(_ key: inout MDB_val, _ value: inout MDB_val, _ operation: MDB_cursor_op) throws -> Int32 {
        let isFound: Bool
        do {
            switch operation {
            case MDB_NEXT: isFound = try step(by: 1)
            case MDB_PREV: isFound = try step(by: -1)
            case MDB_SET_RANGE: isFound = try seek(key.bytes).isFound
            case MDB_SET_KEY: isFound = try seek(key.bytes).isExact
            default: isFound = try moveToEnd(isLast: operation == MDB_LAST)
            }
        } catch {
            depth = 0
            throw error
        }
        guard isFound else { return MDB_NOTFOUND }
        let node: TreeNode = path[depth - 1].page[path[depth - 1].index]
        value = MDB_val(try pages.value(of: node))
        key = MDB_val(node.key)
        return MDB_SUCCESS
    }

    /// Verifies the pages that LMDB reads to write `key`, or to append if `key` is nil.
    func verifyPath(to key: UnsafeRawBufferPointer?) throws {
        if let key { try descend(to: key) } else { _ = try moveToEnd(isLast: true) }
    }

    private func seek(_ key: UnsafeRawBufferPointer) throws -> (isFound: Bool, isExact: Bool) {
        try descend(to: key)
        guard depth > 0 else { return (false, false) }
        let leaf: TreePage = path[depth - 1].page
        let (index, isExact): (Int, Bool) = leaf.search(key, from: 0)
        path[depth - 1].index = min(index, leaf.count - 1)
        return (try index < leaf.count || step(by: 1), isExact)
    }

    /// Moves to the leaf in which `key` is or would be.
    private func descend(to key: UnsafeRawBufferPointer) throws {
        if depth > 0, path[depth - 1].page.spans(key) { return }
        depth = 0
        guard var page = try pages.root(of: tree) else { return }
        while page.isBranch {
            let index: Int = page.branch(for: key)
            try push(page, index)
            page = try pages.page(page[index].child)
        }
        try push(page, 0)
    }

    private func moveToEnd(isLast: Bool) throws -> Bool {
        depth = 0
        guard let root = try pages.root(of: tree) else { return false }
        try descend(from: root, isLast: isLast)
        return true
    }

    private func descend(from top: TreePage, isLast: Bool) throws {
        var page: TreePage = top
        while true {
            let index: Int = isLast ? page.count - 1 : 0
            try push(page, index)
            guard page.isBranch else { return }
            page = try pages.page(page[index].child)
        }
    }

    @inline(__always)
    private func step(by offset: Int) throws -> Bool {
        while depth > 0 {
            let level: UnsafeMutablePointer<Level> = path + (depth - 1)
            let (page, index): (TreePage, Int) = (level.pointee.page, level.pointee.index + offset)
            if index >= 0, index < page.count {
                level.pointee.index = index
                if page.isBranch { try descend(from: try pages.page(page[index].child), isLast: offset < 0) }
                return true
            }
            depth -= 1
        }
        return false
    }

    @inline(__always)
    private func push(_ page: TreePage, _ index: Int) throws {
        guard depth < Self.depthLimit else { throw StoreError(.damaged, "a tree of the store is too deep") }
        (path + depth).initialize(to: Level(page: page, index: index))
        depth += 1
    }
}

/// The cursor of a table: a `TreeCursor` in a read view, and LMDB's in a write transaction, whose pages are still
/// in memory.
struct EntryCursor {
    private var tree: TreeCursor?
    private var library: OpaquePointer?

    /// Prepares the cursor for the current use of `view`. LMDB frees its cursors when the transaction ends.
    mutating func renew(in view: TableView, tree index: Int) throws {
        guard let pages = view.pages else {
            library = nil
            let database: MDB_dbi =
                index == Environment.longTree ? view.environment.long : view.environment.tables[index]
            return try check(mdb_cursor_open(view.transaction, database, &library), "opening a cursor")
        }
        if let tree { tree.reset() } else { tree = TreeCursor(pages, tree: index) }
    }

    @inline(__always)
    func get(_ key: inout MDB_val, _ value: inout MDB_val, _ operation: MDB_cursor_op) throws -> Int32 {
        guard let tree else { return mdb_cursor_get(library, &key, &value, operation) }
        return try tree.get(&key, &value, operation)
    }
}
