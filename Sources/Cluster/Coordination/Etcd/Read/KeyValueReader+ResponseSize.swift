// Measures the response of an etcd write before the write is executed.
extension KeyValueReader {
    /// Throws what the store throws, and `WorkAllowance.Spent`. The command itself reports any other refusal.
    package func responseFits(_ command: KeyValueCommand) throws -> Bool {
        do { _ = try plan(command.asTransaction.resultsAsRanges) } catch let refusal as KeyValueRefusal {
            if case .responseTooLarge = refusal { return false }
        }
        return true
    }
}

extension KeyValueSpace {
    public static func responseFits(_ payload: UnsafeRawBufferPointer, version: UInt8, in turn: Turn) throws
        -> Bool
    {
        try turn.reader.responseFits(KeyValueCommand(decoding: payload, version: version))
    }
}

extension KeyValueCommand {
    /// A transaction with the same effect and the same results.
    package var asTransaction: KeyValueTransaction {
        var transaction = KeyValueTransaction()
        switch self {
        case .put(let put): transaction.success = [.put(put)]
        case .delete(let deletion): transaction.success = [.delete(deletion)]
        case .transaction(let own): return own
        case .compact: break
        }
        return transaction
    }
}

extension KeyValueTransaction {
    /// An upper bound on the pairs in the response, in which a range without a limit counts as very many.
    package var maxResults: Int {
        let many: Int = 1 << 20
        func add(_ sum: Int, _ operation: Operation) -> Int {
            if case .transaction(let nested) = operation { return sum + nested.maxResults }
            guard let query: RangeQuery = operation.results else { return sum }
            if query.range.end == nil { return sum + 1 }
            return sum + (query.limit > 0 ? min(Int(query.limit), many) : many)
        }
        return max(success.reduce(0, add), failure.reduce(0, add))
    }

    /// A read-only transaction that returns what this one would. It omits the results in a range that an earlier
    /// operation deletes, because they are less than the store holds now.
    fileprivate var resultsAsRanges: KeyValueTransaction {
        func convert(_ operations: [Operation], after earlier: [KeyRange]) -> [Operation] {
            var (reads, deleted): ([Operation], [KeyRange]) = ([], earlier)
            for operation: Operation in operations {
                if case .transaction(var nested) = operation {
                    nested.success = convert(nested.success, after: deleted)
                    nested.failure = convert(nested.failure, after: deleted)
                    reads.append(.transaction(nested))
                }
                if let query: RangeQuery = operation.results,
                    !deleted.contains(where: { $0.contains(query.range.key) || query.range.contains($0.key) })
                {
                    reads.append(.range(query))
                }
                if case .delete(let deletion) = operation, deletion.range.end != nil {
                    deleted.append(deletion.range)
                }
            }
            return reads
        }
        var copy: KeyValueTransaction = self
        (copy.success, copy.failure) = (convert(success, after: []), convert(failure, after: []))
        return copy
    }
}

extension KeyValueTransaction.Operation {
    /// The range whose pairs the operation returns.
    fileprivate var results: RangeQuery? {
        switch self {
        case .range(let query) where !query.countOnly: query
        case .delete(let deletion) where deletion.previousKeyValue: RangeQuery(range: deletion.range)
        case .put(let put) where put.previousKeyValue: RangeQuery(range: KeyRange(key: put.key))
        default: nil
        }
    }
}
