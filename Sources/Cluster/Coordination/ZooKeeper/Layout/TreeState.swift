import Automata

/// What the tree remembers beside its nodes, one row of the store.
struct TreeState: Hashable, Sendable {
    /// The last session that was opened; ids are given in order.
    var lastSession: Int64 = 0
    /// Of the last change of the tree; 0 before the first.
    var revision: Int64 = 0
    var ephemerals: Int64 = 0
    /// Of all nodes.
    var dataBytes: Int64 = 0
    /// How many nodes have a quota of their own.
    var quotas: Int64 = 0
    var window = HistoryWindow()
    /// Behind which prefix the tree stands in the key-value space as well; empty where it does not.
    var mirror: [UInt8] = []

    init() {}

    init(from reader: any OrderedReader) throws {
        guard let bytes = try TreeTable.state.value(of: [], in: reader) else { return }
        self = try StoreError.reading("the state of the tree") {
            try bytes.withUnsafeBytes { bytes in
                var state = TreeState()
                var reader = TreeRowReader(bytes)
                state.lastSession = try reader.reckoned()
                state.revision = try reader.reckoned()
                state.ephemerals = try reader.reckoned()
                state.dataBytes = try reader.reckoned()
                state.quotas = try reader.reckoned()
                state.window.floor = try reader.reckoned()
                state.window.mark = try reader.reckoned()
                state.window.bytes = try reader.reckoned()
                state.mirror = [UInt8](reader.rest())
                try reader.end()
                return state
            }
        }
    }

    func write(to transaction: any OrderedTransaction) throws {
        var encoder = CommandEncoder(capacity: 48)
        for number in [
            lastSession, revision, ephemerals, dataBytes, quotas, window.floor, window.mark, window.bytes,
        ] {
            encoder.write(number)
        }
        encoder.writeRest(mirror)
        try TreeTable.state.put(encoder.bytes, for: [], in: transaction)
    }
}
