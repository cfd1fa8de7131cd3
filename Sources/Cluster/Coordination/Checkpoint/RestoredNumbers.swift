import Automata
import ChubbyProtocol
import ProtobufWire

/// Checks the counters and durations in a store that was filled from a file.
///
/// A backup holds raw rows, and its checksums only show that it is unchanged since it was written. Commands
/// increment these numbers and convert their units without a check, so one near the end of its range would
/// crash every member of the restored cluster.
struct RestoredNumbers {
    /// Above the highest revision that an import with `--bump-revision` can produce, and far from overflow.
    private static let counterLimit: UInt64 = 3 << 61
    private static let secondsLimit: UInt64 = UInt64(Ledger.longestLeaseSeconds)

    let reader: any OrderedReader

    /// Throws `CheckpointError` for a number out of range, and `StoreError` for a row that cannot be decoded.
    func check() throws {
        try checkRevisions()
        try checkLeases()
        try checkCatalog()
        try checkCell()
        // The rows of the ZooKeeper tree check their own ranges when they are decoded.
        _ = try TreeState(from: reader)
    }

    private func checkRevisions() throws {
        let progress = try CompactionProgress(from: reader)
        try check("compacted revision", LedgerState.compactRevision(in: reader), progress.target)
        try check("compacted revision", progress.next.revision)
        try check("auth revision", AccessRules(from: reader).revision)
        try visit(.history) { key, _ in try check("revision", HistoryPosition(historyKey: key).revision) }
        try visit(.index) { key, value in
            let version = try Version(indexKey: key, value: value)
            try check("revision", version.position.revision)
            try check("key version", version.version)
        }
    }

    private func checkLeases() throws {
        try visit(.lease) { key, value in
            guard value.count == 8 else {
                throw StoreError(.damaged, "a lease's TTL is not stored as 8 bytes")
            }
            let unitsPerSecond: UInt64 = try LeaseID(tableKey: key).space == .unmarked ? 1 : 1_000_000_000
            try check(
                "lease TTL", value.bigEndian(UInt64.self, at: 0), limit: Self.secondsLimit * unitsPerSecond)
        }
    }

    private func checkCatalog() throws {
        let state = try CatalogState(from: reader)
        try check("Consul counter", state.timed, state.goneKeys, state.events, state.window.bytes)
        try check(
            "Consul index", state.keysIndex, state.sessionsIndex, state.nodesIndex, state.servicesIndex,
            state.checksIndex, state.extinctIndex, state.goneFloor, state.window.floor, state.window.mark)
        try check("Consul clock", state.clock)
    }

    private func checkCell() throws {
        let longest = Self.secondsLimit * 1000
        let state = try CellState(from: reader)
        try check("Chubby counter", state.epoch, state.lastSession, state.sessions, state.lastDelay)
        try check("Chubby counter", state.window.floor, state.window.mark, state.window.bytes)
        try check("Chubby lease", state.longestLeaseMillis, limit: longest)
        try visit(CellTable.nodes) { (node: CellNode) in
            let stat = node.stat
            try check("Chubby generation", stat.contentGeneration, stat.lockGeneration, stat.accessGeneration)
            try check("Chubby file length", stat.length, limit: UInt64(UInt32.max))
        }
        try visit(CellTable.usage) { (usage: CellUsage) in try check("Chubby usage", usage.nodes, usage.bytes)
        }
        try visit(CellTable.holds) { (hold: LockHold) in
            try check("lock delay", hold.delayMillis, limit: longest)
        }
        try visit(CellTable.delays) { (delay: LockDelay) in
            try check("lock delay", delay.millis, limit: longest)
        }
    }

    private func check<Number: FixedWidthInteger>(
        _ name: String, _ numbers: Number..., limit: UInt64 = counterLimit
    ) throws {
        for number in numbers where number.magnitude > limit {
            throw CheckpointError(.damaged, "a backup whose \(name) \(number) exceeds the limit of \(limit)")
        }
    }

    private func visit(
        _ table: StoreTable, _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) throws -> Void
    ) throws {
        let cursor = try reader.cursor(in: table)
        var isOnRow = try cursor.seekToFirst()
        while isOnRow {
            try body(cursor.key, cursor.value)
            isOnRow = try cursor.next()
        }
    }

    private func visit<Record: CodedMessage>(_ table: FamilyTable, _ body: (Record) throws -> Void) throws {
        try table.visit(in: reader) { _, value in
            try body(Record(stored: value))
            return true
        }
    }
}
