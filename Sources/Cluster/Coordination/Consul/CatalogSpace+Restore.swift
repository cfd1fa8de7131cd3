import Automata

// A snapshot arrives in parts, which are staged in the table `arriving`. The last part replaces the catalog
// in one revision. It keeps only an index of the staged rows in memory and reads their values one at a time.

/// The row numbers of a completely staged snapshot, grouped in the order in which they are restored.
private struct StagedSnapshot {
    let id: UniqueID
    /// Sorted by key. Rows with the same key stay in their order, and the last one wins.
    var keys: [(key: [UInt8], number: UInt64)] = []
    var nodes: [UInt64] = []
    var servicesAndChecks: [UInt64] = []
    var queries: [UInt64] = []
    var documents: [UInt64] = []
    /// Only a `SessionRestore` applies these. An element is nil if its row cannot be decoded.
    var commands: [CatalogCommand?] = []
    var isReadable: Bool = true

    static func tableKey(of number: UInt64, in id: UniqueID) -> [UInt8] {
        withUnsafeBytes(of: (id.high.bigEndian, id.low.bigEndian, number.bigEndian)) { [UInt8]($0) }
    }

    /// Returns nil unless the staged rows of the snapshot are exactly those numbered `0..<count`.
    init?(_ id: UniqueID, count: UInt64, in turn: Turn) throws {
        self.id = id
        var next: UInt64 = 0
        var hasGap = false
        try CatalogTable.arriving.visit(from: id.tableKey, in: turn.transaction) { key, value in
            hasGap = key.bigEndian(UInt64.self, at: 16) != next
            guard !hasGap else { return false }
            try turn.allowance?.spend(10)
            try turn.allowance?.spend(bytes: value.count)
            try add(value, at: next)
            next += 1
            return true
        }
        guard !hasGap, next == count else { return nil }
        keys.sort { compareBytes($0.key, $1.key) < 0 }
    }

    private mutating func add(_ staged: UnsafeRawBufferPointer, at number: UInt64) throws {
        var reader = CommandDecoder(staged)
        guard try reader.byte() == SnapshotRow.keysTable else {
            return addOther(try Self.row(in: staged), at: number)
        }
        keys.append((try reader.string(), number))
        if (try? KeyRow(reader.rest())) == nil { isReadable = false }
    }

    private mutating func addOther(_ row: SnapshotRow, at number: UInt64) {
        if row.table == SessionRestore.commandsTable {
            return commands.append(SessionRestore.stagedCommand(in: row))
        }
        do {
            switch try SnapshotRecord(row) {
            case .node?: nodes.append(number)
            case .service?, .check?: servicesAndChecks.append(number)
            case .query?: queries.append(number)
            case .document?: documents.append(number)
            case .key?, nil: break
            }
        } catch {
            isReadable = false
        }
    }

    private static func row(in value: UnsafeRawBufferPointer) throws -> SnapshotRow {
        var reader = CommandDecoder(value)
        return SnapshotRow(table: try reader.byte(), key: try reader.string(), value: [UInt8](reader.rest()))
    }

    func read(_ number: UInt64, in turn: Turn) throws -> (key: [UInt8], record: SnapshotRecord) {
        let key = Self.tableKey(of: number, in: id)
        guard let row = try CatalogTable.arriving.withValue(of: key, in: turn.transaction, Self.row),
            let record = try SnapshotRecord(row)
        else { throw StoreError(.damaged, "row \(number) of a staged snapshot is missing") }
        return (row.key, record)
    }

    /// Compares the staged keys with the stored ones in one pass. `isUnchanged` has an element for each of `keys`.
    func compareKeys(in turn: Turn) throws -> (isUnchanged: [Bool], obsolete: [[UInt8]]) {
        var isUnchanged: [Bool] = [Bool](repeating: false, count: keys.count)
        var (obsolete, next): ([[UInt8]], Int) = ([], 0)
        try CatalogTable.keys.visit(in: turn.transaction) { key, value in
            var isStaged: Bool = false
            while next < keys.count {
                let order: Int = keys[next].key.withUnsafeBytes { compareBytes($0, key) }
                guard order <= 0 else { break }
                if order == 0 {
                    isStaged = true
                    isUnchanged[next] = try matches(keys[next].number, KeyRow(value), in: turn)
                }
                next += 1
            }
            if !isStaged { obsolete.append([UInt8](key)) }
            return true
        }
        return (isUnchanged, obsolete)
    }

    /// Whether restoring the row of a key would leave the stored key as it is. It copies no value.
    private func matches(_ number: UInt64, _ known: KeyRow, in turn: Turn) throws -> Bool {
        let key: [UInt8] = Self.tableKey(of: number, in: id)
        return try CatalogTable.arriving.withValue(of: key, in: turn.transaction) { value in
            var reader = CommandDecoder(value)
            _ = (try reader.byte(), try reader.borrowedString())
            let wanted = try KeyRow(reader.rest())
            return known.session == nil && known.flags == wanted.flags && known.lockIndex >= wanted.lockIndex
                && compareBytes(known.value, wanted.value) == 0
        } ?? false
    }
}

extension CatalogSpace {
    mutating func onSnapshotPart(_ part: SnapshotPart, in turn: inout Turn) throws -> CatalogOutcome {
        let number: UInt64 = try stage(part, in: turn)
        guard part.isLast else { return .done(index: state.keysIndex) }
        let staged = try StagedSnapshot(part.picture, count: number, in: turn)
        if let staged, staged.isReadable { try restore(staged, in: &turn) }
        try removeArrived(in: turn.transaction)
        guard let staged else { return .noSuchPlace }
        return staged.isReadable ? .done(index: turn.nextRevision) : .unreadableSnapshot
    }

    mutating func onSessionRestore(_ command: SessionRestore, in turn: inout Turn) throws -> [CatalogOutcome]
    {
        let raisedRevision: Int64 = command.jump.revision(after: turn.revision)
        guard let part: SnapshotPart = command.part else {
            try turn.advance(to: raisedRevision)
            return [.done(index: turn.revision)]
        }
        let count: UInt64 = try stage(part, in: turn)
        let found: StagedSnapshot? = try StagedSnapshot(part.picture, count: count, in: turn)
        guard let staged = found, staged.isReadable, !staged.commands.contains(nil) else {
            try removeArrived(in: turn.transaction)
            return found == nil ? [.noSuchPlace] : [.unreadableSnapshot]
        }
        let commands: [CatalogCommand] = staged.commands.compactMap { $0 }
        let jumps: Bool = raisedRevision > turn.revision
        // A session from an earlier restore of this snapshot would otherwise end with its locks held, and its own
        // lock delay would keep it from acquiring them again.
        for case .key(.put(let key, let value, let flags, .acquired(let id)), _) in commands {
            let release: KeyOperation = .put(key, value: value, flags: flags, .released(by: id))
            _ = try apply(CatalogCommand.key(release, fence: nil), in: &turn)
        }
        try restore(staged, in: &turn)
        try removeArrived(in: turn.transaction)
        var outcomes: [CatalogOutcome] = [.done(index: turn.nextRevision)]
        for command in commands { outcomes.append(try apply(command, in: &turn)) }
        if jumps { try onJump(command.jump, in: &turn) }
        return outcomes
    }

    /// Returns the number that follows the part's last row.
    private func stage(_ part: SnapshotPart, in turn: Turn) throws -> UInt64 {
        if part.number == 0 { try removeArrived(in: turn.transaction) }
        // Row numbers that wrap around leave a gap, so the last part refuses the snapshot.
        var number = part.number
        var encoder = CommandEncoder(capacity: 256)
        for row in part.rows {
            encoder.reset()
            encoder.write(row.table)
            encoder.write(row.key)
            encoder.writeRest(row.value)
            let key = StagedSnapshot.tableKey(of: number, in: part.picture)
            try CatalogTable.arriving.put(encoder.bytes, for: key, in: turn.transaction)
            number &+= 1
        }
        return number
    }

    /// Also removes the rows of snapshots that were never completed.
    private func removeArrived(in transaction: any OrderedTransaction) throws {
        try CatalogTable.arriving.removeAll(in: transaction)
    }

    /// Collects one small value per row, because a table cannot be written while it is being visited.
    private func all<Name>(
        _ table: FamilyTable, in reader: any OrderedReader,
        _ name: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Name
    ) throws -> [Name] {
        var names: [Name] = []
        try table.visit(in: reader) { key, value in
            names.append(try name(key, value))
            return true
        }
        return names
    }

    private mutating func restore(_ staged: StagedSnapshot, in turn: inout Turn) throws {
        let store = turn.transaction
        for id in try all(CatalogTable.sessions, in: store, { key, _ in try UniqueID(tableKey: key) }) {
            if let session = try session(id, in: turn) { try end(id, session, in: &turn) }
        }
        try restoreKeys(staged, in: &turn)
        for name in try all(CatalogTable.nodes, in: store, { try CatalogNode(tableValue: $1).name }) {
            try turn.allowance?.spend(10)
            _ = try onDeregister(name, service: nil, check: nil, in: &turn)
        }
        try restoreRows(staged.nodes + staged.servicesAndChecks, of: staged, in: &turn)
        for id in try all(CatalogTable.queries, in: store, { try CatalogQuery(tableValue: $1).id }) {
            _ = try onRemovalOfQuery(id, in: &turn)
        }
        try restoreRows(staged.queries, of: staged, in: &turn)
        let removals: [DocumentChange] = try all(CatalogTable.documents, in: store) { key, value in
            let document = try CatalogDocument(snapshot: [UInt8](key), value)
            return .remove(document.kind, document.name, index: nil)
        }
        _ = try onDocuments(removals, in: &turn)
        try restoreRows(staged.documents, of: staged, in: &turn)
        try state.write(to: store)
    }

    private mutating func restoreRows(_ numbers: [UInt64], of staged: StagedSnapshot, in turn: inout Turn)
        throws
    {
        for number in numbers {
            try turn.allowance?.spend(10)
            let (key, record) = try staged.read(number, in: turn)
            // The key of a service or check begins with the name of its node.
            let node = String(decoding: key.prefix { $0 != 0 }, as: UTF8.self)
            var registration = CatalogRegistration(CatalogNode(name: node, address: ""))
            registration.keepsNode = true
            switch record {
            case .node(let node): registration = CatalogRegistration(node)
            case .service(let service): registration.service = service
            case .check(let check): registration.checks = [check]
            case .query(var query):
                query.session = nil
                _ = try onQuery(query, isNew: true, in: &turn)
                continue
            case .document(let document):
                try put(document, in: &turn)
                continue
            case .key: continue
            }
            _ = try onRegister(registration, in: &turn)
        }
    }

    /// No restored key is held by a session, and no `lockIndex` decreases.
    private mutating func restoreKeys(_ staged: StagedSnapshot, in turn: inout Turn) throws {
        let (isUnchanged, obsolete): ([Bool], [[UInt8]]) = try staged.compareKeys(in: turn)
        var draft = KeyDraft(turn.transaction)
        for (index, (name, number)) in staged.keys.enumerated() {
            // Rows with the same key share a draft, so that they make one change.
            if draft.entries.last?.key != name {
                try commitIfLarge(&draft, in: &turn)
                if isUnchanged[index] { continue }
            }
            guard case .key(var key) = try staged.read(number, in: turn).record else { continue }
            let known = try draft[name]
            (key.session, key.created, key.modified) = (
                nil, known?.created ?? turn.nextRevision, turn.nextRevision
            )
            let gone = try CatalogTable.gone.withValue(of: name, in: turn.transaction) {
                try GoneKey(tableValue: $0).lockIndex
            }
            key.lockIndex = max(key.lockIndex, known?.lockIndex ?? gone ?? state.lockFloor)
            if let known, known.says(theSameAs: key) { continue }
            try draft.set(name, key)
        }
        try commit(draft, in: &turn)

        draft = KeyDraft(turn.transaction)
        for name in obsolete {
            try draft.set(name, nil)
            try commitIfLarge(&draft, in: &turn)
        }
        try commit(draft, in: &turn)
    }
}
