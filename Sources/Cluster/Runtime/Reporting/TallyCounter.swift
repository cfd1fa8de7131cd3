import Coordination
import Synchronization

/// Readings of the tallies of all families: each counted once in the background, and kept by what is applied since.
final class TallyCounter: Sendable {
    struct Beginning: Sendable { fileprivate let number: UInt64 }

    private struct State {
        var beginning: UInt64 = 0
        /// Nil until they are counted.
        var counted: [Int]?
        /// Since the count began.
        var growth: [Int]
    }

    private let tallies: [(space: SpaceID, tally: Tally)]
    private let state: Mutex<State>

    init(_ families: [any Space.Type]) {
        tallies = families.flatMap { family in family.tallies.map { (family.id, $0) } }
        state = Mutex(State(growth: Array(repeating: 0, count: tallies.count)))
    }

    /// All are to be counted as they are now; an earlier count means nothing any more.
    func begin() -> Beginning {
        state.withLock { state in
            state = State(
                beginning: state.beginning + 1, growth: Array(repeating: 0, count: tallies.count))
            return Beginning(number: state.beginning)
        }
    }

    /// - Parameter reader: sees what there was when the count began.
    func count(_ beginning: Beginning, in reader: any OrderedReader) throws {
        let counted = try tallies.map { try $0.tally.count(reader) }
        state.withLock { if $0.beginning == beginning.number { $0.counted = counted } }
    }

    func note(_ changes: [Change]) {
        for (index, entry) in tallies.enumerated() {
            var growth = 0
            // In place, because a copy of a change counts references in memory that another core has just written.
            changes.withUnsafeBufferPointer { changes in
                for place: Int in changes.indices where changes[place].space == entry.space {
                    growth += entry.tally.growth(changes[place])
                }
            }
            if growth != 0 { state.withLock { $0.growth[index] += growth } }
        }
    }

    var readings: [ServiceMetric] {
        state.withLock { state in
            guard let counted = state.counted else { return [] }
            return tallies.indices.map { index in
                ServiceMetric(
                    name: tallies[index].tally.name,
                    value: .gauge(Double(counted[index] + state.growth[index])))
            }
        }
    }
}
