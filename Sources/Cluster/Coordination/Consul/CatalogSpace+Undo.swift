extension KeyOperation: UndoWrite {}

package protocol CatalogUndoCaller: UndoCaller {
    func mayRead(consulKey: [UInt8]) -> Bool
    func mayWrite(consulKey: [UInt8]) -> Bool
}

extension CatalogSpace: UndoableSpace {
    static var undoPasses: [UndoPass] { [.all] }

    static func changedKeys(for plan: UndoPlan, in pass: UndoPass) -> any ChangedKeySource {
        JournaledKeys(for: plan, of: .catalog, in: pass, mark: [CatalogKind.key.rawValue])
    }

    static func undoDecision(_ context: UndoContext) throws -> UndoDecision {
        let key: [UInt8] = context.change.key
        guard context.request.permits({ (caller: any CatalogUndoCaller) in caller.mayRead(consulKey: key) })
        else {
            return .nothing
        }
        let now: CatalogKey? = try CatalogReader(context.view).key(key)
        guard now == nil || !context.leavesExisting else { return .nothing }
        guard context.isBeforeKnown else { return .skip(.valueNotKept) }
        let before: CatalogKey? = try context.savedRow()?.withUnsafeBytes { try CatalogKey(tableValue: $0) }
        guard before?.value != now?.value || before?.flags != now?.flags else { return .nothing }
        guard before?.session == nil, now?.session == nil else { return .skip(.lock) }
        guard context.request.permits({ (caller: any CatalogUndoCaller) in caller.mayWrite(consulKey: key) })
        else {
            return .skip(.permission)
        }
        let index = UInt64(now?.modified ?? 0)
        let operation: KeyOperation =
            before.map { .put(key, value: $0.value, flags: $0.flags, .index(index)) }
            ?? .delete(key, index: index)
        var step = UndoPlan.Step(
            UndoPlan.Action(wasThere: before != nil, isThere: now != nil), key,
            valueBytes: before?.value.count ?? 0,
            operation)
        step.replacedBytes = now?.value.count ?? 0
        return .write([step])
    }
}

extension JournalEntry {
    /// The Consul key that the change has replaced; nil if there was none, or if it is not kept.
    package func previousConsulKey() throws -> CatalogKey? {
        guard case .value(let row) = previous else { return nil }
        return try CatalogKey(tableValue: row)
    }
}
