import Automata

/// Records the deletions of Consul keys at one revision, and drops the oldest tombstones when there are too many.
///
/// A large deletion drops most of its own tombstones again. They therefore wait in memory, and `finish` writes
/// those that remain. The result is the same as if each had been written at once, as release 0.3 does.
struct TombstoneWriter {
    /// About how many tombstones are kept.
    private static let limit: Int64 = 20_000
    /// Finding the oldest tombstones means stepping over those that were dropped recently, so it happens only once in
    /// this many deletions.
    private static let deletionsBetweenTrims: Int64 = 256
    private static let droppedAtOnce: Int = 1024

    private let transaction: any OrderedTransaction
    private let revision: Int64
    private let isFirstAtRevision: Bool
    /// No stored row of `deletions` comes before this key, so searches begin there.
    private var oldest: [UInt8] = []
    /// In the order of `deletions`, where they follow all stored rows.
    private var pending: ArraySlice<(key: [UInt8], lockIndex: UInt64)> = []

    /// - Parameter isFirstAtRevision: whether the store is known to have no tombstone of this revision.
    init(at revision: Int64, isFirstAtRevision: Bool, in transaction: any OrderedTransaction) {
        self.transaction = transaction
        self.revision = revision
        self.isFirstAtRevision = isFirstAtRevision
    }

    /// For the command that the turn is applying.
    init(in turn: Turn) {
        self.init(
            at: turn.nextRevision, isFirstAtRevision: turn.revision < turn.nextRevision, in: turn.transaction)
    }

    /// Records a deletion. Keys must come in ascending order, and must have no tombstone.
    mutating func add(_ key: [UInt8], lockIndex: UInt64, _ state: inout CatalogState) throws {
        if isFirstAtRevision || state.goneFloor >= revision && state.goneKeys == pending.count {
            pending.append((key, lockIndex))
        } else {
            let deletion: [UInt8] = Self.deletion(of: key, at: revision)
            try writeGone(key, lockIndex: lockIndex)
            try CatalogTable.deletions.put([], for: deletion, in: transaction)
            if compareBytes(deletion, oldest) < 0 { oldest = deletion }
        }
        state.goneKeys += 1
        guard state.goneKeys % Self.deletionsBetweenTrims == 0 else { return }
        if state.goneKeys > Self.limit { try raiseFloor(&state) }
        if state.goneFloor > 0 { try dropOldest(&state) }
    }

    /// Removes the tombstone of a key that exists again, if it has one.
    func remove(_ key: [UInt8], _ state: inout CatalogState) throws {
        if let gone: GoneKey = try stored(key) { try drop(key, gone, &state) }
    }

    /// Writes one table after the other, because the store inserts ascending keys without a search.
    func finish() throws {
        for (key, lockIndex) in pending { try writeGone(key, lockIndex: lockIndex) }
        for (key, _) in pending {
            try CatalogTable.deletions.put([], for: Self.deletion(of: key, at: revision), in: transaction)
        }
    }

    /// From now on, the older half of the tombstones is dropped little by little.
    private func raiseFloor(_ state: inout CatalogState) throws {
        var remaining = Int(Self.limit / 2)
        try CatalogTable.deletions.visit(atOrAfter: oldest, in: transaction) { row, _ in
            remaining -= 1
            if remaining == 0 { state.goneFloor = max(state.goneFloor, row.bigEndian(Int64.self, at: 0)) }
            return remaining > 0
        }
        if remaining > 0, remaining <= pending.count { state.goneFloor = max(state.goneFloor, revision) }
    }

    private mutating func dropOldest(_ state: inout CatalogState) throws {
        var old: [(key: [UInt8], deleted: Int64)] = []
        if state.goneKeys != pending.count {
            try CatalogTable.deletions.visit(atOrAfter: oldest, in: transaction) { row, _ in
                let deleted: Int64 = row.bigEndian(Int64.self, at: 0)
                guard deleted <= state.goneFloor, old.count < Self.droppedAtOnce else { return false }
                old.append(([UInt8](row[8...]), deleted))
                return true
            }
        }
        if let last = old.last { oldest = Self.deletion(of: last.key, at: last.deleted) }
        for (key, _) in old {
            guard let gone: GoneKey = try stored(key) else {
                throw StoreError(.damaged, "a deletion is kept of a key that was not deleted")
            }
            state.lockFloor = max(state.lockFloor, gone.lockIndex)
            try drop(key, gone, &state)
        }
        guard state.goneFloor >= revision else { return }
        let count: Int = min(Self.droppedAtOnce - old.count, pending.count)
        state.lockFloor = pending.prefix(count).reduce(state.lockFloor) { max($0, $1.lockIndex) }
        state.goneKeys -= Int64(count)
        pending.removeFirst(count)
    }

    private func stored(_ key: [UInt8]) throws -> GoneKey? {
        try CatalogTable.gone.withValue(of: key, in: transaction) { try GoneKey(tableValue: $0) }
    }

    private func writeGone(_ key: [UInt8], lockIndex: UInt64) throws {
        try CatalogTable.gone.put(
            GoneKey(deleted: revision, lockIndex: lockIndex).tableValue, for: key, in: transaction)
    }

    private func drop(_ key: [UInt8], _ gone: GoneKey, _ state: inout CatalogState) throws {
        try CatalogTable.gone.remove(key, in: transaction)
        try CatalogTable.deletions.remove(Self.deletion(of: key, at: gone.deleted), in: transaction)
        state.goneKeys -= 1
    }

    private static func deletion(of key: [UInt8], at revision: Int64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(8 + key.count)
        bytes.appendBigEndian(revision)
        bytes += key
        return bytes
    }
}
