import Automata

extension SpaceID {
    public static let keyValue = unmarked
}

/// The multi-version key-value space, with the semantics of etcd's API version 3.
///
/// Everything lives in the tables (see `StoreTable`, and `Layout/`). A put costs one seek and one insertion in the
/// index, and an append to history.
public struct KeyValueSpace: Space {
    public static var id: SpaceID { .keyValue }

    public static var operations: [String] { ["puts_total", "deletes_total", "transactions_total"] }

    public static let tallies = [
        Tally("keys") { reader in
            var query = RangeQuery(range: KeyRange(key: [0], end: []))
            query.countOnly = true
            return Int(try KeyValueReader(reader).range(query).count)
        } growth: { change in
            switch change.kind {
            case .put: change.version == 1 ? 1 : 0
            case .delete: -1
            }
        }
    ]

    var writer: VersionWriter

    public static func compactRevision(in reader: any OrderedReader) throws -> Int64 {
        try LedgerState.compactRevision(in: reader)
    }

    public static func compaction(at revision: Int64) -> Coordination.Command? {
        KeyValueCommand.compact(revision: revision).command
    }

    /// Nil also where it was compacted meanwhile, as in etcd.
    public static func replaced(by change: Change, in reader: any OrderedReader) throws -> Change? {
        try KeyValueReader(reader)
            .previous(of: change.key, before: change.revision, at: change.replacedPosition.position)
            .map { Change(kind: .put, keyValue: $0) }
    }

    public static func digest(_ reader: any OrderedReader, into hash: inout StableHash) throws {
        let reader = KeyValueReader(reader)
        var query = RangeQuery(range: KeyRange(key: [0], end: []))
        query.limit = 64
        while true {
            let page = try reader.range(query)
            for pair in page.keyValues {
                hash.combine(pair.key)
                hash.combine(pair.value)
                for number in [pair.createRevision, pair.modRevision, pair.version, pair.lease] {
                    hash.combine(UInt64(bitPattern: number))
                }
            }
            guard page.more, let last = page.keyValues.last else { return }
            query.range.key = last.key + [0]
        }
    }

    public init(from reader: any OrderedReader) throws { writer = VersionWriter(try KeyCounts(from: reader)) }

    public mutating func settle(in turn: inout Turn) throws { try writer.counts.settle(in: &turn) }

    public mutating func apply(_ command: KeyValueCommand, in turn: inout Turn) throws -> KeyValueOutcome {
        let outcome = try perform(command, in: &turn)
        return turn.response.isExceeded ? .responseTooLarge(outcome.withoutReadResults) : outcome
    }

    private mutating func perform(_ command: KeyValueCommand, in turn: inout Turn) throws -> KeyValueOutcome {
        do {
            switch command {
            case .put(let put): return try onPut(put, in: &turn)
            case .delete(let delete): return try onDelete(delete, in: &turn)
            case .transaction(let branches):
                let outcome = try branches.execute(by: &writer, in: &turn)
                return .transaction(outcome, revision: turn.revision)
            case .compact(let revision): return try onCompact(revision, in: &turn)
            }
        } catch let refusal as KeyValueRefusal {
            return .refused(refusal, revision: turn.revision)
        }
    }

    public mutating func ended(_ lease: LeaseID, in turn: inout Turn) throws {
        guard lease.space == .keyValue else { return }
        let keys = try KeyValueReader(turn.transaction).keys(of: lease)
        for key in keys { _ = try writer.delete(key, keepingPrevious: false, in: &turn) }
    }

    private mutating func onPut(_ put: PutOperation, in turn: inout Turn) throws -> KeyValueOutcome {
        if let refusal = put.refusal { throw refusal }
        if put.lease != 0, try LedgerReader(turn.transaction).span(of: LeaseID(put.lease)) == nil {
            throw KeyValueRefusal.leaseNotFound
        }
        let previous = try writer.put(put, requiringPrevious: true, in: &turn)
        return .put(previous: previous, revision: turn.revision)
    }

    private mutating func onDelete(_ delete: DeleteOperation, in turn: inout Turn) throws -> KeyValueOutcome {
        if let refusal = delete.refusal { throw refusal }
        let (count, previous) = try writer.delete(delete, in: &turn)
        return .deleted(count: count, previous: previous, revision: turn.revision)
    }
}
