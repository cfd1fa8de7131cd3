import Automata

extension EtcdClient {
    /// All entries of a range now, and again after each change, in the order of their keys.
    ///
    /// Each array is what the store held at one revision. A slow reader skips states, and compaction does not end the sequence.
    /// After a lost connection the range is read again, because the cluster may have been restored from a backup.
    public func follow(_ keys: Keys) -> some AsyncSequence<[Entry], any Error> & Sendable {
        follow(keys) { $0 }
    }

    /// Tells what `view` makes of the entries, whenever that differs from the time before.
    func follow<Value: Equatable & Sendable>(_ keys: Keys, _ view: @escaping @Sendable ([Entry]) -> Value)
        -> AsyncThrowingStream<Value, any Error>
    {
        let copy = RangeCopy(of: keys, by: self, view)
        return AsyncThrowingStream { .some(try await copy.next()) }
    }
}

/// A copy of a range: read once, and then kept up to date by a watch.
private actor RangeCopy<Value: Equatable & Sendable> {
    private let client: EtcdClient
    private let keys: Keys
    private let view: @Sendable ([Entry]) -> Value
    private var entries: [Entry] = []
    private var watch: Watch?
    private var told: Value?
    private var loadedAt: Instant = .zero
    private var backoff: Backoff = Backoff()

    init(of keys: Keys, by client: EtcdClient, _ view: @escaping @Sendable ([Entry]) -> Value) {
        (self.client, self.keys, self.view) = (client, keys, view)
    }

    func next() async throws -> Value {
        while true {
            do {
                if let watch { apply(try await watch.reader.next()) } else { try await load() }
            } catch let error as ClientError where error.code == .compacted {
                watch = nil
                var next: Backoff = client.clock.now.since(loadedAt) > .seconds(1) ? Backoff() : backoff
                try await next.pause(on: client.clock)
                backoff = next
                continue
            }
            let value = view(entries)
            guard told != .some(value) else { continue }
            told = .some(value)
            return value
        }
    }

    private func load() async throws {
        (entries, watch) = try await client.persistently { @Sendable [client, keys] in
            var (entries, revision) = ([Entry](), Int64(0))
            for try await page in client.pages(of: keys) {
                entries += page.entries
                revision = page.revision
            }
            let reader: WatchReader = WatchReader(
                of: keys, from: revision + 1, withPrevious: false, resumes: false, by: client)
            try await reader.open(until: client.settings.deadline)
            return (entries, Watch(reader: reader))
        }
        loadedAt = client.clock.now
    }

    private func apply(_ events: [WatchEvent]) {
        for event in events {
            let old = entries.sortedRange(of: ByteOrder(key: event.entry.key)) { ByteOrder(key: $0.key) }
            entries.replaceSubrange(old, with: event.kind == .put ? [event.entry] : [])
        }
    }
}

private struct ByteOrder: Comparable {
    let key: [UInt8]

    static func < (a: ByteOrder, b: ByteOrder) -> Bool { a.key.lexicographicallyPrecedes(b.key) }
}
