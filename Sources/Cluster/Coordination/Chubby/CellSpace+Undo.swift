import Automata
import ChubbyProtocol

/// A write that the Chubby master makes for an administrator, without a session or a handle.
package struct CellRestoration: Hashable, Sendable {
    package let path: CellPath
    /// Of the node that is changed. A node is created in whichever directory has the parent's path.
    package let instance: Int64
    package let change: NodeWrite.Change

    package init(path: CellPath, instance: Int64, change: NodeWrite.Change) {
        (self.path, self.instance, self.change) = (path, instance, change)
    }
}

extension JournalEntry {
    /// The Chubby node that the change has replaced; nil if there was none, or if it is not kept.
    package func previousCellNode() throws -> (stat: CellStat, contents: [UInt8])? {
        guard case .value(let saved) = previous else { return nil }
        let node: UndoPlan.SavedNode = try UndoPlan.node(savedAs: [UInt8](saved))
        return (node.stat, node.contents)
    }
}

package struct CellUndoWrite: UndoWrite {
    package let restorations: [CellRestoration]
}

extension CellSpace: UndoableSpace {
    package static func addSteps(to plan: inout UndoPlan, in view: any OrderedReader) throws {
        try plan.planCellNodes(in: view)
    }
}

extension UndoPlan {
    fileprivate struct SavedNode {
        let stat: CellStat
        let contents: [UInt8]
    }

    fileprivate mutating func planCellNodes(in view: any OrderedReader) throws {
        let reader = CellReader(view)
        let start: UndoPlan = self
        for change in try changedKeys(of: .cell, in: view, matching: { start.concerns(path: $0) }) {
            let path = CellPath(bytes: change.key)
            let now: CellStat? = try reader.stat(of: path)
            // A parent of the prefix is only ever created.
            guard now == nil || !request.restoresOnlyDeleted && change.key.starts(with: request.prefix) else {
                continue
            }
            var before: SavedNode?
            switch change.before {
            case .absent: break
            case .value(let saved): before = try Self.node(savedAs: saved)
            case .notKept:
                try skip(change.key, .valueNotKept)
                continue
            }
            let planned: [(Action, [NodeWrite.Change])] = try Self.changes(
                at: path, from: now, to: before, reader)
            guard !planned.isEmpty else { continue }
            if before?.stat.isEphemeral == true || now?.isEphemeral == true {
                try skip(change.key, .ephemeral)
            } else if try !reader.holds(of: path, limit: 1).isEmpty {
                try skip(change.key, .lock)
            } else if try mayWrite(change.key, lastChanged: change.lastChanged) {
                replacedBytes += Int(min(now?.length ?? 0, 1 << 32))
                for (action, changes) in planned {
                    let writes: [CellRestoration] = changes.map {
                        CellRestoration(path: path, instance: now?.instance ?? 0, change: $0)
                    }
                    try add(
                        action, change.key, valueBytes: before?.contents.count ?? 0,
                        CellUndoWrite(restorations: writes))
                }
            }
        }
        orderTreeSteps { !$0.key.starts(with: start.request.prefix) }
        // A node can only name an ACL whose file exists.
        let aclPrefix: [UInt8] = CellPath.accessLists.bytes + TreePath.root
        func rank(_ step: Step) -> Int {
            step.action == .delete ? 0 : step.key.starts(with: aclPrefix) ? 1 : 2
        }
        let ordered: [Step] = steps
        steps = (0...2).flatMap { (wanted: Int) in ordered.filter { rank($0) == wanted } }
    }

    private static func changes(
        at path: CellPath, from now: CellStat?, to before: SavedNode?, _ reader: CellReader
    ) throws
        -> [(Action, [NodeWrite.Change])]
    {
        guard let before else { return now == nil ? [] : [(.delete, [.delete])] }
        guard let now, now.isDirectory == before.stat.isDirectory else {
            let creation: NodeWrite.Change = .create(
                isDirectory: before.stat.isDirectory, isEphemeral: false, contents: before.contents,
                access: before.stat.access)
            return (now == nil ? [] : [(.delete, [.delete])]) + [(.create, [creation])]
        }
        var changes: [NodeWrite.Change] = []
        if try !now.isDirectory && reader.contents(of: path) != before.contents {
            changes.append(.setContents(before.contents, generation: now.contentGeneration))
        }
        if now.access != before.stat.access {
            changes.append(.setAccess(before.stat.access, generation: now.accessGeneration))
        }
        return changes.isEmpty ? [] : [(.update, changes)]
    }

    fileprivate static func node(savedAs saved: [UInt8]) throws -> SavedNode {
        try StoreError.reading("a Chubby node in the change history") {
            try saved.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
                var decoder = CommandDecoder(bytes)
                let node = try CellNode(stored: try decoder.borrowedString())
                return SavedNode(stat: node.stat, contents: [UInt8](decoder.rest()))
            }
        }
    }
}

extension Turn {
    /// Adds a change of a Chubby node to the journal. Call it before the node's contents are written.
    mutating func journal(_ kind: Change.Kind, _ path: CellPath, replacing node: CellNode?) throws {
        guard journalDraft != nil else { return }
        let revision: Int64 = nextRevision
        guard let node else {
            journalDraft?.add(kind, path.bytes, of: .cell, at: revision, previous: .absent)
            return
        }
        var saved: [UInt8] = []
        saved.appendString(node.encoded)
        saved += try CellReader(transaction).contents(of: path)
        saved.withUnsafeBytes {
            journalDraft?.add(kind, path.bytes, of: .cell, at: revision, previous: .value($0))
        }
    }
}

extension Tenure {
    /// Passes every ACL, and otherwise takes the way of a client's write: caches are invalidated first, and events follow.
    mutating func restore(_ restoration: CellRestoration, for call: UInt64, _ reader: CellReader) throws {
        var instance: Int64 = restoration.instance
        if case .create = restoration.change {
            instance = try restoration.path.parent.flatMap(reader.stat)?.instance ?? 0
        } else if try !reader.holds(of: restoration.path, limit: 1).isEmpty {
            return answer(call, .failure(CellRefusal(.conflict, "a client holds the node's lock")))
        }
        let write = NodeWrite(
            path: restoration.path, instance: instance, change: restoration.change)
        begin(PendingWrite(write, for: .change(call: call)))
    }
}
