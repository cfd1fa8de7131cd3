extension EtcdClient {
    /// A range in pages of `size` keys, all at the revision of the first. A page is fetched when the loop asks for it.
    ///
    /// The sequence throws ``ClientError/Code/compacted`` if that revision is given up meanwhile.
    public func pages(
        of keys: Keys, size: Int = 1000, consistency: Consistency = .linearizable, withoutValues: Bool = false
    ) -> Pages {
        let first = RangeRequest(
            keys: keys, limit: max(1, size), consistency: consistency, withoutValues: withoutValues)
        return Pages(client: self, request: first)
    }
}

/// The pages of a range. An empty range has one empty page, which tells the revision.
public struct Pages: AsyncSequence, AsyncIteratorProtocol, Sendable {
    let client: EtcdClient
    var request: RangeRequest?

    public func makeAsyncIterator() -> Pages { self }

    public mutating func next() async throws -> Page? {
        guard var asked = request else { return nil }
        let page = try await client.range(asked)
        request = nil
        if page.hasMore, let last = page.entries.last {
            asked.keys = Keys(start: last.key + [0], end: asked.keys.end)
            asked.consistency = .at(page.revision)
            request = asked
        }
        return page
    }
}
