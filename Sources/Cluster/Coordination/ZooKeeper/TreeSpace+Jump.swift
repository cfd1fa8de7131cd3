import Automata

extension TreeSpace: JumpingSpace {
    mutating func onJump(_ jump: RevisionJump, in turn: inout Turn) throws {
        let revision: Int64 = turn.nextRevision
        // Clients take the zxid of an empty tree to be 1.
        try TreeTable.jumps.put(
            Self.bigEndian(max(1, state.revision)), for: Self.bigEndian(revision), in: turn.transaction)
        // Responses wait until the watches have heard of the tree's revision. This kind of change triggers no watch.
        try turn.record(TreeChange(.accessChanged, TreePath.root, AccessEntry.open, at: revision).change)
        state.revision = revision
        // IDs that were imported from ZooKeeper can be too high to raise.
        if jump.raisesSequences, (0..<1 << 60).contains(state.lastSession) {
            state.lastSession = Int64(jump.counter(after: UInt64(state.lastSession)))
        }
        try state.write(to: turn.transaction)
        if jump.raisesSequences { try Self.raiseSequences(by: jump, in: turn) }
    }

    /// Only a znode that has had a child has a counter. A table cannot be written while it is visited, so this works a page
    /// at a time.
    private static func raiseSequences(by jump: RevisionJump, in turn: Turn) throws {
        let pageRows: Int = 1024
        var next: [UInt8]? = []
        while let start: [UInt8] = next.take() {
            var page: [(path: [UInt8], tally: ChildTally)] = []
            try TreeTable.tallies.visit(atOrAfter: start, in: turn.transaction) { key, value in
                guard page.count < pageRows else {
                    next = [UInt8](key)
                    return false
                }
                try turn.allowance?.spend(5)
                page.append(([UInt8](key), try ChildTally(decoding: value)))
                return true
            }
            for var row in page {
                row.tally.created = jump.sequence(after: row.tally.created)
                try TreeTable.tallies.put(row.tally.encoded, for: row.path, in: turn.transaction)
            }
        }
    }

    private static func bigEndian(_ revision: Int64) -> [UInt8] {
        withUnsafeBytes(of: revision.bigEndian) { [UInt8]($0) }
    }

    /// Whether a `RevisionJump` has skipped the zxid, so that a client can have seen it only in a history that is lost.
    package static func hasSkipped(_ zxid: Int64, in reader: any OrderedReader) throws -> Bool {
        var isSkipped: Bool = false
        try TreeTable.jumps.visit(in: reader) { key, value in
            guard key.count == 8, value.count == 8 else {
                throw StoreError(.damaged, "a range of skipped zxids is malformed")
            }
            isSkipped = zxid > value.bigEndian(Int64.self, at: 0) && zxid < key.bigEndian(Int64.self, at: 0)
            return !isSkipped
        }
        return isSkipped
    }
}
