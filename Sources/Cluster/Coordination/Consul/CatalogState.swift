import Automata

/// What the catalog remembers beside its tables, one row of the store.
struct CatalogState: Hashable, Sendable {
    /// Of the last change of any key; 0 before the first.
    var keysIndex: Int64 = 0
    var sessionsIndex: Int64 = 0
    /// Of the last change of any node, of what any offers, and of any check.
    var nodesIndex: Int64 = 0
    var servicesIndex: Int64 = 0
    var checksIndex: Int64 = 0
    /// When the last node went that had offered some service.
    var extinctIndex: Int64 = 0
    /// Milliseconds during which a leader has told the time; see `CatalogClock`.
    var clock: UInt64 = 0
    /// How many sessions and checks count on the clock.
    var timed: Int64 = 0
    /// How many keys were deleted and are remembered.
    var goneKeys: Int64 = 0
    /// Deletions up to this revision are forgotten, or will be.
    var goneFloor: Int64 = 0
    /// The highest `lockIndex` of a key that is forgotten: a new key begins with it, so that its own never falls.
    var lockFloor: UInt64 = 0
    /// How many events there have been.
    var events: Int64 = 0
    var window = HistoryWindow()

    init() {}

    init(from reader: any OrderedReader) throws {
        guard let bytes = try CatalogTable.state.value(of: [], in: reader) else { return }
        self = try StoreError.reading("the state of the catalog") {
            try bytes.withUnsafeBytes { bytes in
                var state = CatalogState()
                var reader = CommandDecoder(bytes)
                state.keysIndex = try reader.signedNumber()
                state.sessionsIndex = try reader.signedNumber()
                state.nodesIndex = try reader.signedNumber()
                state.servicesIndex = try reader.signedNumber()
                state.checksIndex = try reader.signedNumber()
                state.extinctIndex = try reader.signedNumber()
                state.clock = try reader.number()
                state.timed = try reader.signedNumber()
                state.goneKeys = try reader.signedNumber()
                state.goneFloor = try reader.signedNumber()
                state.lockFloor = try reader.number()
                state.events = try reader.signedNumber()
                state.window.floor = try reader.signedNumber()
                state.window.mark = try reader.signedNumber()
                state.window.bytes = try reader.signedNumber()
                try reader.end()
                return state
            }
        }
    }

    func write(to transaction: any OrderedTransaction) throws {
        var encoder = CommandEncoder(capacity: 64)
        encoder.write(keysIndex)
        encoder.write(sessionsIndex)
        for number in [nodesIndex, servicesIndex, checksIndex, extinctIndex] { encoder.write(number) }
        encoder.write(clock)
        encoder.write(timed)
        encoder.write(goneKeys)
        encoder.write(goneFloor)
        encoder.write(lockFloor)
        encoder.write(events)
        for number in [window.floor, window.mark, window.bytes] { encoder.write(number) }
        try CatalogTable.state.put(encoder.bytes, for: [], in: transaction)
    }
}
