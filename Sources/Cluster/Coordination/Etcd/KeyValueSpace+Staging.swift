extension KeyValueSpace: StagingSpace {
    static func sizeProbe(for payload: UnsafeRawBufferPointer, version: UInt8) throws -> SizeProbe? {
        if try KeyValueCommand.isFreeOfDeletions(payload) { return nil }
        if LedgerCommand.isEncoded(in: payload, version: version, of: id) {
            guard case .revokeLease(let lease) = try LedgerCommand(decoding: payload, version: version) else {
                return nil
            }
            return sizeProbe(forEndOf: lease)
        }
        var ranges: [KeyRange] = []
        switch try KeyValueCommand(decoding: payload, version: version) {
        case .delete(let delete): collectDeletedRanges(of: .delete(delete), into: &ranges)
        case .transaction(let transaction): collectDeletedRanges(of: .transaction(transaction), into: &ranges)
        case .put, .compact: break
        }
        guard !ranges.isEmpty else { return nil }
        return SizeProbe { [ranges] reader, allowance in
            for range: KeyRange in ranges {
                var walk = try VersionWalk(over: range, at: .max, in: reader, within: allowance)
                while try walk.next() != nil {}
            }
        }
    }

    static func sizeProbe(forEndOf lease: LeaseID) -> SizeProbe? {
        SizeProbe { reader, allowance in
            let (cursor, prefix): (any OrderedCursor, [UInt8]) = (
                try reader.cursor(in: .attachment), lease.tableKey
            )
            cursor.confine(toPrefix: prefix)
            var hasRow: Bool = try cursor.seek(atOrAfter: prefix)
            while hasRow, cursor.key.starts(with: prefix) {
                try allowance.spend()
                hasRow = try cursor.next()
            }
        }
    }

    private static func collectDeletedRanges(
        of operation: KeyValueTransaction.Operation, into ranges: inout [KeyRange]
    ) {
        switch operation {
        case .delete(let delete) where delete.range.end != nil: ranges.append(delete.range)
        case .transaction(let transaction):
            for inner in transaction.success { collectDeletedRanges(of: inner, into: &ranges) }
            for inner in transaction.failure { collectDeletedRanges(of: inner, into: &ranges) }
        case .delete, .put, .range: break
        }
    }
}
