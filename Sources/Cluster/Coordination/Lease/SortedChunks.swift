import Automata

/// A map sorted by key, as an array of short sorted arrays: what changes it moves only a few hundred entries,
/// however many there are.
package struct SortedChunks<Key: Comparable & Sendable, Value: Sendable>: Sendable {
    private static var capacity: Int { 256 }

    private struct Chunk: Sendable {
        var keys: [Key]
        var values: [Value]
    }

    /// None is empty.
    private var chunks: [Chunk] = []
    package private(set) var count = 0

    package init() {}

    package var first: (key: Key, value: Value)? { chunks.first.map { ($0.keys[0], $0.values[0]) } }

    package subscript(key: Key) -> Value? {
        get {
            guard let (chunk, place) = find(key) else { return nil }
            return chunks[chunk].values[place]
        }
        set {
            if let newValue { set(newValue, for: key) } else { remove(key) }
        }
    }

    /// In the order of the keys.
    package func visit(_ body: (Key, Value) throws -> Void) rethrows {
        for chunk in chunks { for (key, value) in zip(chunk.keys, chunk.values) { try body(key, value) } }
    }

    /// From the first key on of which `isReached` holds, as it must of all later ones, until `body` returns false.
    package func visit(from isReached: (Key) -> Bool, _ body: (Key, Value) -> Bool) {
        let start = chunks.indices.partitionPoint { !isReached(chunks[$0].keys[chunks[$0].keys.count - 1]) }
        for chunk in chunks[start...] {
            let first = chunk.keys.indices.partitionPoint { !isReached(chunk.keys[$0]) }
            for place in first..<chunk.keys.count where !body(chunk.keys[place], chunk.values[place]) {
                return
            }
        }
    }

    /// Changes a value where it is, if there is one.
    package mutating func change(_ key: Key, _ body: (inout Value) -> Void) {
        if let (chunk, place) = find(key) { body(&chunks[chunk].values[place]) }
    }

    private mutating func set(_ value: Value, for key: Key) {
        guard !chunks.isEmpty else {
            chunks = [Chunk(keys: [key], values: [value])]
            count = 1
            return
        }
        let chunk = chunk(for: key)
        let place = Self.lowerBound(chunks[chunk].keys, key)
        if place < chunks[chunk].keys.count, chunks[chunk].keys[place] == key {
            chunks[chunk].values[place] = value
            return
        }
        count += 1
        chunks[chunk].keys.insert(key, at: place)
        chunks[chunk].values.insert(value, at: place)
        guard chunks[chunk].keys.count > Self.capacity else { return }
        let half = chunks[chunk].keys.count / 2
        let upper = Chunk(
            keys: Array(chunks[chunk].keys[half...]), values: Array(chunks[chunk].values[half...]))
        chunks[chunk].keys.removeSubrange(half...)
        chunks[chunk].values.removeSubrange(half...)
        chunks.insert(upper, at: chunk + 1)
    }

    @discardableResult
    package mutating func remove(_ key: Key) -> Value? {
        guard let (chunk, place) = find(key) else { return nil }
        count -= 1
        chunks[chunk].keys.remove(at: place)
        let value = chunks[chunk].values.remove(at: place)
        if chunks[chunk].keys.isEmpty { chunks.remove(at: chunk) }
        return value
    }

    private func find(_ key: Key) -> (chunk: Int, place: Int)? {
        guard !chunks.isEmpty else { return nil }
        let chunk = chunk(for: key)
        let place = Self.lowerBound(chunks[chunk].keys, key)
        guard place < chunks[chunk].keys.count, chunks[chunk].keys[place] == key else { return nil }
        return (chunk, place)
    }

    /// The last chunk that does not begin after `key`, or the first.
    private func chunk(for key: Key) -> Int {
        max(chunks.indices.partitionPoint { chunks[$0].keys[0] <= key } - 1, 0)
    }

    private static func lowerBound(_ keys: [Key], _ key: Key) -> Int {
        keys.indices.partitionPoint { keys[$0] < key }
    }
}

// By what they hold, however that is cut into chunks.
extension SortedChunks: Equatable where Value: Equatable {
    package static func == (a: Self, b: Self) -> Bool {
        a.count == b.count && a.chunks.lazy.flatMap(\.keys).elementsEqual(b.chunks.lazy.flatMap(\.keys))
            && a.chunks.lazy.flatMap(\.values).elementsEqual(b.chunks.lazy.flatMap(\.values))
    }
}

extension SortedChunks: Hashable where Key: Hashable, Value: Hashable {
    package func hash(into hasher: inout Hasher) {
        visit {
            hasher.combine($0)
            hasher.combine($1)
        }
    }
}
