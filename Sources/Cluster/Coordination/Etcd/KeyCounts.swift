/// How many keys live in each stretch of the key-value space (see `StretchCounts`), and whether a store has that: one
/// that an earlier version of the program has written gets it before the first change.
///
/// A stretch has at most 1,024 keys, and the count of a range is a sum over stretches. The counts stand in
/// the store and not in memory, so a view has the counts that belong to it and a start reads nothing. A
/// second copy of the applied slot shows that the last program to change the store has kept them.
struct KeyCounts: Sendable {
    typealias Stretches = StretchCounts<LivingKeys>

    private(set) var areKept: Bool

    init(from reader: any OrderedReader) throws { areKept = try Self.areKept(in: reader) }

    /// Whether whoever changed this store last has kept them.
    static func areKept(in reader: any OrderedReader) throws -> Bool {
        try AppliedState.isCounted(in: reader)
    }

    /// Makes them anew where they were not kept.
    mutating func settle(in turn: inout Turn) throws {
        guard !areKept else { return }
        try Stretches.countAll(in: turn.transaction, within: turn.allowance)
        try AppliedState.setCounted(in: turn.transaction)
        areKept = true
    }
}

/// The keys that have a value at the latest revision.
enum LivingKeys: CountedKeys {
    static let stretches = FamilyTable(1, of: .keyValue)

    struct Walk: KeyWalk {
        fileprivate var versions: VersionWalk

        mutating func advance() throws -> Bool { try versions.next() != nil }
        var key: [UInt8] { versions.userKey }
    }

    static func walk(
        over range: KeyRange, in reader: any OrderedReader, within allowance: WorkAllowance?
    ) throws -> Walk {
        Walk(versions: try VersionWalk(over: range, at: .max, in: reader, within: allowance))
    }
}
