import Coordination

// The model of the KV store and of transactions.
extension ConsulModel {
    private typealias Record = ConsulState.Versioned<ConsulState.Key>

    mutating func write(_ key: ConsulState.Key, to name: [UInt8]) {
        state.keys[name] = .writing(key, over: state.keys[name], at: revision)
        lockIndexes[name] = key.lockIndex
    }

    mutating func onKey(_ operation: KeyOperation, fence: UInt64?) -> ConsulResponse {
        if case .put(let name, _, _, _) = operation, let fence, fence < lockIndexes[name, default: 0] {
            return .refusedKey(.fenced)
        }
        do {
            guard case .key(_, let record)? = try perform(operation).first else { return .done }
            return .written(modifyIndex: record.modified)
        } catch {
            return .refusedKey(error)
        }
    }

    /// The operations on keys run first, then those on nodes, services and checks.
    mutating func onTransaction(_ operations: [TransactionOperation]) -> ConsulResponse {
        var copy: ConsulModel = self
        var results: [[ConsulResponse.Item]] = operations.map { _ in [] }
        var failures: [OperationRefusal?] = operations.map { _ in nil }
        for case (let index, .key(let operation)) in operations.enumerated() {
            do { results[index] = try copy.perform(operation) } catch { failures[index] = .key(error) }
        }
        var written: Set<Target> = []
        for case (let index, .place(let operation)) in operations.enumerated() {
            do { results[index] = try copy.perform(operation, after: &written) } catch {
                failures[index] = error
            }
        }
        guard failures.allSatisfy({ $0 == nil }) else {
            if copy.state != state { points[.transactionRolledBack, default: 0] += 1 }
            return .failures(failures)
        }
        self = copy
        return .results(results.flatMap { $0 })
    }

    private mutating func perform(_ operation: KeyOperation) throws(KeyRefusal) -> [ConsulResponse.Item] {
        switch operation {
        case .put(let name, let value, let flags, let condition):
            var key: ConsulState.Key = try admit(condition, on: name)
            (key.value, key.flags) = (value, flags)
            write(key, to: name)
            return [.key(name, try metadata(of: name))]
        case .delete(let name, let index):
            if let index, let record: Record = state.keys[name], record.modified != index {
                throw .staleIndex
            }
            state.keys[name] = nil
        case .deleteTree(let prefix): state.keys = state.keys.filter { !$0.key.starts(with: prefix) }
        case .get(let name, let orEmpty):
            guard orEmpty || state.keys[name] != nil else { throw .absent }
            return [.key(name, state.keys[name] ?? Record(value: ConsulState.Key(), created: 0, modified: 0))]
        case .getTree(let prefix):
            return state.keys.filter { $0.key.starts(with: prefix) }
                .sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { .key($0.key, $0.value) }
        case .checkIndex(let name, let index):
            let record: Record = try metadata(of: name)
            guard record.modified == index else { throw .otherIndex(record.modified) }
            return [.key(name, record)]
        case .checkSession(let name, let session):
            let record: Record = try metadata(of: name)
            guard record.value.session == session else { throw .otherSession(record.value.session) }
            return [.key(name, record)]
        case .checkAbsence(let name): if state.keys[name] != nil { throw .present }
        }
        return []
    }

    /// The record without its value.
    private func metadata(of name: [UInt8]) throws(KeyRefusal) -> Record {
        guard var record: Record = state.keys[name] else { throw .absent }
        record.value.value = []
        return record
    }

    /// Returns the key with the holder and the `LockIndex` that it has after a put under this condition.
    private func admit(_ condition: KeyOperation.Condition, on name: [UInt8]) throws(KeyRefusal)
        -> ConsulState.Key
    {
        var key = ConsulState.Key(
            session: state.keys[name]?.value.session, lockIndex: lockIndexes[name, default: 0])
        switch condition {
        case .none: break
        case .index(let index): if Int64(index) != state.keys[name]?.modified ?? 0 { throw .staleIndex }
        case .acquired(let session):
            if state.sessions[session] == nil { throw .noSession(session) }
            if key.session == session { break }
            if key.session != nil { throw .held }
            if lockDelays[name] != nil { throw .delayed }
            (key.session, key.lockIndex) = (session, key.lockIndex + 1)
        case .released(let session):
            if key.session != session { throw .notHeld }
            key.session = nil
        }
        return key
    }
}
