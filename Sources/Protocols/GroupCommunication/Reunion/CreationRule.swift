/// When a process that finds no group of its name creates one.
public struct CreationRule: Hashable, Sendable {
    private let name: String

    /// When a majority of the seeds respond, or all others refuse the connection. A silent seed may be a member of a
    /// group behind a network partition.
    public static let majority = CreationRule(name: "majority")
    /// The first seed also creates the group alone after 2 s, as in release 0.4. If it restarts during a partition,
    /// there are two groups, and the multicasts of one are lost when they merge.
    public static let firstSeed = CreationRule(name: "first-seed")
    /// Any process creates or re-creates a group after 2 s. `DurableLog` decides which of them may deliver.
    package static let always = CreationRule(name: "always")
}
