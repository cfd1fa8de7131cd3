/// One bounded step of the physical removal of compacted versions.
///
/// It walks history, not the index, so that the work is proportional to what happened since the last compaction and
/// not to the number of keys. For each event up to the compact revision C:
///
/// - If its key has newer versions up to C, the event goes together with all of them but the newest. They are
///   neighbors in the index, so one search and one changed page serve many versions.
/// - Otherwise it is what a read at C finds. The key's older versions go, and so does the event if it is a deletion
///   before C. A deletion at C stays for watchers that start at C.
///
/// Only the second case looks at older versions, so it happens once for each key. The search has to step over the
/// rows that were removed since the last flush, and doing it for every event would take quadratic time.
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
    private let limit: Int
    /// Looking at a version counts one unit, and removing it another.
    private var work: Int = 0
    private var indexKey: [UInt8] = []
    private(set) var removed: Int = 0

    init(transaction: any OrderedTransaction, target: Int64, limit: Int) {
        self.transaction = transaction
        self.target = target
        self.limit = limit
    }

    /// Deals with the events from `next` on, which it moves; true when none is left.
    mutating func run(from next: inout HistoryPosition) throws -> Bool {
        while work < limit {
            guard let event: Event = try event(from: &next) else { return work < limit }
            if try !removeIfReplaced(event) {
                guard try removeOlderVersions(than: event) else { return false }
                if event.isDeletion, event.position.revision < target {
                    try remove(event.position, of: event)
                }
            }
            next = Self.position(after: event.position)
        }
        return false
    }

    /// Moves `next` to etcd's next event, past the changes of other APIs. Nil if there is none within the limit.
    private mutating func event(from next: inout HistoryPosition) throws -> Event? {
        let cursor: any OrderedCursor = try transaction.sharedCursor(in: .history)
        var stands: Bool = try next.withHistoryKey { try cursor.seek(atOrAfter: $0) }
        while stands, work < limit {
            let position = try HistoryPosition(historyKey: cursor.key)
            guard position.revision <= target else { break }
            work += 1
            let record: UnsafeRawBufferPointer = cursor.value
            if ChangeRecord.isUnmarked(record) {
                next = position
                var prefix: [UInt8] = []
                IndexKey.append(prefixOf: try ChangeRecord.key(of: record), to: &prefix)
                return Event(
                    position: position, prefix: prefix,
                    isDeletion: try ChangeRecord.kind(of: record) == .delete)
            }
            next = Self.position(after: position)
            stands = try cursor.next()
        }
        return nil
    }

    /// Returns false if the event is its key's newest version up to the compact revision. What the limit leaves of the
    /// newer versions is met again in history.
    private mutating func removeIfReplaced(_ event: Event) throws -> Bool {
        var versions: [HistoryPosition] = [event.position]
        let cursor: any OrderedCursor = try cursor(for: event)
        var stands: Bool = try cursor.seek(before: indexKey)
        while stands, let position = try position(at: cursor, of: event), position.revision <= target {
            versions.append(position)
            guard work + 2 * versions.count <= limit else { break }
            stands = try cursor.previous()
        }
        guard versions.count > 1 else { return false }
        work += 2 * (versions.count - 1) - 1
        // In the order of the index, where each removal then needs no search.
        for position: HistoryPosition in versions.dropLast().reversed() where position.revision < target {
            try remove(position, of: event)
        }
        return true
    }

    /// False when the limit was reached first: the event is then to be looked at again.
    private mutating func removeOlderVersions(than event: Event) throws -> Bool {
        var versions: [HistoryPosition] = []
        let cursor: any OrderedCursor = try cursor(for: event)
        var stands: Bool = try cursor.seek(atOrAfter: indexKey)
        while stands, let position = try position(at: cursor, of: event) {
            if position < event.position, position.revision < target { versions.append(position) }
            if work + versions.count > limit { break }
            stands = try cursor.next()
        }
        work += versions.count
        for position: HistoryPosition in versions { try remove(position, of: event) }
        return work <= limit
    }

    /// A cursor for the versions of the event's key. Leaves the event's index key in `indexKey`.
    private mutating func cursor(for event: Event) throws -> any OrderedCursor {
        setIndexKey(event.position, of: event)
        let cursor: any OrderedCursor = try transaction.cursor(in: .index)
        cursor.confine(toPrefix: event.prefix)
        return cursor
    }

    /// Nil if the cursor stands on another key.
    private func position(at cursor: any OrderedCursor, of event: Event) throws -> HistoryPosition? {
        let key: UnsafeRawBufferPointer = cursor.key
        return event.prefix.withUnsafeBytes { key.starts(withBytes: $0) }
            ? try IndexKey.position(of: key) : nil
    }

    private mutating func remove(_ position: HistoryPosition, of event: Event) throws {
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

    private static func position(after position: HistoryPosition) -> HistoryPosition {
        HistoryPosition(revision: position.revision, sub: position.sub + 1)
    }
}
