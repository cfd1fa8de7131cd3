/// Works out what operations on keys come to, on a draft: in the log, where it is then written, and for a client that only
/// reads.
struct KeyExecution {
    private let reader: any OrderedReader
    private let allowance: WorkAllowance?
    /// At which the changes would take effect.
    private let revision: Int64
    private let lockFloor: UInt64
    private(set) var draft: KeyDraft

    init(
        at revision: Int64, _ state: CatalogState, in reader: any OrderedReader,
        within allowance: WorkAllowance?
    ) {
        self.reader = reader
        self.allowance = allowance
        self.revision = revision
        lockFloor = state.lockFloor
        draft = KeyDraft(reader)
    }

    /// For what is not to be written.
    init(reading reader: any OrderedReader, within allowance: WorkAllowance? = nil) throws {
        self.init(
            at: try LedgerReader(reader).revision() + 1, try CatalogState(from: reader), in: reader,
            within: allowance)
    }

    /// Returns the result of an operation on a single key. A tree is read with `readTree`. Throws
    /// `KeyRefusal`, and what the store throws.
    mutating func perform(_ operation: KeyOperation) throws -> KeyResult? {
        switch operation {
        case .put(let key, let value, let flags, let condition):
            let record = try put(key, value, flags, condition)
            return KeyResult(key: key, record: record, showsValue: false)
        case .delete(let key, let index):
            guard let record = try draft[key] else { return nil }
            if let index, index != UInt64(record.modified) { throw KeyRefusal.staleIndex }
            try draft.set(key, nil)
            return nil
        case .deleteTree(let prefix):
            try draft.removeTree(prefix, within: allowance)
            return nil
        case .get(let key, let orEmpty):
            if let record = try draft[key] { return KeyResult(key: key, record: record, showsValue: true) }
            guard orEmpty else { throw KeyRefusal.absent }
            return KeyResult(key: key, record: CatalogKey(value: []), showsValue: true)
        case .getTree: return nil
        case .checkIndex(let key, let index):
            guard let record = try draft[key] else { throw KeyRefusal.absent }
            guard UInt64(record.modified) == index else { throw KeyRefusal.otherIndex(record.modified) }
            return KeyResult(key: key, record: record, showsValue: false)
        case .checkSession(let key, let session):
            guard let record = try draft[key] else { throw KeyRefusal.absent }
            guard record.session == session else { throw KeyRefusal.otherSession(record.session) }
            return KeyResult(key: key, record: record, showsValue: false)
        case .checkAbsence(let key):
            guard try draft[key] == nil else { throw KeyRefusal.present }
            return nil
        }
    }

    /// Returns the keys that begin with the prefix, as far as `response` admits them. It cannot be refused.
    func readTree(_ prefix: [UInt8], into response: inout ResponseBudget) throws -> [KeyResult] {
        guard response.isOpen else { return [] }
        var results: [KeyResult] = []
        try draft.visitTree(prefix, within: allowance) { key, record in
            guard response.admit(bytes: key.count + record.value.count) else { return false }
            results.append(KeyResult(key: key, record: record, showsValue: true))
            return true
        }
        return results
    }

    private mutating func put(
        _ key: [UInt8], _ value: [UInt8], _ flags: UInt64, _ condition: KeyOperation.Condition
    ) throws -> CatalogKey {
        let before = try draft[key]
        var record = try before ?? new(key)
        switch condition {
        case .none: break
        case .index(let index):
            guard index == UInt64(before?.modified ?? 0) else { throw KeyRefusal.staleIndex }
        case .acquired(let session):
            guard
                try CatalogTable.sessions.withValue(of: session.tableKey, in: reader, { _ in true }) ?? false
            else { throw KeyRefusal.noSession(session) }
            if record.session != session {
                guard record.session == nil else { throw KeyRefusal.held }
                guard try CatalogTable.delays.value(of: key, in: reader) == nil else {
                    throw KeyRefusal.delayed
                }
                guard record.lockIndex < .max else { throw KeyRefusal.lockIndexExhausted }
                record.session = session
                record.lockIndex += 1
            }
        case .released(let session):
            guard record.session == session else { throw KeyRefusal.notHeld }
            record.session = nil
        }
        record.value = value
        record.flags = flags
        if let before, before.says(theSameAs: record) { return before }
        record.modified = revision
        try draft.set(key, record)
        return record
    }

    /// Also of a key that is gone, as its last holder may have been another.
    func lockIndex(of key: [UInt8]) throws -> UInt64 { try (draft[key] ?? new(key)).lockIndex }

    private func new(_ key: [UInt8]) throws -> CatalogKey {
        var record = CatalogKey(value: [])
        record.created = revision
        if let lockIndex = draft.lockIndex(of: key) {
            record.lockIndex = lockIndex
        } else {
            let gone = try CatalogTable.gone.withValue(of: key, in: reader) { try GoneKey(tableValue: $0) }
            record.lockIndex = gone?.lockIndex ?? lockFloor
        }
        return record
    }
}
