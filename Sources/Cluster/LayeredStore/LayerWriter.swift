import Coordination

/// Brings what sealed layers hold to the data file, in pieces and in the order of the keys. A piece that fails leaves those
/// before it, which does no harm: a view sees the layers before the file, and a restart the point.
struct LayerWriter {
    private let layers: [MemoryLayer]
    private let options: LayeredStore.Options
    private var cursor = LayersCursor()
    private var table: StoreTable
    private var laterTables = StoreTable.allCases.dropFirst()

    init(_ layers: [MemoryLayer], _ options: LayeredStore.Options) {
        self.layers = layers
        self.options = options
        table = StoreTable.allCases[0]
        enterTable()
    }

    private mutating func enterTable() {
        cursor.enter(layers, table, at: .max)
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
        }
        return true
    }
}
