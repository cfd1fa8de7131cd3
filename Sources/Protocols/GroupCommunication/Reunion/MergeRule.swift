/// Which of two groups of one name stays when they find each other, where their members' precedence does not
/// decide it and neither is a founder that has always been alone. The members of the other join it.
public struct MergeRule: Hashable, Sendable, CustomStringConvertible {
    public let description: String

    /// The one that was founded first; of a group and one that was founded again with its state, the former.
    public static let older = MergeRule(description: "older")
    /// The one with more members, and of two with as many the older.
    public static let larger = MergeRule(description: "larger")

    /// Whether the group of the one stays where it meets that of the other.
    func prefers(_ one: Standing, to other: Standing) -> Bool {
        guard let ours = one.lineage, let theirs = other.lineage else { return false }
        if one.hasHistory != other.hasHistory { return one.hasHistory }
        if one.precedence != other.precedence { return one.precedence > other.precedence }
        // A founder that has always been alone gives way to a group that has had members.
        let areLone = (one.view?.number == 1, other.view?.number == 1)
        if areLone.0 != areLone.1 { return areLone.1 }
        let sizes = (one.view?.members.count ?? 0, other.view?.members.count ?? 0)
        if self == .larger, sizes.0 != sizes.1 { return sizes.0 > sizes.1 }
        return (ours.origin, ours.generation, ours.founder) < (
            theirs.origin, theirs.generation, theirs.founder
        )
    }
}
