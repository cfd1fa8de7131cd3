/// Translates between the keys that a program uses and those in the store, which begin with ``ClientSettings/keyPrefix``.
struct KeyPrefix: Sendable {
    let bytes: [UInt8]

    /// The empty key stays empty, so that the server refuses it.
    func stored(_ key: [UInt8]) -> [UInt8] { bytes.isEmpty || key.isEmpty ? key : bytes + key }

    func stored(_ keys: Keys) -> Keys {
        guard !bytes.isEmpty else { return keys }
        return Keys(
            start: stored(keys.start), end: keys.end == [0] ? Keys.prefix(bytes).end : stored(keys.end))
    }

    func remove(from entry: inout Entry) { entry.key.removeFirst(min(bytes.count, entry.key.count)) }

    func remove(from entries: inout [Entry]) {
        guard !bytes.isEmpty else { return }
        for index in entries.indices { remove(from: &entries[index]) }
    }

    func remove(from events: inout [WatchEvent]) {
        guard !bytes.isEmpty else { return }
        for index in events.indices {
            remove(from: &events[index].entry)
            events[index].previous = events[index].previous.map(removed(from:))
        }
    }

    func removed(from result: TransactionResult) -> TransactionResult {
        guard !bytes.isEmpty else { return result }
        var result: TransactionResult = result
        result.steps = result.steps.map { step in
            switch step {
            case .get(var page):
                remove(from: &page.entries)
                return .get(page)
            case .put(let previous): return .put(previous: previous.map(removed(from:)))
            case .delete(let count, let previous):
                return .delete(count: count, previous: previous.map(removed(from:)))
            case .transaction(let inner): return .transaction(removed(from: inner))
            }
        }
        return result
    }

    private func removed(from entry: Entry) -> Entry {
        var entry: Entry = entry
        remove(from: &entry)
        return entry
    }
}
