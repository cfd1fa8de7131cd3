/// A set of pairs, in which all with the same first part are found together.
struct SortedPairs<First: Comparable & Hashable & Sendable, Second: Comparable & Hashable & Sendable>:
    Hashable, Sendable
{
    private struct Pair: Comparable, Hashable {
        let first: First
        let second: Second

        static func < (a: Pair, b: Pair) -> Bool {
            a.first == b.first ? a.second < b.second : a.first < b.first
        }
    }

    private var pairs = SortedChunks<Pair, Bool>()

    var least: (first: First, second: Second)? { pairs.first.map { ($0.key.first, $0.key.second) } }

    func contains(_ first: First, _ second: Second) -> Bool {
        pairs[Pair(first: first, second: second)] != nil
    }

    mutating func insert(_ first: First, _ second: Second) {
        pairs[Pair(first: first, second: second)] = true
    }

    mutating func remove(_ first: First, _ second: Second) {
        pairs.remove(Pair(first: first, second: second))
    }

    /// In order.
    func all(of first: First, limit: Int = .max) -> [Second] {
        var found: [Second] = []
        let isReached = { (pair: Pair) in pair.first >= first }
        pairs.visit(from: isReached) { pair, _ in
            guard pair.first == first else { return false }
            found.append(pair.second)
            return found.count < limit
        }
        return found
    }

    mutating func removeAll(of first: First) -> [Second] {
        let removed = all(of: first)
        for second in removed { remove(first, second) }
        return removed
    }
}
