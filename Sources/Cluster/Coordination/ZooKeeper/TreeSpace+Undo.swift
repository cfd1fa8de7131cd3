package struct TreeUndoWrite: UndoWrite {
    package let operations: [TreeOperation]
}

extension TreeSpace: UndoableSpace {
    package static func addSteps(to plan: inout UndoPlan, in view: any OrderedReader) throws {
        try plan.planZnodes(in: view)
    }
}

extension UndoPlan {
    fileprivate mutating func planZnodes(in view: any OrderedReader) throws {
        let reader = TreeReader(view)
        let start: UndoPlan = self
        for change in try changedKeys(of: .tree, in: view, matching: { start.concerns(path: $0) }) {
            let path: [UInt8] = change.key
            let now: NodeRecord? = try reader.record(at: path, withData: true)?.record
            // A parent of the prefix is only ever created.
            guard now == nil || !request.restoresOnlyDeleted && path.starts(with: request.prefix) else {
                continue
            }
            var before: NodeRecord? = BuiltInNodes.record(at: path)
            switch change.before {
            case .absent: break
            case .value(let row):
                var record = NodeRecord()
                try row.withUnsafeBytes { _ = try record.decode($0, withData: true) }
                before = record
            case .notKept:
                try skip(path, .valueNotKept)
                continue
            }
            let operations: [TreeOperation] = Self.operations(at: path, from: now, to: before)
            guard !operations.isEmpty else { continue }
            if before?.owner != nil || now?.owner != nil {
                try skip(path, .ephemeral)
            } else if path == BuiltInNodes.configuration {
                try skip(path, .managed)
            } else if try mayWrite(path, lastChanged: change.lastChanged) {
                replacedBytes += now?.data?.count ?? 0
                let aclBytes: Int = before?.access.reduce(0) { $0 + 16 + $1.identity.id.count } ?? 0
                try add(
                    Self.action(wasThere: before != nil, isThere: now != nil), path,
                    valueBytes: (before?.data?.count ?? 0) + aclBytes, TreeUndoWrite(operations: operations))
            }
        }
        // ZooKeeper never removes a container that has had no child.
        orderTreeSteps { (step: Step) in
            guard case .create(let create)? = (step.write as? TreeUndoWrite)?.operations.first else {
                return false
            }
            return create.kind == .container || !step.key.starts(with: start.request.prefix)
        }
        try warnOfSequenceNumbers(reader)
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

    /// A parent that is created again counts its children from 0, and no command can set that counter.
    private mutating func warnOfSequenceNumbers(_ reader: TreeReader) throws {
        let digits: ClosedRange<UInt8> = UInt8(ascii: "0")...UInt8(ascii: "9")
        for step in steps
        where step.action == .create && step.key.count > 10 && step.key.suffix(10).allSatisfy(digits.contains)
        {
            let parent: [UInt8] = TreePath.parent(of: step.key)
            guard try reader.record(at: parent, withData: false) == nil else { continue }
            return warnings.append(
                "A parent of sequential znodes, such as \(String(decoding: parent, as: UTF8.self)), restarts its sequence "
                    + "number when it is created again. New children can then sort before restored ones, or collide with them."
            )
        }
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
