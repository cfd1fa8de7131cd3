/// A change of one key.
public struct WatchEvent: Hashable, Sendable {
    public enum Kind: Hashable, Sendable { case put, delete }

    public internal(set) var kind = Kind.put
    /// Of a deleted key it has the key and the revision only.
    public internal(set) var entry = Entry()
    /// What the change has replaced, where the watch asks for that.
    public internal(set) var previous: Entry?

    public var revision: Int64 { entry.modified }
}

extension EtcdClient {
    /// Every change of the keys, once and in order, from a revision on or from the moment at which this call returns.
    ///
    /// The watch goes on at another server by itself, however long that takes. If the history that it needs is compacted by then,
    /// it throws ``ClientError/Code/compacted`` with ``ClientError/compactRevision``. So it does if the cluster's revision has gone
    /// back, as after a restore from a backup. It ends when it is let go.
    public func watch(_ keys: Keys, from revision: Int64? = nil, withPrevious: Bool = false) async throws
        -> Watch
    {
        if let revision, revision < 1 {
            throw ClientError(.invalid, "the revision must be at least 1, not \(revision)")
        }
        let reader = WatchReader(of: keys, from: revision ?? 0, withPrevious: withPrevious, by: self)
        try await reader.open(until: settings.deadline)
        return Watch(reader: reader)
    }
}

/// The events of a watch, for one reader. A reader that is slow holds the server back and takes no more than a few MiB.
///
/// A loop over the watch or its ``batches`` continues with the first event that no earlier loop has received.
public struct Watch: AsyncSequence, Sendable {
    let reader: WatchReader

    /// The same events in arrays, each with all events of one or more whole revisions.
    public var batches: some AsyncSequence<[WatchEvent], any Error> & Sendable {
        AsyncThrowingStream { [reader] in try await reader.next() }
    }

    public struct AsyncIterator: AsyncIteratorProtocol {
        let reader: WatchReader

        public mutating func next() async throws -> WatchEvent? {
            while true {
                if let event = reader.takeUnread() { return event }
                try await reader.refillUnread()
            }
        }
    }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(reader: reader) }
}
