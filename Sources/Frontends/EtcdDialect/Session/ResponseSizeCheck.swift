import Coordination
import NIOCore

// A committed write cannot be taken back when its response turns out to be too large. The member therefore measures
// the response on its own store first, and refuses the write. Only data that grows in between escapes this check.
extension UnaryCall {
    /// Up to this many values of the usual largest size fit into a response.
    private static let uncheckedResults: Int = 32

    /// - Parameter transaction: has the same effect and the same results as `command`.
    func submit(_ command: KeyValueCommand, ifResponseFits transaction: KeyValueTransaction) throws(EtcdFault)
    {
        guard transaction.maxResults > Self.uncheckedResults else { return submit(command) }
        // A client without permission gets the usual error, and learns nothing about sizes.
        do { _ = try endpoint.judge(credential) { try $0.allow(transaction, in: $1) } } catch {
            return submit(command)
        }
        let (reads, service) = (transaction.resultsAsRanges, endpoint.service)
        if let fits: Bool = reads.fitsResponse(in: service, within: WorkAllowance(units: 256)) {
            guard fits else { throw .writeResponseTooLarge }
            return submit(command)
        }
        let kept = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
        endpoint.server.reads.submit(for: connection, deliveringTo: kept.eventLoop) {
            let fits: Bool = reads.fitsResponse(in: service, within: nil) != false
            kept.eventLoop.execute {
                let call: UnaryCall = kept.value
                guard !call.isOver else { return }
                if fits { call.submit(command) } else { call.fail(.writeResponseTooLarge) }
                call.endpoint.flush()
            }
        }
    }
}

extension KeyValueTransaction {
    /// An upper bound on the pairs in the response, in which a range without a limit counts as very many.
    fileprivate var maxResults: Int {
        let many: Int = 1 << 20
        func add(_ sum: Int, _ operation: Operation) -> Int {
            if case .transaction(let nested) = operation { return sum + nested.maxResults }
            guard let query: RangeQuery = operation.results else { return sum }
            if query.range.end == nil { return sum + 1 }
            return sum + (query.limit > 0 ? min(Int(query.limit), many) : many)
        }
        return max(success.reduce(0, add), failure.reduce(0, add))
    }

    /// A read-only transaction that returns what this one would. Each branch ends with its first deletion of a
    /// range, because later operations may find less than the store holds now.
    fileprivate var resultsAsRanges: KeyValueTransaction {
        func convert(_ operations: [Operation]) -> [Operation] {
            var reads: [Operation] = []
            for operation in operations {
                if case .transaction(let nested) = operation {
                    reads.append(.transaction(nested.resultsAsRanges))
                }
                if let query: RangeQuery = operation.results { reads.append(.range(query)) }
                if case .delete(let deletion) = operation, deletion.range.end != nil { break }
            }
            return reads
        }
        var copy: KeyValueTransaction = self
        (copy.success, copy.failure) = (convert(success), convert(failure))
        return copy
    }

    /// Nil if the allowance is too small to tell. Other errors are left for the command to report.
    fileprivate func fitsResponse(in service: any CoordinationService, within allowance: WorkAllowance?)
        -> Bool?
    {
        do {
            try service.read { _ = try KeyValueReader($0, within: allowance).plan(self) }
            return true
        } catch KeyValueRefusal.responseTooLarge {
            return false
        } catch {
            return error is WorkAllowance.Spent ? nil : true
        }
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
