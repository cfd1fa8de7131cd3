package struct KeyValueUndoWrite: UndoWrite {
    package let condition: Compare
    package let operation: KeyValueTransaction.Operation
}

package protocol KeyValueUndoCaller: UndoCaller {
    func mayRead(_ range: KeyRange) -> Bool
    func mayWrite(_ range: KeyRange) -> Bool
}

// etcd's earlier values come from its own history, so they reach back to the last compaction.
extension KeyValueSpace: UndoableSpace {
    static var undoPasses: [UndoPass] { [.all] }

    static func earliestUndoRevision(in view: any OrderedReader) throws -> Int64 {
        try KeyValueReader(view).compactRevision()
    }

    static func changedKeys(for plan: UndoPlan, in pass: UndoPass) -> any ChangedKeySource {
        plan.request.isSingleRevision ? KeysOfRevision(plan) : KeysChangedSince(plan)
    }

    static func undoDecision(_ context: UndoContext) throws -> UndoDecision {
        let (reader, key, range) = (
            KeyValueReader(context.view), context.change.key, KeyRange(key: context.change.key)
        )
        guard context.request.permits({ (caller: any KeyValueUndoCaller) in caller.mayRead(range) }) else {
            return .nothing
        }
        let now: KeyValue? = try reader.current(key)
        guard now == nil || !context.leavesExisting else { return .nothing }
        let before: KeyValue? = try reader.previous(of: key, before: context.request.revision + 1)
        guard before?.value != now?.value || before?.lease != now?.lease else { return .nothing }
        guard before?.lease ?? 0 == 0, now?.lease ?? 0 == 0 else { return .skip(.lease) }
        let mirror: [UInt8] = try TreeReader(context.view).mirror()
        guard mirror.isEmpty || !key.starts(with: mirror + TreePath.root) else { return .skip(.managed) }
        guard context.request.permits({ (caller: any KeyValueUndoCaller) in caller.mayWrite(range) }) else {
            return .skip(.permission)
        }
        let write = KeyValueUndoWrite(
            condition: Compare(range: range, relation: .equal, operand: .modRevision(now?.modRevision ?? 0)),
            operation: before.map { .put(PutOperation(key: key, value: $0.value)) }
                ?? .delete(DeleteOperation(range: range)))
        let action = UndoPlan.Action(wasThere: before != nil, isThere: now != nil)
        return .write([UndoPlan.Step(action, key, valueBytes: before?.value.count ?? 0, write)])
    }
}

private let keysPerPage: Int = 256

/// Walks the index below the prefix.
private struct KeysChangedSince: ChangedKeySource {
    private let view: any OrderedReader
    private let request: UndoPlan.Request
    private var next: [UInt8]

    init(_ plan: UndoPlan) { (view, request, next) = (plan.view, plan.request, plan.request.prefix) }

    mutating func nextPage() throws -> [ChangedKey] {
        let cursor: any OrderedCursor = try view.cursor(in: .index)
        var page: [ChangedKey] = []
        // The newest version of a key comes first.
        while page.count < keysPerPage, try cursor.seek(atOrAfter: IndexKey.prefix(of: next)) {
            let key: [UInt8] = IndexKey.userKey(ofPrefix: IndexKey.prefix(of: cursor.key))
            guard request.matches(key) else { break }
            let revision: Int64 = try IndexKey.position(of: cursor.key).revision
            if revision > request.revision {
                page.append(ChangedKey(key: key, firstChanged: revision, lastChanged: revision))
            }
            next = key + [0]
        }
        return page
    }
}

/// Walks the changes of one revision in history.
private struct KeysOfRevision: ChangedKeySource {
    private let view: any OrderedReader
    private let request: UndoPlan.Request
    private var next: HistoryPosition

    init(_ plan: UndoPlan) {
        (view, request, next) = (
            plan.view, plan.request, HistoryPosition(revision: plan.request.revision + 1)
        )
    }

    mutating func nextPage() throws -> [ChangedKey] {
        let (cursor, reader) = (try view.cursor(in: .history), KeyValueReader(view))
        var page: [ChangedKey] = []
        while page.count < keysPerPage, try next.withHistoryKey({ try cursor.seek(atOrAfter: $0) }) {
            let position = try HistoryPosition(historyKey: cursor.key)
            guard position.revision == next.revision else { break }
            next.sub = position.sub + 1
            guard ChangeRecord.isUnmarked(cursor.value) else { continue }
            let key = [UInt8](try ChangeRecord.key(of: cursor.value))
            guard request.matches(key),
                try reader.version(of: key, at: position.revision)?.position == position,
                let newest: Version = try reader.version(of: key, at: .max)
            else { continue }
            page.append(
                ChangedKey(key: key, firstChanged: position.revision, lastChanged: newest.position.revision))
        }
        return page
    }
}
