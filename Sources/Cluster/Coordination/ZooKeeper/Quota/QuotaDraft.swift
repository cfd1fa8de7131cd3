/// What one command makes of the quotas, before any of it is written.
///
/// A node counts for every quota above it. As in ZooKeeper the nearest of them alone refuses anything.
struct QuotaDraft {
    private enum Row {
        case usage(QuotaRecord)
        /// It has come to be: what there is is counted once the nodes are written.
        case new(QuotaRecord.Limits)
        case none
    }

    private let reader: any OrderedReader
    private let isEnforced: Bool
    /// How many there are; without any nothing is looked up.
    private(set) var count: Int64
    /// Looked up or changed.
    private var rows = PathRows<(row: Row, isChanged: Bool)>()

    init(_ reader: any OrderedReader, count: Int64, isEnforced: Bool) {
        self.reader = reader
        self.count = count
        self.isEnforced = isEnforced
    }

    /// Refuses what would go beyond a hard limit: throws `TreeRefusal.quotaExceeded`. What makes less of it is welcome also
    /// beyond the limit, where Apache's server refuses it.
    mutating func admit(nodes: Int64, bytes: Int64, at path: [UInt8]) throws {
        guard isEnforced, count > 0 else { return }
        var nearest: QuotaRecord?
        try visitAbove(path) { _, record in
            nearest = record
            return false
        }
        guard let nearest else { return }
        let isBeyond =
            nearest.limits.nodes.map { nodes > 0 && nearest.nodes + nodes > $0 } == true
            || nearest.limits.bytes.map { bytes > 0 && nearest.bytes + bytes > $0 } == true
        if isBeyond { throw TreeRefusal.quotaExceeded }
    }

    mutating func add(nodes: Int64, bytes: Int64, at path: [UInt8]) throws {
        guard count > 0, nodes != 0 || bytes != 0 else { return }
        var changed: [([UInt8], QuotaRecord)] = []
        try visitAbove(path) { target, record in
            var record = record
            record.nodes += nodes
            record.bytes += bytes
            changed.append((target, record))
            return true
        }
        for (target, record) in changed { rows.set((.usage(record), true), for: target) }
    }

    /// The limits of the node are what this text says.
    mutating func limit(_ target: [UInt8], to text: [UInt8]) throws {
        let limits = QuotaRecord.Limits(text: text)
        switch try look(at: target) {
        case .none:
            rows.set((.new(limits), true), for: target)
            count += 1
        case .new: rows.set((.new(limits), true), for: target)
        case .usage(var record):
            record.limits = limits
            rows.set((.usage(record), true), for: target)
        }
    }

    /// The node has no limits any more. Returns what there was below it, where that is known.
    mutating func unlimit(_ target: [UInt8]) throws -> QuotaRecord? {
        let row = try look(at: target)
        if case .none = row { return nil }
        rows.set((.none, true), for: target)
        count -= 1
        guard case .usage(let record) = row else { return nil }
        return record
    }

    /// Calls `body` with the quotas that a node counts for, the nearest first, until it returns false.
    private mutating func visitAbove(_ path: [UInt8], _ body: ([UInt8], QuotaRecord) -> Bool) throws {
        var path = path
        while path != TreePath.root {
            if case .usage(let record) = try look(at: path), !body(path, record) { return }
            path = TreePath.parent(of: path)
        }
    }

    private mutating func look(at target: [UInt8]) throws -> Row {
        if let known = rows[target] { return known.row }
        let record = try TreeTable.quotas.withValue(of: target, in: reader) {
            try QuotaRecord(decoding: $0)
        }
        let row = record.map { Row.usage($0) } ?? .none
        rows.set((row, false), for: target)
        return row
    }

    /// To be called once the nodes are written.
    func write(to transaction: any OrderedTransaction, within allowance: WorkAllowance?) throws {
        try rows.visit { target, entry in
            guard entry.isChanged else { return }
            switch entry.row {
            case .none: try TreeTable.quotas.remove(target, in: transaction)
            case .usage(let record):
                try TreeTable.quotas.put(record.encoded, for: target, in: transaction)
            case .new(let limits):
                var record = try QuotaRecord(usageOf: target, in: transaction, within: allowance)
                record.limits = limits
                try TreeTable.quotas.put(record.encoded, for: target, in: transaction)
            }
        }
    }
}

extension QuotaRecord {
    /// Counted by a walk, as happens once for each quota.
    fileprivate init(
        usageOf path: [UInt8], in reader: any OrderedReader, within allowance: WorkAllowance?
    ) throws {
        self.init()
        var usage = QuotaRecord()
        func add(_ bytes: UnsafeRawBufferPointer) throws {
            try allowance?.spend()
            var node = NodeRecord()
            usage.nodes += 1
            usage.bytes += Int64(try node.decode(bytes, withData: false))
        }
        _ = try TreeTable.nodes.withValue(of: TreePath.key(of: path), in: reader) { try add($0) }
        for range in TreePath.descendantRanges(of: path) {
            try TreeTable.nodes.visit(atOrAfter: range.key, in: reader) { key, value in
                guard range.contains(key) else { return false }
                try add(value)
                return true
            }
        }
        self = usage
    }
}
