import Coordination

/// Limits how often one transaction in the log may scan the same keys.
///
/// Every member applies such a transaction, and applies nothing else meanwhile. Its result must be the same in every
/// release, so the limit is checked before the transaction is proposed.
enum TransactionCost {
    /// This many scans of one key are always allowed.
    static let freeScans: Int = 8
    /// More are allowed while that many scans of the whole store would read no more than this.
    static let scannedBytesLimit: Int = 512 << 20

    static func check(_ transaction: KeyValueTransaction, storeBytes: @autoclosure () -> Int)
        throws(EtcdFault)
    {
        var ranges: [KeyRange] = []
        collectScans(of: transaction, into: &ranges)
        guard ranges.count > freeScans else { return }
        let (found, allowed): (Int, Int) = (
            overlap(of: ranges), max(freeScans, scannedBytesLimit / max(1, storeBytes()))
        )
        guard found > allowed else { return }
        throw EtcdFault(
            .invalidArgument,
            "etcdserver: too many operations in txn request: \(found) comparisons, ranges and deletions scan the same "
                + "keys, and a store of this size allows \(allowed)")
    }

    /// Both branches count, because the state that selects one is not known yet.
    private static func collectScans(of transaction: KeyValueTransaction, into ranges: inout [KeyRange]) {
        for compare in transaction.compares where compare.range.end != nil { ranges.append(compare.range) }
        for operation in [transaction.success, transaction.failure].joined() {
            switch operation {
            case .range(let query) where query.range.end != nil: ranges.append(query.range)
            case .delete(let delete) where delete.range.end != nil: ranges.append(delete.range)
            case .transaction(let nested): collectScans(of: nested, into: &ranges)
            case .range, .delete, .put: break
            }
        }
    }

    /// The largest number of ranges that contain one key.
    static func overlap(of ranges: [KeyRange]) -> Int {
        var edges: [(key: [UInt8], change: Int)] = []
        for range in ranges {
            guard let end: [UInt8] = range.end, end.isEmpty || range.key.lexicographicallyPrecedes(end) else {
                continue
            }
            edges.append((range.key, 1))
            if !end.isEmpty { edges.append((end, -1)) }
        }
        edges.sort { $0.key == $1.key ? $0.change < $1.change : $0.key.lexicographicallyPrecedes($1.key) }
        var (open, most): (Int, Int) = (0, 0)
        for edge in edges {
            open += edge.change
            most = max(most, open)
        }
        return most
    }
}
