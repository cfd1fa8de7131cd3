import Coordination

/// What a reader sees: the data file, and before it the layers of memory. Used again and again, like the view of the
/// file that it has; each use is a *period*. Used by one thread at a time.
class LayeredView: OrderedReader, @unchecked Sendable {
    final let file: any DataFileView
    /// Newest first.
    final private(set) var layers: [MemoryLayer] = []
    /// The last transaction that is seen.
    final private(set) var transactionNumber: UInt64 = 0
    final private(set) var period: UInt64 = 0
    /// How many removed rows its cursors have stepped over. No `WorkAllowance` counts this work, so tests bound it.
    final var removedRowsPassed: Int = 0
    private var shared: [MergedCursor?]
    private var cursors: [[MergedCursor]]
    /// By table: whether a cursor may stand somewhere. Most writes follow another and find none.
    private var areCursorsUsed: [Bool]

    init(_ file: any DataFile) {
        self.file = file.makeView()
        shared = Array(repeating: nil, count: StoreTable.allCases.count)
        cursors = Array(repeating: [], count: StoreTable.allCases.count)
        areCursorsUsed = Array(repeating: false, count: StoreTable.allCases.count)
    }

    var isWriter: Bool { false }

    deinit {
        // Cursors of the file are closed before its view is.
        for table in shared.indices {
            shared[table] = nil
            cursors[table] = []
        }
    }

    final func begin(_ layers: [MemoryLayer], at transaction: UInt64) throws {
        try file.begin()
        self.layers = layers
        transactionNumber = transaction
        period += 1
    }

    /// No cursor stands anywhere afterward.
    fileprivate final func addNewest(_ layer: MemoryLayer) {
        layers.insert(layer, at: 0)
        for table: StoreTable in StoreTable.allCases { releaseCursors(of: table) }
    }

    final func end() {
        file.end()
        layers = []
    }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        if let version = version(of: key, in: table, fromLayer: 0) {
            return version.isRemoval ? nil : version.value
        }
        return try file.value(of: key, in: table)
    }

    /// Of the newest of the layers that have one.
    @inline(__always)
    fileprivate final func version(
        of key: UnsafeRawBufferPointer, in table: StoreTable, fromLayer first: Int
    ) -> RowNode? {
        for index: Int in first..<layers.count {
            let list = layers[index].list(of: table)
            guard !list.isEmpty, let node = list.firstNotBefore(key, at: transactionNumber),
                compareBytes(node.key, key) == 0
            else { continue }
            return node
        }
        return nil
    }

    final func cursor(in table: StoreTable) throws -> any OrderedCursor { try unusedCursor(in: table) }

    fileprivate final func unusedCursor(in table: StoreTable) throws -> MergedCursor {
        let index = Int(table.rawValue)
        for position in cursors[index].indices where isKnownUniquelyReferenced(&cursors[index][position]) {
            cursors[index][position].release()
            return cursors[index][position]
        }
        let cursor = try makeCursor(table)
        cursors[index].append(cursor)
        return cursor
    }

    final func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        if let cursor = shared[Int(table.rawValue)] { return cursor }
        let cursor = try makeCursor(table)
        shared[Int(table.rawValue)] = cursor
        return cursor
    }

    private func makeCursor(_ table: StoreTable) throws -> MergedCursor {
        MergedCursor(self, table, file.makeCursor(in: table))
    }

    /// No cursor of the table stands anywhere after a write.
    @inline(__always)
    final func releaseCursors(of table: StoreTable) {
        let table = Int(table.rawValue)
        guard areCursorsUsed[table] else { return }
        shared[table]?.release()
        for cursor in cursors[table] { cursor.release() }
        areCursorsUsed[table] = false
    }

    @inline(__always)
    final func noteUse(ofCursorIn table: StoreTable) { areCursorsUsed[Int(table.rawValue)] = true }
}

/// The store's one transaction that writes: into the newest layer, where nobody sees it before it is committed.
class LayeredTransaction: LayeredView, PublishingTransaction, @unchecked Sendable {
    private let owner: StoreIdentity
    /// Staged writes that this transaction has published. Its later writes go to the same layer.
    final private(set) var publishedLayer: MemoryLayer?
    private final var recent = RecentRows()
    /// Whether it has put anything.
    final private(set) var grows = false

    override var isWriter: Bool { true }

    init(_ file: any DataFile, of owner: StoreIdentity) {
        self.owner = owner
        super.init(file)
    }

    final func publish(_ writes: any StagedWrites) -> Bool {
        guard let staged = writes as? StagedLayer, staged.owner === owner, publishedLayer == nil else {
            return false
        }
        addNewest(staged.layer)
        recent.forget()
        (publishedLayer, grows) = (staged.layer, true)
        return true
    }

    final func beginWriting(_ layers: [MemoryLayer], at transaction: UInt64) throws {
        try begin(layers, at: transaction)
        grows = false
    }

    /// What was written is there for whoever sees this transaction.
    final func commit() {
        layers[0].commit()
        if publishedLayer.take() != nil { layers[1].commit() }
        end()
    }

    final func abort() {
        layers[0].rollBack()
        if publishedLayer != nil { layers[1].rollBack() }
        // The next transaction has the same number.
        recent.forget()
        commit()
    }

    final override func value(
        of key: UnsafeRawBufferPointer, in table: StoreTable
    ) throws -> UnsafeRawBufferPointer? {
        if let node = recent.version(of: key, in: table, for: transactionNumber) {
            return node.isRemoval ? nil : node.value
        }
        let version =
            layers[0].list(of: table).version(of: key, for: transactionNumber)
            ?? version(of: key, in: table, fromLayer: 1)
        guard let version else { return try file.value(of: key, in: table) }
        remember(version, table)
        return version.isRemoval ? nil : version.value
    }

    final func put(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable)
        throws
    {
        insert(value, for: key, in: table, isLikelyLast: false)
    }

    final func append(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable)
        throws
    {
        insert(value, for: key, in: table, isLikelyLast: true)
    }

    final func remove(_ key: UnsafeRawBufferPointer, in table: StoreTable) throws -> Bool {
        guard !key.isEmpty, try value(of: key, in: table) != nil else { return false }
        releaseCursors(of: table)
        remember(layers[0].insert(nil, for: key, in: table, by: transactionNumber), table)
        return true
    }

    /// Needs no lookup for each row. A removal is linked in behind the cursor, which therefore never meets it.
    final func removeRows(
        beginningWith prefix: [UInt8], from start: [UInt8], in table: StoreTable,
        while shouldRemove: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        let (cursor, layer): (MergedCursor, MemoryLayer) = (try unusedCursor(in: table), layers[0])
        let list: RowList = layer.list(of: table)
        var removed: MemoryLayer.Amount = MemoryLayer.Amount()
        defer {
            releaseCursors(of: table)
            layer.count(removed, in: table)
            if removed.versions > 0 { recent.forget() }
        }
        cursor.confine(toPrefix: prefix)
        try prefix.withUnsafeBytes { (prefix: UnsafeRawBufferPointer) in
            var hasRow: Bool = try cursor.seek(atOrAfter: start)
            while hasRow, case let key:UnsafeRawBufferPointer = cursor.key, key.starts(withBytes: prefix),
                try shouldRemove(key, cursor.value)
            {
                list.insertRemovalInRun(of: key, by: transactionNumber, &layer.undo)
                removed.add(versions: 1, bytes: key.count)
                hasRow = try cursor.next()
            }
        }
    }

    private func insert(
        _ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable,
        isLikelyLast: Bool
    ) {
        precondition(!key.isEmpty, "a key is never empty")
        releaseCursors(of: table)
        grows = true
        if !isLikelyLast, let node = recent.version(of: key, in: table, for: transactionNumber),
            node.transaction == transactionNumber, node.overwrite(value)
        {
            return
        }
        remember(
            layers[0].insert(value, for: key, in: table, by: transactionNumber, isLikelyLast: isLikelyLast),
            table)
    }

    /// Nobody looks again at a row of history in the same transaction.
    private func remember(_ node: RowNode?, _ table: StoreTable) {
        if let node, table != .history { recent.note(node, in: table, for: transactionNumber) }
    }
}

/// A view that is open for long. It holds its store, which may no longer be the one in use.
final class OpenView: OrderedView, @unchecked Sendable {
    private let store: LayeredStore
    private var view: LayeredView?

    init(_ store: LayeredStore) throws {
        self.store = store
        view = try store.takeView()
    }

    deinit { close() }

    func close() {
        if let view { store.giveBack(view) }
        view = nil
    }

    private var openView: LayeredView {
        guard let view else { preconditionFailure("the view is closed") }
        return view
    }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        try openView.value(of: key, in: table)
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor { try openView.cursor(in: table) }
    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        try openView.sharedCursor(in: table)
    }
}
