import Automata

extension EtcdClient {
    /// All entries of a range now, and again after each change, in the order of their keys.
    ///
    /// Each array is what the store held at one revision. A slow reader skips states, and compaction does not end the sequence.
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

    init(of keys: Keys, by client: EtcdClient, _ view: @escaping @Sendable ([Entry]) -> Value) {
        (self.client, self.keys, self.view) = (client, keys, view)
    }

    func next() async throws -> Value {
        while true {
            do {
                if let watch { apply(try await watch.reader.next()) } else { try await load() }
            } catch let error as ClientError where error.code == .compacted {
                watch = nil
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
            return (entries, try await client.watch(keys, from: revision + 1))
        }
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
