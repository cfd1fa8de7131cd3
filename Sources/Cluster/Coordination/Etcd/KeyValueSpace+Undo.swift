package struct KeyValueUndoWrite: UndoWrite {
    package let condition: Compare
    package let operation: KeyValueTransaction.Operation
}

extension KeyValueSpace: UndoableSpace {
    package static func addSteps(to plan: inout UndoPlan, in view: any OrderedReader) throws {
        try plan.planKeys(in: view)
    }
}

extension UndoPlan {
    /// etcd's earlier values come from its own history, so they reach back to the last compaction.
    fileprivate mutating func planKeys(in view: any OrderedReader) throws {
        let reader = KeyValueReader(view)
        let mirror: [UInt8] = try TreeReader(view).mirror()
        var changed: [[UInt8]] = []
        var last: [UInt8]?
        try reader.visitRevisions(prefix: request.prefix) { [request] (key: [UInt8], _: Int, _: Bool) in
            guard key != last else { return }
            last = key
            if try reader.version(of: key, at: .max)?.position.revision ?? 0 > request.revision {
                changed.append(key)
            }
            guard changed.count <= request.maxBytes / 256 else { throw Failure.tooLarge }
        }
        let compacted: Int64 = try reader.compactRevision()
        guard request.revision >= compacted else { throw Failure.historyStarts(at: compacted) }
        for key in changed {
            guard let newest: Version = try reader.version(of: key, at: .max) else { continue }
            let now: KeyValue? = newest.isTombstone ? nil : try reader.keyValue(at: newest.position)
            let before: KeyValue? = try reader.previous(of: key, before: request.revision + 1)
            guard before?.value != now?.value, now == nil || !request.restoresOnlyDeleted else { continue }
            if before?.lease ?? 0 != 0 || now?.lease ?? 0 != 0 {
                try skip(key, .lease)
            } else if !mirror.isEmpty, key.starts(with: mirror + TreePath.root) {
                try skip(key, .managed)
            } else if try mayWrite(key, lastChanged: newest.position.revision) {
                let range = KeyRange(key: key)
                let isUnchanged = Compare(
                    range: range, relation: .equal, operand: .modRevision(now?.modRevision ?? 0))
                let operation: KeyValueTransaction.Operation =
                    before.map { .put(PutOperation(key: key, value: $0.value)) }
                    ?? .delete(DeleteOperation(range: range))
                try add(
                    Self.action(wasThere: before != nil, isThere: now != nil), key,
                    valueBytes: before?.value.count ?? 0,
                    KeyValueUndoWrite(condition: isUnchanged, operation: operation))
            }
        }
    }
}
