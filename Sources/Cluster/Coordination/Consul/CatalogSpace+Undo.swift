extension KeyOperation: UndoWrite {}

extension CatalogSpace: UndoableSpace {
    package static func addSteps(to plan: inout UndoPlan, in view: any OrderedReader) throws {
        try plan.planConsulKeys(in: view)
    }
}

extension UndoPlan {
    fileprivate mutating func planConsulKeys(in view: any OrderedReader) throws {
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
                replacedBytes += now?.value.count ?? 0
                let index = UInt64(now?.modified ?? 0)
                let operation: KeyOperation =
                    before.map { .put(key, value: $0.value, flags: $0.flags, .index(index)) }
                    ?? .delete(key, index: index)
                try add(
                    Self.action(wasThere: before != nil, isThere: now != nil), key,
                    valueBytes: before?.value.count ?? 0,
                    operation)
            }
        }
    }
}

extension JournalEntry {
    /// The Consul key that the change has replaced; nil if there was none, or if it is not kept.
    package func previousConsulKey() throws -> CatalogKey? {
        guard case .value(let row) = previous else { return nil }
        return try CatalogKey(tableValue: row)
    }
}
