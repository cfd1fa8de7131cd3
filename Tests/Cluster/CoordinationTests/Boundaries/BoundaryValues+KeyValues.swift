import Coordination

// Commands of the etcd API: keys, leases, alarms, users and roles.
extension BoundaryValues {
    mutating func range() -> KeyRange {
        switch below(4) {
        case 0: KeyRange(key: key())
        case 1: KeyRange(key: key(), end: key())
        default: KeyRange(key: chance(50) ? [0] : key(), end: [])
        }
    }

    private mutating func put() -> PutOperation {
        var put = PutOperation(key: key(), value: value())
        put.lease = chance(80) ? 0 : identifier()
        (put.previousKeyValue, put.ignoreValue, put.ignoreLease) = (chance(50), chance(5), chance(5))
        if put.ignoreValue, chance(90) { put.value = [] }
        return put
    }

    private mutating func delete() -> DeleteOperation {
        var delete = DeleteOperation(range: chance(70) ? KeyRange(key: key()) : range())
        delete.previousKeyValue = chance(70)
        return delete
    }

    private mutating func query() -> RangeQuery {
        var query = RangeQuery(range: range())
        (query.limit, query.revision) = (signed(mostly: 0), chance(90) ? 0 : signed())
        query.order = pick([.none, .ascending, .descending])
        query.target = pick([.key, .version, .createRevision, .modRevision, .value])
        (query.keysOnly, query.countOnly) = (chance(15), chance(10))
        (query.minModRevision, query.maxModRevision) = (signed(mostly: 0), signed(mostly: 0))
        (query.minCreateRevision, query.maxCreateRevision) = (signed(mostly: 0), signed(mostly: 0))
        return query
    }

    private mutating func compare() -> Compare {
        let number = signed()
        let operands: [Compare.Operand] = [
            .version(number), .createRevision(number), .modRevision(number), .lease(number), .value(value()),
        ]
        return Compare(
            range: range(), relation: pick([.equal, .greater, .less, .notEqual]), operand: pick(operands))
    }

    private mutating func transaction(depth: Int) -> KeyValueTransaction {
        func operation(_ values: inout BoundaryValues) -> KeyValueTransaction.Operation {
            switch values.below(depth < 3 ? 10 : 9) {
            case 0..<5: .range(values.query())
            case 5..<8: .put(values.put())
            case 8: .delete(values.delete())
            default: .transaction(values.transaction(depth: depth + 1))
            }
        }
        var transaction = KeyValueTransaction()
        transaction.compares = list(upTo: 1) { $0.compare() }
        transaction.success = list(upTo: 4, operation)
        transaction.failure = list(upTo: 3, operation)
        return transaction
    }

    mutating func keyValueCommand(at revision: Int64) -> KeyValueCommand {
        switch below(20) {
        case 0..<8: .put(put())
        case 8..<10: .delete(delete())
        case 10..<19: .transaction(transaction(depth: 1))
        default: .compact(revision: signed(mostly: revision - 2))
        }
    }

    mutating func ledgerCommand() -> LedgerCommand {
        switch below(20) {
        case 0..<10: return .grantLease(LeaseID(identifier()), seconds: signed())
        case 10..<13: return .revokeLease(LeaseID(identifier()))
        case 13..<15: return .expireLeases(list(upTo: 3) { LeaseID($0.identifier()) })
        case 15..<18:
            // A raised alarm refuses most commands, so few alarms exist and most commands clear one.
            let alarm = Alarm(member: chance(50) ? 0 : .max, kind: pick([.noSpace, .corrupt, .divergent]))
            return .setAlarm(alarm, raised: chance(5))
        default:
            return .publishMember(
                id: unsigned(), name: text(mostly: ["m"]), peerURLs: list(upTo: 2) { $0.text(mostly: ["u"]) },
                clientURLs: list(upTo: 2) { $0.text(mostly: ["u"]) })
        }
    }

    mutating func userName() -> [UInt8] { bytes(mostly: ["root", "root", "ann"]) }

    mutating func userCommand() -> UserCommand {
        switch below(16) {
        case 0, 1: .enable(tokenKey: key())
        case 2: .disable
        case 3, 4: .addUser(userName(), passwordHash: chance(70) ? key() : nil)
        case 5: .deleteUser(userName())
        case 6: .setPassword(userName(), hash: key())
        case 7, 8: .grantRole(userName(), to: userName())
        case 9: .revokeRole(userName(), from: userName())
        case 10, 11: .addRole(userName())
        case 12: .deleteRole(userName())
        case 13, 14:
            .grantPermission(KeyPermission(pick([.read, .write, .readWrite]), range()), to: userName())
        default: .revokePermission(range(), from: userName())
        }
    }
}
