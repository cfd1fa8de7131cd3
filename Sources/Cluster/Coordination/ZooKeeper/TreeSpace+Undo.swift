package struct TreeUndoWrite: UndoWrite {
    package let operations: [TreeOperation]
    /// Applies after the operations.
    package let counter: SequenceCounters.Counter?
    let path: [UInt8]
    /// Of the znode that the plan saw, if any.
    let createRevision: Int64?

    /// The operations compare only versions, which begin again when a znode is deleted and created.
    package func isOutdated(in view: any OrderedReader) throws -> Bool {
        try createRevision != nil
            && TreeReader(view).record(at: path, withData: false)?.record.createRevision != createRevision
    }
}

package protocol TreeUndoCaller: UndoCaller {
    func may(_ permission: Permissions, by access: [AccessEntry]) -> Bool
}

extension TreeSpace: UndoableSpace {
    static var undoPasses: [UndoPass] { [.deletions, .writes(selecting: { _ in true })] }

    static func changedKeys(for plan: UndoPlan, in pass: UndoPass) -> any ChangedKeySource {
        JournaledKeys(for: plan, of: .tree, in: pass)
    }

    static func undoDecision(_ context: UndoContext) throws -> UndoDecision {
        let (reader, path) = (TreeReader(context.view), context.change.key)
        let now: NodeRecord? = try reader.record(at: path, withData: true)?.record
        let before: NodeRecord? =
            try context.savedRow().map(record(savedAs:)) ?? BuiltInNodes.record(at: path)
        let isVisible: Bool = context.request.permits { (caller: any TreeUndoCaller) in
            (now != nil || context.isBeforeKnown)
                && [now, before].allSatisfy { $0.map { caller.may(.read, by: $0.access) } ?? true }
        }
        guard isVisible else { return .nothing }
        let isLeft: Bool = now != nil && context.leavesExisting
        guard isLeft || context.isBeforeKnown else { return .skip(.valueNotKept) }
        let operations: [TreeOperation] = isLeft ? [] : operations(at: path, from: now, to: before)
        let created = Int64(clamping: context.change.annotation)
        let raisesCounter: Bool =
            try before != nil && created > now.map { try reader.tally(of: path, $0).created } ?? 0
        guard !operations.isEmpty || raisesCounter else { return .nothing }
        guard before?.owner == nil, now?.owner == nil else { return .skip(.ephemeral) }
        guard path != BuiltInNodes.configuration else { return .skip(.managed) }
        guard try mayApply(operations, to: now, restoring: before, context) else { return .skip(.permission) }
        if now == nil, before?.hasTally == true, created == 0 { context.plan.warn(unknownCounter) }

        let aclBytes: Int = before?.access.reduce(0) { $0 + 16 + $1.identity.id.count } ?? 0
        var step = UndoPlan.Step(
            UndoPlan.Action(wasThere: before != nil, isThere: now != nil), path,
            valueBytes: operations.isEmpty ? 0 : (before?.data?.count ?? 0) + aclBytes,
            TreeUndoWrite(
                operations: operations, counter: raisesCounter ? .init(path: path, created: created) : nil,
                path: path, createRevision: now?.createRevision))
        step.replacedBytes = operations.isEmpty ? 0 : now?.data?.count ?? 0
        // The server removes a container that has had a child and has none.
        step.isOptional =
            isLeft || now == nil && before?.kind == .container && (created > 0 || before?.hasTally == true)
        return .write([step])
    }

    private static let unknownCounter: String =
        "Release 0.4 recorded the deletion of some parents, without their sequence numbers. New sequential children can sort "
        + "before restored ones, or collide with them."

    private static func record(savedAs row: [UInt8]) throws -> NodeRecord {
        var record = NodeRecord()
        try row.withUnsafeBytes { _ = try record.decode($0, withData: true) }
        return record
    }

    /// The state machine checks the operations again, which covers a parent that the undo itself creates. To bring a znode
    /// back, the caller must also have been allowed to write it.
    private static func mayApply(
        _ operations: [TreeOperation], to now: NodeRecord?, restoring before: NodeRecord?,
        _ context: UndoContext
    ) throws -> Bool {
        try context.request.permits { (caller: any TreeUndoCaller) in
            let parent: NodeRecord? = try TreeReader(context.view).record(
                at: TreePath.parent(of: context.change.key), withData: false)?.record
            func may(_ permission: Permissions, _ node: NodeRecord?) -> Bool {
                node.map { caller.may(permission, by: $0.access) } ?? true
            }
            // A caller that may create children can raise the counter anyway.
            guard !operations.isEmpty else { return may(.create, now) }
            return operations.allSatisfy {
                switch $0 {
                case .create: may(.create, parent) && may(.write, before)
                case .delete: may(.delete, parent)
                case .setAccess: may(.administer, now)
                case .setData, .check, .collect: may(.write, now)
                }
            }
        }
    }

    private static func operations(at path: [UInt8], from now: NodeRecord?, to before: NodeRecord?)
        -> [TreeOperation]
    {
        guard let before else { return now.map { [.delete(path, version: $0.version)] } ?? [] }
        guard let now else {
            return [
                .create(
                    TreeOperation.Create(
                        path: path, data: before.data, access: before.access, kind: before.kind))
            ]
        }
        var operations: [TreeOperation] = []
        if now.data != before.data { operations.append(.setData(path, before.data, version: now.version)) }
        if now.access != before.access {
            operations.append(.setAccess(path, before.access, version: now.accessVersion))
        }
        return operations
    }
}

extension Turn {
    /// Annotates the deletion of a znode in the journal with the number of children that it has had.
    mutating func journalSequenceCounter(of path: [UInt8], _ node: NodeRecord) throws {
        guard journalDraft != nil else { return }
        let created: Int64 = try TreeReader(transaction).tally(of: path, node).created
        journalDraft?.annotate(UInt64(clamping: created))
    }
}

extension JournalEntry {
    /// The znode that the change has replaced; nil if there was none, or if it is not kept.
    package func previousZnode() throws -> (data: [UInt8], access: [AccessEntry])? {
        guard case .value(let row) = previous else { return nil }
        var record = NodeRecord()
        _ = try record.decode(row, withData: true)
        return (record.data ?? [], record.access)
    }
}
