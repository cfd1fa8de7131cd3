import Coordination

/// Brings what sealed layers hold to the data file, in pieces and in the order of the keys. A piece that fails leaves those
/// before it, which does no harm: a view sees the layers before the file, and a restart the point.
///
/// History goes first. It has the values, so most of the memory, and is quickly appended; its memory is
/// free while the other tables take their time.
struct LayerWriter {
    private var layers: [MemoryLayer]
    private let options: LayeredStore.Options
    private var cursor = LayersCursor()
    private var table = StoreTable.history
    private var laterTables = StoreTable.allCases.filter { $0 != .history }[...]
    private var hasHistory = true
    private(set) var rowsWritten: Int = 0

    init(_ layers: [MemoryLayer], _ options: LayeredStore.Options) {
        self.layers = layers
        self.options = options
        enterTable()
    }

    private mutating func enterTable() {
        cursor.enter(layers, table, at: .max, isWriter: false)
        cursor.seekToFirst()
    }

    /// The next row, of this table or one behind it.
    private mutating func findRow() -> RowNode? {
        while true {
            if let node = cursor.node { return node }
            guard let next = laterTables.popFirst() else { return nil }
            table = next
            enterTable()
        }
    }

    /// Once, after the piece with the last row of history: the layers without it, with which this goes on.
    mutating func dropWrittenHistory() -> [MemoryLayer]? {
        guard hasHistory, table != .history else { return nil }
        hasHistory = false
        layers = layers.map(MemoryLayer.init(withoutHistory:))
        return layers
    }

    /// One transaction of the file, which has its pages in memory until it is committed. Each leads to the pages above
    /// those that it changes once more. False when nothing was left to write.
    mutating func writePiece(ofBytes limit: Int, to file: any DataFile) throws -> Bool {
        guard findRow() != nil else { return false }
        try file.write { transaction in
            var rows = 0
            while rows < options.pieceRows, transaction.changedBytes < limit, let node = findRow() {
                if node.isRemoval {
                    _ = try transaction.remove(node.key, in: table)
                } else if table == .history {
                    try transaction.append(node.value, for: node.key, in: table)
                } else {
                    try transaction.put(node.value, for: node.key, in: table)
                }
                rows += 1
                cursor.next()
            }
            rowsWritten += rows
        }
        return true
    }
}
