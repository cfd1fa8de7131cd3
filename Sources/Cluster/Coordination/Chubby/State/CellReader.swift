import ChubbyProtocol

/// Reads a cell from a view of the store, or from the transaction that changes it.
package struct CellReader {
    let reader: any OrderedReader

    package init(_ reader: any OrderedReader) { self.reader = reader }

    package func stat(of path: CellPath) throws -> CellStat? { try node(path)?.stat }

    func node(_ path: CellPath) throws -> CellNode? { try CellTable.nodes.record(path.tableKey, in: reader) }

    package func contents(of path: CellPath) throws -> [UInt8] {
        try CellTable.contents.value(of: path.tableKey, in: reader) ?? []
    }

    /// In the order of the bytes of their names.
    func children(of path: CellPath, limit: Int = .max) throws -> [NodeChild] {
        var children: [NodeChild] = []
        try CellTable.nodes.visit(from: path.bytes + [0], in: reader) { key, value in
            let name = String(decoding: key[(path.bytes.count + 1)...], as: UTF8.self)
            children.append(NodeChild(name, try CellNode(stored: value).stat))
            return children.count < limit
        }
        return children
    }

    func session(_ id: UInt64) throws -> CellSessionRecord? {
        try CellTable.sessions.record(id.cellKey, in: reader)
    }

    func sessions() throws -> [(id: UInt64, record: CellSessionRecord)] {
        var found: [(UInt64, CellSessionRecord)] = []
        try CellTable.sessions.visit(in: reader) { key, value in
            found.append((key.bigEndian(UInt64.self, at: 0), try CellSessionRecord(stored: value)))
            return true
        }
        return found
    }

    /// The keys of a table that has paths for keys.
    func paths(in table: FamilyTable) throws -> [CellPath] {
        var found: [CellPath] = []
        try table.visit(in: reader) { key, _ in
            found.append(CellPath(bytes: Array(key)))
            return true
        }
        return found
    }

    /// Whether the access list of this name has the principal.
    func lets(_ principal: String, by list: String, _ rules: CellRules) throws -> Bool {
        if list.isEmpty || !principal.isEmpty && principal.utf8.elementsEqual(rules.administrator.utf8) {
            return true
        }
        var text = try contents(of: CellPath.accessLists.child(named: list))[...]
        // People write these files: a byte order mark, blanks and any line ends are passed over.
        if text.starts(with: [0xEF, 0xBB, 0xBF]) { text.removeFirst(3) }
        return text.split { $0 == 0x0A || $0 == 0x0D }.contains { line in
            var name = line.drop { $0 <= 0x20 }
            while name.last.map({ $0 <= 0x20 }) == true { name.removeLast() }
            return !name.isEmpty && name.elementsEqual(principal.utf8)
        }
    }

    // MARK: Locks

    func holds(of path: CellPath, limit: Int = .max) throws -> [(handle: HandleID, hold: LockHold)] {
        var found: [(HandleID, LockHold)] = []
        try CellTable.holds.visit(from: path.bytes + [0], in: reader) { key, value in
            let handle = try HandleID(
                tableKey: UnsafeRawBufferPointer(rebasing: key[(path.bytes.count + 1)...]))
            found.append((handle, try LockHold(stored: value)))
            return found.count < limit
        }
        return found
    }

    func hold(of path: CellPath, by handle: HandleID) throws -> LockHold? {
        try CellTable.holds.record(path.bytes + [0] + handle.tableKey, in: reader)
    }

    func path(heldBy handle: HandleID) throws -> CellPath? {
        try CellTable.held.value(of: handle.tableKey, in: reader).map(CellPath.init(bytes:))
    }

    /// The handles of a session that hold a lock.
    func holders(in session: UInt64) throws -> [HandleID] {
        var handles: [HandleID] = []
        try CellTable.held.visit(from: session.cellKey, in: reader) { key, _ in
            handles.append(try HandleID(tableKey: key))
            return true
        }
        return handles
    }

    func delay(of path: CellPath) throws -> LockDelay? { try CellTable.delays.record(path.bytes, in: reader) }

    /// Whether a handle that does not hold the lock could have it now.
    func isFree(_ path: CellPath, shared: Bool) throws -> Bool {
        try delay(of: path) == nil && holds(of: path, limit: 1).allSatisfy { shared && $0.hold.isShared }
    }

    /// Whether the lock is still held as the sequencer says. The cell's name is the caller's to check.
    package func isValid(_ sequencer: LockSequencer) throws -> Bool {
        try stat(of: sequencer.path)?.lockGeneration == sequencer.generation
            && holds(of: sequencer.path, limit: 1).first?.hold.isShared == sequencer.isShared
    }
}
