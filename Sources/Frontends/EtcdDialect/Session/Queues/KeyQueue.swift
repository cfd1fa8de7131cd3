import Coordination

/// Those who want the same lock, or to lead the same election: keys below its name, whose turn comes in the order of their
/// creation. Each is attached to a lease, so that nobody waits for somebody who is gone.
struct KeyQueue {
    let range: KeyRange

    init(name: [UInt8]) {
        range = KeyRange(
            key: name + [UInt8(ascii: "/")], end: name + [UInt8(ascii: "/") + 1])
    }

    func key(of lease: LeaseID) -> [UInt8] { range.key + Array(String(lease.rawValue, radix: 16).utf8) }

    /// Whose turn it is.
    var first: RangeQuery {
        var query = RangeQuery(range: range)
        query.order = .ascending
        query.target = .createRevision
        query.limit = 1
        return query
    }

    /// Who comes right before whom was created at this revision.
    func last(before revision: Int64) -> RangeQuery {
        var query = RangeQuery(range: range)
        query.order = .descending
        query.target = .createRevision
        query.limit = 1
        query.maxCreateRevision = revision - 1
        return query
    }
}

extension Compare {
    static func isCreated(_ key: [UInt8], at revision: Int64) -> Compare {
        Compare(range: KeyRange(key: key), relation: .equal, operand: .createRevision(revision))
    }

    static func isModified(_ key: [UInt8], at revision: Int64) -> Compare {
        Compare(range: KeyRange(key: key), relation: .equal, operand: .modRevision(revision))
    }

    static func isCreated(_ key: [UInt8], after revision: Int64) -> Compare {
        Compare(range: KeyRange(key: key), relation: .greater, operand: .createRevision(revision))
    }
}

extension EtcdFault {
    static let lockLost = EtcdFault(.unknown, "mutex: session is expired")
    static let candidacyLost = EtcdFault(.unknown, "election: session is expired")
    static let notElected = EtcdFault(.unknown, "election: not leader")
    static let nobodyElected = EtcdFault(.unknown, "election: no leader")
    static let leaderNotGiven = EtcdFault(.unknown, "\"leader\" field must be provided")
}
