/// Plans a range in key order, a part at a time, so that it reads each value once and its memory does not grow
/// with the range. The query must not sort or filter, and every call must get a reader of the same view.
package struct RangeScan {
    /// What a pair counts for beside its key and value.
    private static let pairOverheadBytes: Int = 32

    /// What has not been planned yet.
    private var rest: RangeQuery
    private var plannedCount: Int64 = 0
    /// The view's revision. To find it, a reader steps back over every change in memory that is newer than the view.
    private var viewRevision: Int64?
    package private(set) var isComplete: Bool = false

    package init(_ query: RangeQuery) { rest = query }

    /// The next pairs, of about `bytes` together. Only the last part has `more` and `total`.
    /// Throws `KeyValueRefusal` like `KeyValueReader.range`.
    package mutating func next(bytes: Int, in reader: KeyValueReader) throws -> RangePlan {
        guard rest.range.end != nil, !rest.countOnly else {
            isComplete = true
            return try reader.plan(rest)
        }
        let current: Int64 = try viewRevision ?? reader.revision()
        viewRevision = current
        var walk = try VersionWalk(
            over: rest.range, at: try reader.readRevision(of: rest, current: current), in: reader.reader)
        var (records, keys, size): ([RangePlan.Record], [RangeEntry], Int) = ([], [], 0)
        var remaining: Int64 = 0
        while true {
            guard let version: Version = try walk.next() else {
                isComplete = true
                break
            }
            let isAtLimit: Bool = rest.limit > 0 && plannedCount == rest.limit
            if isAtLimit || size >= bytes {
                rest.range.key = walk.userKey
                if isAtLimit {
                    (rest.countOnly, isComplete) = (true, true)
                    remaining = try reader.range(rest).count
                }
                break
            }
            plannedCount += 1
            if rest.keysOnly {
                keys.append(RangeEntry(version: version, key: walk.userKey))
                size += keys[keys.count - 1].key.count + Self.pairOverheadBytes
            } else {
                let record: UnsafeRawBufferPointer = try reader.record(at: version.position)
                records.append(RangePlan.Record(bytes: record, revision: version.position.revision))
                size += record.count + Self.pairOverheadBytes
            }
        }
        let total: Int64 = isComplete ? plannedCount + remaining : 0
        return rest.keysOnly
            ? RangePlan(keys: keys, more: remaining > 0, total: total, revision: current)
            : RangePlan(records: records, more: remaining > 0, total: total, revision: current)
    }
}
