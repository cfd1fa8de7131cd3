import Automata

/// How much of a family's past is kept in history, for watchers that are behind: at least the last changes of `least`
/// bytes and at most twice as many. It moves on every member at the same place of the log.
struct HistoryWindow: Hashable, Sendable {
    /// Some 60,000 changes as clients make them. Paths may be long and access may be much: a number of changes would
    /// bound nothing.
    static let least: Int64 = 8 << 20

    /// Changes below this revision are given up; 0 while none is.
    var floor: Int64 = 0
    /// The next floor.
    var mark: Int64 = 0
    /// Of the changes since the mark.
    var bytes: Int64 = 0

    /// Changes of that many bytes are recorded at the revision. Whether there is something to give up now.
    mutating func pass(_ recorded: Int64, at revision: Int64) -> Bool {
        bytes += recorded
        guard bytes >= Self.least else { return false }
        (floor, mark, bytes) = (mark, revision, 0)
        return floor > 0
    }
}

extension HistoryWindow {
    private static let changesPerLook = 256

    /// Removes what a family's part of history has given up, for about `limit` changes that are looked at; false when nothing is
    /// left. See `Space.removeCompacted`.
    ///
    /// - Parameter progress: tells up to which revision that is done. It is each member's own.
    static func removePassed(
        of space: SpaceID, before floor: Int64, progress: FamilyTable, limit: Int,
        in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool {
        var next = HistoryPosition(revision: try number(at: [], in: progress, transaction))
        guard next.revision < floor else { return false }
        // Within a large revision, a second row under that revision tells how many of its changes are done.
        let partKey: [UInt8] = encoded(next.revision)
        next.sub = UInt32(clamping: try number(at: partKey, in: progress, transaction))
        if next.sub > 0 { try progress.remove(partKey, in: transaction) }
        var work = 0
        while work < max(limit, 1) {
            let look = try changes(of: space, from: next, before: floor, in: transaction)
            for position in look.own {
                try position.withHistoryKey { _ = try transaction.remove($0, in: .history) }
            }
            removed += look.own.count
            work += changesPerLook
            next = look.next
            if next.revision == floor { break }
        }
        try progress.put(encoded(next.revision), for: [], in: transaction)
        if next.sub > 0 {
            try progress.put(encoded(Int64(next.sub)), for: encoded(next.revision), in: transaction)
        }
        return next.revision < floor
    }

    private static func encoded(_ number: Int64) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) }
    }

    /// 0 before anything is removed.
    private static func number(at key: [UInt8], in progress: FamilyTable, _ reader: any OrderedReader) throws
        -> Int64
    {
        try progress.withValue(of: key, in: reader) { row in
            guard row.count == 8 else { throw StoreError(.damaged, "a revision is not stored as 8 bytes") }
            return row.bigEndian(Int64.self, at: 0)
        } ?? 0
    }

    /// Some changes in order: where the family's stand, and where to go on. Only a large revision is divided.
    private static func changes(
        of space: SpaceID, from start: HistoryPosition, before end: Int64, in reader: any OrderedReader
    ) throws -> (own: [HistoryPosition], next: HistoryPosition) {
        var found: [HistoryPosition] = []
        var seen = 0
        var last = start.revision
        let cursor = try reader.sharedCursor(in: .history)
        var stands = try start.withHistoryKey { try cursor.seek(atOrAfter: $0) }
        while stands {
            let position = try HistoryPosition(historyKey: cursor.key)
            guard position.revision < end else { break }
            if seen >= changesPerLook, position.revision > last {
                return (found, HistoryPosition(revision: position.revision))
            }
            if seen >= 2 * changesPerLook { return (found, position) }
            last = position.revision
            seen += 1
            if cursor.value.first == space.rawValue { found.append(position) }
            stands = try cursor.next()
        }
        return (found, HistoryPosition(revision: end))
    }
}
