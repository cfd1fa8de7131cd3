import Automata

/// Reads the catalog in a view; has no state of its own.
public struct CatalogReader {
    let reader: any OrderedReader
    /// What all its reads together may cost, but for those of keys, which are told.
    private let allowance: WorkAllowance?
    /// Gets all that this reader reads.
    package private(set) var readSet: ReadSet?

    public init(_ reader: any OrderedReader, within allowance: WorkAllowance? = nil) {
        (self.reader, self.allowance) = (reader, allowance)
    }

    package func recording(to readSet: ReadSet) -> CatalogReader {
        var recording = CatalogReader(RecordingView(reader, to: readSet), within: allowance)
        recording.readSet = readSet
        return recording
    }

    func spend() throws { try allowance?.spend() }

    public func key(_ key: [UInt8]) throws -> CatalogKey? {
        try CatalogTable.keys.withValue(of: key, in: reader) { try CatalogKey(tableValue: $0) }
    }

    /// The `lockIndex` that a fence is compared with. A deleted key keeps the one that it had.
    public func lockIndex(of key: [UInt8]) throws -> UInt64 {
        try KeyExecution(reading: reader).lockIndex(of: key)
    }

    /// Calls `body` with each key that begins with the prefix, in order.
    public func visitTree(
        _ prefix: [UInt8], within allowance: WorkAllowance? = nil,
        _ body: ([UInt8], CatalogKey) throws -> Void
    ) throws {
        try CatalogTable.keys.visit(from: prefix, in: reader) { key, value in
            try allowance?.spend()
            try allowance?.spend(bytes: value.count)
            try body([UInt8](key), try CatalogKey(tableValue: value))
            return true
        }
    }

    /// Of keys below the prefix that were deleted and are remembered, when and under which number of holders.
    public func visitDeletions(
        below prefix: [UInt8], within allowance: WorkAllowance? = nil,
        _ body: (_ key: [UInt8], _ revision: Int64, _ lockIndex: UInt64) -> Void
    ) throws {
        try CatalogTable.gone.visit(from: prefix, in: reader) { key, value in
            try allowance?.spend()
            let gone = try GoneKey(tableValue: value)
            body([UInt8](key), gone.deleted, gone.lockIndex)
            return true
        }
    }

    /// When the key was deleted; where that is forgotten, or it never was there, it cannot have been later than this.
    public func deletion(of key: [UInt8]) throws -> Int64 {
        try CatalogTable.gone.withValue(of: key, in: reader) { try GoneKey(tableValue: $0).deleted }
            ?? forgottenDeletions()
    }

    /// Deletions up to this revision are forgotten.
    public func forgottenDeletions() throws -> Int64 { try CatalogState(from: reader).goneFloor }

    /// Of the last change of any key; 0 before the first.
    public func keysIndex() throws -> Int64 { try CatalogState(from: reader).keysIndex }

    /// Of the last session that began or ended.
    public func sessionsIndex() throws -> Int64 { try CatalogState(from: reader).sessionsIndex }

    public func session(_ id: UniqueID) throws -> CatalogSession? {
        try CatalogTable.sessions.withValue(of: id.tableKey, in: reader) {
            try CatalogSession(tableValue: $0)
        }
    }

    /// By id.
    public func sessions() throws -> [(id: UniqueID, session: CatalogSession)] {
        var found: [(id: UniqueID, session: CatalogSession)] = []
        try CatalogTable.sessions.visit(in: reader) { key, value in
            try spend()
            found.append((try UniqueID(tableKey: key), try CatalogSession(tableValue: value)))
            return true
        }
        return found
    }

    /// For how long nobody may acquire the key still, as far as the clock has come, and of how much; nil where anybody may.
    public func delay(of key: [UInt8]) throws -> (left: TimeSpan, whole: TimeSpan)? {
        let delay = try CatalogTable.delays.withValue(of: key, in: reader) { try KeyDelay(tableValue: $0) }
        guard let delay else { return nil }
        let (clock, hasBegun) = (try CatalogState(from: reader).clock, delay.end > 0)
        let left = hasBegun ? delay.end - min(clock, delay.end) : delay.length
        return (.milliseconds(left), .milliseconds(delay.length))
    }

    /// What whoever tells the time has to know.
    public func clock() throws -> CatalogClock.Look {
        let state = try CatalogState(from: reader)
        var next: UInt64?
        try CatalogTable.due.visit(in: reader) { row, _ in
            next = row.bigEndian(UInt64.self, at: 0)
            return false
        }
        return CatalogClock.Look(
            time: state.clock, next: next, hasTimed: state.timed > 0,
            revision: try LedgerReader(reader).revision())
    }
}
