import Coordination

/// The tree as this process has applied it, for the reads of one turn.
struct TreeView {
    let tree: TreeReader
    private let ledger: LedgerReader
    /// Of the last change of the tree that it holds.
    let revision: Int64
    /// For what takes longer than others should wait: another view of the same or a later state, that may be read on
    /// another thread.
    let openView: () throws -> any OrderedView

    init(_ reader: any OrderedReader, openView: @escaping () throws -> any OrderedView) throws {
        tree = TreeReader(reader)
        ledger = LedgerReader(reader)
        revision = try tree.revision()
        self.openView = openView
    }

    /// Calls `body` with the changes since then of paths that concern somebody, in order, as far as history has them.
    func visitChanges(
        after known: Int64, concerning isWanted: ([UInt8]) -> Bool, _ body: (TreeChange) -> Void
    ) throws {
        // A client may claim to know what never was.
        var next = max(min(known, revision) + 1, try ledger.compactRevision(of: .tree))
        while next <= revision {
            var events: [Change] = []
            let looked = try ledger.changes(
                from: next, through: revision, byteLimit: 1 << 20,
                matching: { $0 == .tree && isWanted([UInt8]($1)) }, into: &events)
            for event in events { body(try TreeChange(event)) }
            next = looked + 1
        }
    }

    /// Apache's server looks a path up as it is: the empty one is the root's, and whatever is none finds nothing.
    func node(at path: [UInt8], withData: Bool = true) throws -> TreeNode? {
        guard !path.isEmpty else { return try tree.node(at: TreePath.root, withData: withData) }
        guard path.first == UInt8(ascii: "/"), !path.contains(0),
            path == TreePath.root || path.last != path[0]
        else { return nil }
        return try tree.node(at: path, withData: withData)
    }
}

extension TreeReader {
    /// The names of a node's children, in order.
    func children(of path: [UInt8]) throws -> NameList {
        var names = NameList()
        try visitChildren(of: path) {
            names.append($0)
            return true
        }
        return names
    }
}
