import Coordination
import Synchronization

/// Remembers the count of the latest page of each paged list, so that the cost of a whole list is linear.
///
/// All connections share it, because a client may send each page over another one. A list that is not remembered
/// gets the same response at a higher cost.
final class PageCounts: Sendable {
    static let maxLists: Int = 256
    static let maxKeyBytes: Int = 4_096

    /// Oldest first.
    private let pages: Mutex<[RangeCount]> = Mutex([])

    /// The page of the same list that begins closest before the query.
    func page(before query: RangeQuery) -> RangeCount? {
        guard query.revision > 0, query.range.end != nil else { return nil }
        return pages.withLock { pages in Self.position(before: query, in: pages).map { pages[$0] } }
    }

    /// Call this for a response after which more keys remain.
    /// - Parameter latestRevision: the revision in the response's header.
    func remember(_ query: RangeQuery, count: Int64, latestRevision: Int64) {
        // Kubernetes asks for one key of a range to learn the revision, and never for the next page.
        guard query.limit > 1, let end: [UInt8] = query.range.end,
            max(query.range.key.count, end.count) <= Self.maxKeyBytes
        else { return }
        var pinned: RangeQuery = query
        if pinned.revision <= 0 { pinned.revision = latestRevision }
        pages.withLock { pages in
            if let earlier: Int = Self.position(before: pinned, in: pages) { pages.remove(at: earlier) }
            if pages.count == Self.maxLists { pages.removeFirst() }
            pages.append(RangeCount(range: pinned.range, revision: pinned.revision, count: count))
        }
    }

    private static func position(before query: RangeQuery, in pages: [RangeCount]) -> Int? {
        pages.indices.filter { pages[$0].precedes(query) }
            .max { pages[$0].range.key.lexicographicallyPrecedes(pages[$1].range.key) }
    }
}

extension KeyValueReader {
    /// As `range(_:)`, for a query that may be a page of a list.
    func range(_ query: RangeQuery, counting counts: PageCounts) throws -> RangeResult {
        let result: RangeResult = try following(counts.page(before: query)).range(query)
        if result.more { counts.remember(query, count: result.count, latestRevision: result.revision) }
        return result
    }

    /// As `plan(_:)`, for a query that may be a page of a list.
    func plan(_ query: RangeQuery, counting counts: PageCounts) throws -> RangePlan {
        let plan: RangePlan = try following(counts.page(before: query)).plan(query)
        if plan.more { counts.remember(query, count: plan.total, latestRevision: plan.revision) }
        return plan
    }
}
