import Automata

/// The tables of the tree space.
package enum TreeTable {
    /// One row; see `TreeState`.
    static let state = FamilyTable(0, of: .tree)
    /// The key of a path (see `TreePath`), to its `NodeRecord`.
    static let nodes = FamilyTable(1, of: .tree)
    /// The path of a node that has had children, to its `ChildTally`.
    static let tallies = FamilyTable(2, of: .tree)
    /// See `StretchCounts`.
    static let counts = FamilyTable(3, of: .tree)
    /// A session's id (8 bytes, big-endian), to its `SessionRecord`.
    package static let sessions = FamilyTable(4, of: .tree)
    /// A session's id and a path that goes with it, to nothing.
    static let owned = FamilyTable(5, of: .tree)
    /// The path of a container or of a timed node, to nothing.
    static let passing = FamilyTable(6, of: .tree)
    /// The path of a node below which a quota holds, to its `QuotaRecord`.
    static let quotas = FamilyTable(7, of: .tree)
    /// One row: the revision (8 bytes, big-endian) up to which what history gave up is removed.
    static let progress = FamilyTable(8, of: .tree)

    /// For a session that another server began: its `SessionID.short` (8 bytes, big-endian), to its id (the same).
    static let adopted = FamilyTable(9, of: .tree)
    /// The revision at which a `RevisionJump` has ended, to the tree's revision before it (8 bytes each, big-endian).
    static let jumps = FamilyTable(10, of: .tree)

    /// See `StoreDigest`. Counts that a member has made anew may be divided in another way.
    static let compared = [state, nodes, tallies, sessions, owned, passing, quotas]
}

extension SpaceID {
    public static let tree = SpaceID(rawValue: 2)
}

extension SessionID {
    /// What counts the session's time while it goes on over this connection. Over another one it is another lease: so an end
    /// for which the leader has asked by then ends nothing.
    public func lease(over attachment: Int64) -> LeaseID {
        LeaseID(short.rawValue << 24 | attachment & 0xFF_FFFF, of: .tree)
    }

    /// The id in the 40 bits that a lease has for it. One that was given here fits. One of Apache's has 64, of which the first
    /// 8 are its server's: it is folded into a negative number, which `TreeTable.adopted` leads back from.
    var short: SessionID {
        let high = rawValue >> 39
        return high == 0 ? self : SessionID((rawValue &+ high &* 0x4F_1BBC_DCBF) | -1 << 39)
    }

    /// The session of which the lease counts the time, as `short` names it.
    package init(of lease: LeaseID) { self.init(lease.rawValue >> 24) }

    var tableKey: [UInt8] { withTableKey { [UInt8]($0) } }

    @inline(__always)
    func withTableKey<R>(_ body: (UnsafeRawBufferPointer) throws -> R) rethrows -> R {
        try withUnsafeBytes(of: rawValue.bigEndian, body)
    }
}

/// Reads what a table of the tree holds, whose words for bytes that nobody has written are `StoreError`'s.
typealias TreeRowReader = ByteReader<CommandDecodingError>

extension TreeRowReader {
    /// A revision, a time in milliseconds or a number of things. None that was written is near the limits of 64 bits, so
    /// that whoever reckons with them need not fear to leave these.
    mutating func reckoned() throws(CommandDecodingError) -> Int64 {
        let number = try signedNumber()
        guard number.magnitude < 1 << 60 else { throw .malformed }
        return number
    }
}

extension StoreError {
    /// Runs `body`; what it cannot read is damaged.
    static func reading<R>(_ what: String, _ body: () throws -> R) throws -> R {
        do { return try body() } catch is CommandDecodingError {
            throw StoreError(.damaged, "cannot decode \(what)")
        }
    }
}

/// The nodes of the tree, for their counts.
enum TreeNodeKeys: CountedKeys {
    static var stretches: FamilyTable { TreeTable.counts }

    struct Walk: KeyWalk {
        fileprivate var keys: FamilyTable.KeyWalk
        mutating func advance() throws -> Bool { try keys.advance() }
        var key: [UInt8] { keys.key }
    }

    static func walk(
        over range: KeyRange, in reader: any OrderedReader, within allowance: WorkAllowance?
    ) throws -> Walk {
        Walk(keys: try TreeTable.nodes.keys(in: range, of: reader, within: allowance))
    }
}
