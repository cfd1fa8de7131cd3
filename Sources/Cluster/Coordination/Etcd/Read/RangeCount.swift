/// The number of keys that a range had at a revision. It never changes, because history does not.
///
/// Each page of a list reports how many keys remain, and the stored `KeyCounts` cover only the latest revision.
/// With the count of an earlier page, a read steps over the keys since that page instead of all that remain.
package struct RangeCount: Hashable, Sendable {
    package let range: KeyRange
    package let revision: Int64
    package let count: Int64

    package init(range: KeyRange, revision: Int64, count: Int64) {
        self.range = range
        self.revision = revision
        self.count = count
    }

    /// Whether the query reads the same range at the same revision, from the same key or a later one.
    package func precedes(_ query: RangeQuery) -> Bool {
        query.revision == revision && query.range.end == range.end
            && compareBytes(range.key, query.range.key) <= 0
    }

    /// The number of keys of the range from `start` on, which must be in the range.
    func remaining(from start: [UInt8], in reader: any OrderedReader, within allowance: WorkAllowance?) throws
        -> Int64
    {
        // To a walk, an empty end would mean no end.
        guard start != range.key else { return count }
        var remaining: Int64 = count
        var walk = try VersionWalk(
            over: KeyRange(key: range.key, end: start), at: revision, in: reader, within: allowance)
        while try walk.next() != nil { remaining -= 1 }
        return remaining
    }
}
