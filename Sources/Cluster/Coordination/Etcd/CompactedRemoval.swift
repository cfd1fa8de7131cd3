/// One bounded step of the physical removal of compacted versions.
///
/// It walks history, not the index, so that the work is proportional to what happened since the last compaction and
/// not to the number of keys. For each event up to the compact revision C, a search finds the version that a read of
/// its key at C returns:
///
/// - If that is a newer version, the event goes together with the versions between the two. They are neighbors in the
///   index, so one search and one changed page serve all of them.
/// - Otherwise the key's older versions go, and so does the event if it is a deletion before C. A deletion at C stays
///   for watchers that start at C.
///
/// A removed row stays in memory until the next flush, and a cursor has to step over it. Only the second case passes
/// such rows in the index, once for each key, and the walk through history counts them as work.
///
/// An event at C itself never goes: the next compaction begins with it. So the last event of all is never removed, and
/// history tells the store's revision.
struct CompactedRemoval {
    private struct Event {
        var position: HistoryPosition
        /// What the versions of its key begin with in the index.
        var prefix: [UInt8]
        var isDeletion: Bool
    }

    /// Stepping over the removed rows of this many revisions counts as one unit.
    private static let revisionsPerUnit: Int64 = 32

    private let transaction: any OrderedTransaction
    private let target: Int64
    private let limit: Int
    /// A version of etcd counts two units, and a change of another API one.
    private var work: Int = 0
    private var indexKey: [UInt8] = []
    private(set) var removed: Int = 0

    init(transaction: any OrderedTransaction, target: Int64, limit: Int) {
        self.transaction = transaction
        self.target = target
        self.limit = limit
    }

    /// The most versions of a key that one search takes, unless they are all of one revision.
    private var versionsPerSearch: Int { max(1, min(limit / 2, 128)) }

    /// Deals with the events from `next` on, which it moves; true when none is left.
    mutating func run(from next: inout HistoryPosition) throws -> Bool {
        while work < limit {
            guard let event: Event = try nextEvent(from: &next) else { return work < limit }
            let replaced: [HistoryPosition] = try replacedVersions(from: event)
            for position in try replaced.isEmpty ? olderVersions(than: event) : replaced {
                try remove(position, of: event)
            }
            if replaced.isEmpty, event.isDeletion { try remove(event.position, of: event) }
            work += 2 * max(1, replaced.count)
        }
        return false
    }

    /// Moves `next` past etcd's next event. Nil if there is none, or none within the limit.
    private mutating func nextEvent(from next: inout HistoryPosition) throws -> Event? {
        let span = Int64(min(limit - work, 1 << 20)) * Self.revisionsPerUnit
        let end = HistoryPosition(revision: min(next.revision + span, target + 1))
        let cursor: any OrderedCursor = try transaction.cursor(in: .history)
        end.withHistoryKey { cursor.confine(before: [UInt8]($0)) }
        var hasRow: Bool = try next.withHistoryKey { try cursor.seek(atOrAfter: $0) }
        while hasRow {
            let position = try HistoryPosition(historyKey: cursor.key)
            guard position.revision <= target, work < limit else { return nil }
            work += Int(min(position.revision - next.revision, span) / Self.revisionsPerUnit)
            next = HistoryPosition(revision: position.revision, sub: position.sub + 1)
            let record: UnsafeRawBufferPointer = cursor.value
            if ChangeRecord.isUnmarked(record) {
                var prefix: [UInt8] = []
                IndexKey.append(prefixOf: try ChangeRecord.key(of: record), to: &prefix)
                return Event(
                    position: position, prefix: prefix,
                    isDeletion: try ChangeRecord.kind(of: record) == .delete)
            }
            work += 1
            hasRow = try cursor.next()
        }
        // The cursor has stopped at a removed row beyond `end`.
        if end.revision <= target { (next, work) = (max(next, end), limit) }
        return nil
    }

    /// The event and some of its key's next versions, all of which a newer one up to the compact revision has replaced.
    /// It is empty if a read at the compact revision finds the event.
    private mutating func replacedVersions(from event: Event) throws -> [HistoryPosition] {
        let cursor: any OrderedCursor = try transaction.cursor(in: .index)
        cursor.confine(toPrefix: event.prefix)
        var newest: Int64 = target
        searching: while true {
            var versions: [HistoryPosition] = []
            setIndexKey(HistoryPosition(revision: newest, sub: .max), of: event)
            var hasRow: Bool = try cursor.seek(atOrAfter: indexKey)
            while hasRow, let position = try position(at: cursor, of: event), event.position < position {
                if versions.count == versionsPerSearch, versions[0].revision > event.position.revision {
                    // The oldest go first, so that no later search has to pass them.
                    newest = event.position.revision + (versions[0].revision - position.revision) / 2
                    continue searching
                }
                versions.append(position)
                hasRow = try cursor.next()
            }
            versions.append(event.position)
            if newest == target { versions.removeFirst() }
            return versions
        }
    }

    private mutating func olderVersions(than event: Event) throws -> [HistoryPosition] {
        let cursor: any OrderedCursor = try transaction.cursor(in: .index)
        cursor.confine(toPrefix: event.prefix)
        setIndexKey(event.position, of: event)
        var (older, hasRow): ([HistoryPosition], Bool) = ([], try cursor.seek(atOrAfter: indexKey))
        while hasRow, let position: HistoryPosition = try position(at: cursor, of: event) {
            if position < event.position { older.append(position) }
            hasRow = try cursor.next()
        }
        return older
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
