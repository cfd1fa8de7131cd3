/// The places of changes in the order of one connection, which whoever serves the client gives them; see
/// `TreeActor.number`.
///
/// The changes of one connection travel without waiting for each other. Each names its own place and that of
/// the last change before it that was not refused, and the session keeps the place of its last change. So no
/// change takes effect without the earlier ones, whatever was lost on the way to a leader. A session that
/// moves to another connection gets a new number, and changes from the old connection are refused.
public struct ChangeOrder: Hashable, Sendable {
    private var last: Int64 = 0
    /// Those that were asked for and are not known to have been kept out of the log, ascending; of those that have had
    /// their turn there the latest alone.
    private var standing: [Int64] = []

    public init() {}

    public mutating func next() -> (number: Int64, predecessor: Int64) {
        let predecessor = standing.last ?? 0
        last += 1
        standing.append(last)
        return (last, predecessor)
    }

    /// It has taken effect, or the tree has refused it: so had those before it their turn.
    public mutating func onTurn(_ number: Int64) {
        standing.removeFirst(standing.firstIndex { $0 >= number } ?? standing.count)
    }

    /// It will never have a turn, as its client knows by now.
    public mutating func onKeptOut(_ number: Int64) { standing.removeAll { $0 == number } }
}
