import Automata
import ChubbyProtocol

/// A write that the Chubby master makes for an administrator, without a session or a handle.
package struct CellRestoration: Hashable, Sendable {
    package let path: CellPath
    /// Of the node that is changed. A node is created in whichever directory has the parent's path.
    package let instance: Int64
    package let change: NodeWrite.Change
    /// A deletion has no condition in the log, so the master refuses it if the contents are of another generation.
    package var contentGeneration: Int64?
    /// An administrator brings data back with it.
    package var passesPrefixQuotas: Bool = false

    package init(path: CellPath, instance: Int64, change: NodeWrite.Change) {
        (self.path, self.instance, self.change) = (path, instance, change)
    }
}

extension JournalEntry {
    /// The Chubby node that the change has replaced; nil if there was none, or if it is not kept.
    package func previousCellNode() throws -> (stat: CellStat, contents: [UInt8])? {
        guard case .value(let saved) = previous else { return nil }
        let node: CellSpace.SavedNode = try CellSpace.node(savedAs: [UInt8](saved))
        return (node.stat, node.contents)
    }
}

package struct CellUndoWrite: UndoWrite {
    package let restorations: [CellRestoration]
}

package protocol CellUndoCaller: UndoCaller {
    func passes(chubbyACL name: String) -> Bool
}

extension CellSpace: UndoableSpace {
    fileprivate struct SavedNode {
        let stat: CellStat
        let contents: [UInt8]
    }

    /// A node can only name an ACL whose file exists.
    static var undoPasses: [UndoPass] {
        let acls: [UInt8] = CellPath.accessLists.bytes + TreePath.root
        return [
            .deletions, .writes(selecting: { $0.starts(with: acls) }),
            .writes(selecting: { !$0.starts(with: acls) }),
        ]
    }

    static func changedKeys(for plan: UndoPlan, in pass: UndoPass) -> any ChangedKeySource {
        JournaledKeys(for: plan, of: .cell, in: pass)
    }

    static func undoDecision(_ context: UndoContext) throws -> UndoDecision {
        let (reader, path) = (CellReader(context.view), CellPath(bytes: context.change.key))
        let now: CellStat? = try reader.stat(of: path)
        guard now == nil || !context.leavesExisting else { return .nothing }
        let before: SavedNode? = try context.savedRow().map(node(savedAs:))
        let isVisible: Bool = context.request.permits { (caller: any CellUndoCaller) in
            (now != nil || context.isBeforeKnown)
                && [now, before?.stat].allSatisfy { caller.passes(chubbyACL: $0?.access.read ?? "") }
        }
        guard isVisible else { return .nothing }
        guard context.isBeforeKnown else { return .skip(.valueNotKept) }
        let planned: [(UndoPlan.Action, [NodeWrite.Change])] = try changes(
            at: path, from: now, to: before, reader)
        guard !planned.isEmpty else { return .nothing }
        guard before?.stat.isEphemeral != true, now?.isEphemeral != true else { return .skip(.ephemeral) }
        guard try reader.holds(of: path, limit: 1).isEmpty else { return .skip(.lock) }
        let isAllowed: Bool = try context.request.permits { (caller: any CellUndoCaller) in
            var acls: [String?] = [now?.access.write, before?.stat.access.write]
            if planned.last?.0 == .create { acls.append(try path.parent.flatMap(reader.stat)?.access.write) }
            if let now, let before, now.access != before.stat.access { acls.append(now.access.change) }
            return acls.allSatisfy { caller.passes(chubbyACL: $0 ?? "") }
        }
        guard isAllowed else { return .skip(.permission) }
        return .write(
            planned.map { (action: UndoPlan.Action, changes: [NodeWrite.Change]) in
                let writes: [CellRestoration] = changes.map {
                    var write = CellRestoration(path: path, instance: now?.instance ?? 0, change: $0)
                    if case .delete = $0 { write.contentGeneration = now?.contentGeneration }
                    return write
                }
                var step = UndoPlan.Step(
                    action, path.bytes, valueBytes: before?.contents.count ?? 0,
                    CellUndoWrite(restorations: writes))
                step.replacedBytes = action == .create ? 0 : Int(min(now?.length ?? 0, 1 << 32))
                return step
            })
    }

    private static func changes(
        at path: CellPath, from now: CellStat?, to before: SavedNode?, _ reader: CellReader
    ) throws
        -> [(UndoPlan.Action, [NodeWrite.Change])]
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
        } else if let expected: Int64 = restoration.contentGeneration,
            try reader.stat(of: restoration.path)?.contentGeneration != expected
        {
            return answer(call, .failure(CellRefusal(.conflict, "it has changed meanwhile")))
        }
        let write = NodeWrite(
            path: restoration.path, instance: instance, change: restoration.change)
        begin(PendingWrite(write, for: .change(call: call)))
    }
}
