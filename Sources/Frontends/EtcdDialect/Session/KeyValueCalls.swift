import Coordination

/// The service KV.
extension UnaryCall {
    func onKeyValueRequest(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        switch method {
        case .range, .rangeStream: try onRange(message)
        case .put: try onPut(message)
        case .deleteRange: try onDeleteRange(message)
        case .txn: try onTxn(message)
        case .compact: try onCompact(message)
        default: preconditionFailure("\(method) is not of the service KV")
        }
    }

    private func onRange(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        let (query, serializable) = try KeyValueRequestDecoder.range(message)
        if method == .rangeStream { try KeyValueRequestDecoder.checkStreamable(query) }
        try admit(isWrite: false, key: query.range.key)
        if serializable {
            try refuseWithoutData()
            readLocally(.range(query))
        } else {
            try endpoint.refuseLearner()
            readLinearizably(.range(query))
        }
    }

    private func refuseWithoutData() throws(EtcdFault) {
        guard endpoint.status.appliedSlot == 0, endpoint.refreshStatus().isAwaitingData else { return }
        throw EtcdFault(.unavailable, "etcdserver: this member has not received the cluster's data yet")
    }

    private func onPut(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        let operation = try KeyValueRequestDecoder.put(message)
        try admit(isWrite: true, key: operation.key)
        try checkSize(message)
        submit(.put(operation))
    }

    private func onDeleteRange(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        let operation = try KeyValueRequestDecoder.delete(message)
        if !operation.mayReleaseLock { try admit(isWrite: true, key: operation.range.key) }
        try checkSize(message)
        guard operation.previousKeyValue else { return submit(.delete(operation)) }
        try submit(ifResponseFits: .delete(operation))
    }

    private func onTxn(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        let (transaction, traits) = try KeyValueRequestDecoder.transaction(
            message, operationLimit: endpoint.limits.transactionOperations)
        try admit(isWrite: !traits.readsOnly, key: transaction.firstKey)
        if traits.readsOnly && traits.serializable {
            try refuseWithoutData()
            readLocally(.transaction(transaction))
        } else if traits.readsOnly {
            readLinearizably(.transaction(transaction))
        } else {
            try checkSize(message)
            try TransactionCost.check(transaction, storeBytes: endpoint.refreshStatus().storeBytesInUse)
            try submit(writing: transaction)
        }
    }

    private func onCompact(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        let (revision, physical) = try KeyValueRequestDecoder.compact(message)
        submit(.compact(revision: revision), then: physical ? .compaction(before: revision) : .outcome)
    }
}
