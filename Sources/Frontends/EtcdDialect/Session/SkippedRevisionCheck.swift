import Coordination

// The state machine cannot refuse a range at one of the `SkippedRevisions`, because a member with release 0.5 would apply
// the same transaction. The member that has the request therefore refuses it, whichever branch has the range.
extension UnaryCall {
    /// Proposes a transaction that writes.
    func submit(writing transaction: KeyValueTransaction) throws(EtcdFault) {
        let revisions: [Int64] = transaction.rangeRevisions
        guard !revisions.isEmpty else {
            return try submit(ifResponseFits: .transaction(transaction))
        }
        // This member may not have applied the jump yet.
        submit(.linearizableRead) { (call: UnaryCall, _: ServiceAnswer) throws(EtcdFault) in
            let skipped: SkippedRevisions
            do { skipped = try call.endpoint.service.read { try SkippedRevisions(from: $0) } } catch {
                throw EtcdFault(reading: error)
            }
            guard !revisions.contains(where: skipped.contains) else { throw .compacted }
            try call.submit(ifResponseFits: .transaction(transaction))
        }
    }
}

extension KeyValueTransaction {
    /// The revisions that its ranges name, in all branches.
    fileprivate var rangeRevisions: [Int64] {
        var revisions: [Int64] = []
        func collect(_ operations: [Operation]) {
            for operation in operations {
                switch operation {
                case .range(let query) where query.revision > 0: revisions.append(query.revision)
                case .transaction(let nested): revisions += nested.rangeRevisions
                case .range, .put, .delete: break
                }
            }
        }
        collect(success)
        collect(failure)
        return revisions
    }
}
