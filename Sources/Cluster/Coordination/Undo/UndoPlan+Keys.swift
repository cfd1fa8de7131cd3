// The plans for the two flat key spaces.
extension UndoPlan {
    /// etcd's earlier values come from its own history, so they reach back to the last compaction.
    mutating func planKeys(in view: any OrderedReader) throws {
        let reader: KeyValueReader = KeyValueReader(view)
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
                let range: KeyRange = KeyRange(key: key)
                let isUnchanged: Compare = Compare(
                    range: range, relation: .equal, operand: .modRevision(now?.modRevision ?? 0))
                let operation: KeyValueTransaction.Operation =
                    before.map { .put(PutOperation(key: key, value: $0.value)) }
                    ?? .delete(DeleteOperation(range: range))
                try add(
                    Self.action(wasThere: before != nil, isThere: now != nil), key,
                    valueBytes: before?.value.count ?? 0,
                    .keyValue(isUnchanged, operation))
            }
        }
    }

    mutating func planConsulKeys(in view: any OrderedReader) throws {
        let prefix: [UInt8] = [CatalogKind.key.rawValue] + request.prefix
        for change in try changedKeys(of: .catalog, in: view, matching: { $0.starts(with: prefix) }) {
            let key: [UInt8] = Array(change.key.dropFirst())
            let now: CatalogKey? = try CatalogReader(view).key(key)
            guard now == nil || !request.restoresOnlyDeleted else { continue }
            var before: CatalogKey?
            switch change.before {
            case .absent: break
            case .value(let row): before = try row.withUnsafeBytes { try CatalogKey(tableValue: $0) }
            case .notKept:
                try skip(key, .valueNotKept)
                continue
            }
            guard before?.value != now?.value || before?.flags != now?.flags else { continue }
            if before?.session != nil || now?.session != nil {
                try skip(key, .lock)
            } else if try mayWrite(key, lastChanged: change.lastChanged) {
                let index: UInt64 = UInt64(now?.modified ?? 0)
                let operation: KeyOperation =
                    before.map { .put(key, value: $0.value, flags: $0.flags, .index(index)) }
                    ?? .delete(key, index: index)
                try add(
                    Self.action(wasThere: before != nil, isThere: now != nil), key,
                    valueBytes: before?.value.count ?? 0,
                    .catalog(operation))
            }
        }
    }

    static func action(wasThere: Bool, isThere: Bool) -> Action {
        !wasThere ? .delete : isThere ? .update : .create
    }
}
