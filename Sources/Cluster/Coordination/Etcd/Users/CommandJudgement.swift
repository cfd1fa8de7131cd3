// What a command does with keys, held against what its user may do. Every branch of a transaction counts, whichever
// is taken: who may not read a key is not to learn of it by what follows from a comparison.

extension KeyGrants {
    func allow(_ command: KeyValueCommand, in reader: KeyValueReader) throws -> Bool {
        switch command {
        case .put(let put): try allow(put, in: reader)
        case .delete(let delete): allow(delete)
        case .transaction(let transaction): try allow(transaction, in: reader)
        // History is everybody's.
        case .compact: areAdministrators
        }
    }

    func allow(_ command: LedgerCommand, in reader: KeyValueReader) throws -> Bool {
        switch command {
        // Any user may have leases.
        case .grantLease: true
        case .revokeLease(let lease): try mayEnd(lease, in: reader)
        case .expireLeases, .setAlarm, .publishMember: areAdministrators
        }
    }

    /// A transaction as a whole.
    public func allow(_ transaction: KeyValueTransaction, in reader: KeyValueReader) throws -> Bool {
        guard transaction.compares.allSatisfy({ mayRead($0.range) }) else { return false }
        return try (transaction.success + transaction.failure).allSatisfy { operation in
            switch operation {
            case .range(let query): mayRead(query.range)
            case .put(let put): try allow(put, in: reader)
            case .delete(let delete): allow(delete)
            case .transaction(let nested): try allow(nested, in: reader)
            }
        }
    }

    /// The keys of a lease go with it, so that only who may write them all may end it, keep it alive or give it another.
    public func mayEnd(_ lease: LeaseID, in reader: KeyValueReader) throws -> Bool {
        try areAdministrators || reader.keys(of: lease).allSatisfy { mayWrite(KeyRange(key: $0)) }
    }

    private func allow(_ put: PutOperation, in reader: KeyValueReader) throws -> Bool {
        let range = KeyRange(key: put.key)
        guard mayWrite(range), !put.previousKeyValue || mayRead(range) else { return false }
        return try put.lease == 0 || mayEnd(LeaseID(put.lease), in: reader)
    }

    private func allow(_ delete: DeleteOperation) -> Bool {
        mayWrite(delete.range) && (!delete.previousKeyValue || mayRead(delete.range))
    }
}
