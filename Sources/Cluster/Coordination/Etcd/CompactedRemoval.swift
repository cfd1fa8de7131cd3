/// One bounded step of the physical removal of compacted versions.
///
/// It walks history, not the index, so that the work is proportional to what happened since the last compaction and
/// not to the number of keys. For each event up to the compact revision C, one search finds the version that a read of
/// its key at C returns:
///
/// - If that is a newer version, the event goes.
/// - Otherwise the key's older versions go, and so does the event if it is a deletion before C. A deletion at C stays
///   for watchers that start at C.
///
/// A removed row stays in memory until the next flush, and a cursor has to step over it. Nothing newer than the event at
/// hand is ever removed, so neither the walk nor the search meets such rows. Only the second case does, once for each key.
/// It removes at most one version, the one that the previous compaction kept.
///
/// An event at C itself never goes: the next compaction begins with it. So the last event of all is never removed, and
/// history tells the store's revision.
struct CompactedRemoval {
    private struct Event {
        let position: HistoryPosition
        /// What the index keys of all versions of its key begin with.
        let prefix: [UInt8]
        let isDeletion: Bool
    }

    private let transaction: any OrderedTransaction
    private let target: Int64
    /// An event of etcd counts two units, and a change of another API one.
    private let limit: Int
    private var indexKey: [UInt8] = []
    private(set) var removed: Int = 0

    init(transaction: any OrderedTransaction, target: Int64, limit: Int) {
        self.transaction = transaction
        self.target = target
        self.limit = limit
    }

    /// Deals with the events from `next` on, which it moves; true when none is left.
    mutating func run(from next: inout HistoryPosition) throws -> Bool {
        let (events, isLast): ([Event], Bool) = try readEvents(from: &next)
        for event: Event in events { try removeUnreadableVersions(at: event) }
        return isLast
    }

    /// Reads etcd's events up to the limit, and moves `next` past them and the changes of other APIs between them.
    private func readEvents(from next: inout HistoryPosition) throws -> (events: [Event], isLast: Bool) {
        var events: [Event] = []
        var work: Int = 0
        let cursor: any OrderedCursor = try transaction.sharedCursor(in: .history)
        var hasRow: Bool = try next.withHistoryKey { try cursor.seek(atOrAfter: $0) }
        while hasRow {
            let position = try HistoryPosition(historyKey: cursor.key)
            guard position.revision <= target else { break }
            guard work < limit else { return (events, false) }
            work += 1
            let record: UnsafeRawBufferPointer = cursor.value
            if ChangeRecord.isUnmarked(record) {
                work += 1
                var prefix: [UInt8] = []
                IndexKey.append(prefixOf: try ChangeRecord.key(of: record), to: &prefix)
                let isDeletion: Bool = try ChangeRecord.kind(of: record) == .delete
                events.append(Event(position: position, prefix: prefix, isDeletion: isDeletion))
            }
            next = HistoryPosition(revision: position.revision, sub: position.sub + 1)
            hasRow = try cursor.next()
        }
        return (events, true)
    }

    private mutating func removeUnreadableVersions(at event: Event) throws {
        let cursor: any OrderedCursor = try transaction.cursor(in: .index)
        cursor.confine(toPrefix: event.prefix)
        setIndexKey(HistoryPosition(revision: target, sub: .max), of: event)
        var hasRow: Bool = try cursor.seek(atOrAfter: indexKey)
        var older: [HistoryPosition] = []
        while hasRow, let position: HistoryPosition = try position(at: cursor, of: event) {
            if event.position < position { return try remove(event.position, of: event) }
            if position < event.position { older.append(position) }
            hasRow = try cursor.next()
        }
        for position: HistoryPosition in older { try remove(position, of: event) }
        if event.isDeletion { try remove(event.position, of: event) }
    }

    /// Nil if the cursor stands on another key.
    private func position(at cursor: any OrderedCursor, of event: Event) throws -> HistoryPosition? {
        let key: UnsafeRawBufferPointer = cursor.key
        return event.prefix.withUnsafeBytes { key.starts(withBytes: $0) }
            ? try IndexKey.position(of: key) : nil
    }

    /// Keeps a version at the compact revision.
    private mutating func remove(_ position: HistoryPosition, of event: Event) throws {
        guard position.revision < target else { return }
        removed += 1
        setIndexKey(position, of: event)
        try transaction.remove(indexKey, in: .index)
        try position.withHistoryKey { [transaction] in _ = try transaction.remove($0, in: .history) }
    }

    private mutating func setIndexKey(_ position: HistoryPosition, of event: Event) {
        indexKey.removeAll(keepingCapacity: true)
        indexKey.append(contentsOf: event.prefix)
        IndexKey.append(position, to: &indexKey)
    }
}
