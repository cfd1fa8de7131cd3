import Automata

@testable import Coordination

// Commands of the Consul API.
extension BoundaryValues {
    private mutating func uniqueID() -> UniqueID {
        UniqueID(high: chance(90) ? 0 : .max, low: UInt64(below(3)))
    }
    private mutating func nodeName() -> String { text(mostly: ["n", "n", "N", "m"]) }
    private mutating func serviceID() -> String { text(mostly: ["web", "Web", "db"]) }
    private mutating func checkID() -> String { text(mostly: ["c", "C", "d"]) }
    private mutating func status() -> String { text(mostly: ["passing", "passing", "warning", "critical"]) }

    private mutating func node() -> CatalogNode {
        var node = CatalogNode(name: nodeName(), address: text(mostly: ["10.0.0.1"]))
        node.meta = chance(70) ? nil : list(upTo: 2) { CatalogPair($0.checkID(), $0.checkID()) }
        (node.created, node.modified) = (signed(), signed())
        return node
    }

    private mutating func service() -> CatalogService {
        var service = CatalogService(id: serviceID(), name: serviceID())
        (service.port, service.weights) = (signed(mostly: 80), (signed(mostly: 1), signed(mostly: 1)))
        service.tags = chance(70) ? nil : list(upTo: 2) { $0.checkID() }
        (service.created, service.modified) = (signed(), signed())
        return service
    }

    private mutating func check() -> CatalogCheck {
        var check = CatalogCheck(id: checkID())
        (check.status, check.serviceID) = (status(), chance(50) ? "" : serviceID())
        (check.span, check.endsServiceAfter, check.deadline) = (unsigned(), unsigned(), unsigned())
        (check.created, check.modified) = (signed(), signed())
        return check
    }

    private mutating func session() -> CatalogSession {
        var session = CatalogSession(node: nodeName())
        (session.span, session.deadline, session.created) = (unsigned(), unsigned(), signed())
        (session.lockDelay, session.behavior) = (
            TimeSpan(nanoseconds: unsigned()), pick([.release, .delete])
        )
        session.nodeChecks = chance(70) ? [] : list(upTo: 2) { $0.checkID() }
        return session
    }

    private mutating func preparedQuery() -> CatalogQuery {
        var query = CatalogQuery(id: uniqueID())
        (query.name, query.session, query.isTemplate) = (
            serviceID(), chance(70) ? nil : uniqueID(), chance(20)
        )
        return query
    }

    private mutating func documentChange() -> DocumentChange {
        let kind: CatalogDocument.Kind = pick([.setting, .token, .distance])
        let index: UInt64? = chance(80) ? nil : unsigned()
        guard chance(70) else { return .remove(kind, checkID(), index: index) }
        var document = CatalogDocument(kind, checkID(), text: status())
        document.alias = chance(50) ? "" : serviceID()
        return .put(document, index: index)
    }

    private mutating func keyOperation() -> KeyOperation {
        switch below(24) {
        case 0..<6: .put(key(), value: value(), flags: unsigned(), .none)
        case 6: .put(key(), value: value(), flags: 0, .index(unsigned()))
        case 7..<11: .put(key(), value: value(), flags: 0, .acquired(by: uniqueID()))
        case 11: .put(key(), value: value(), flags: 0, .released(by: uniqueID()))
        case 12: .delete(key(), index: chance(70) ? nil : unsigned())
        case 13: .deleteTree(key())
        case 14, 15: .get(key(), orEmpty: chance(70))
        case 16: .checkIndex(key(), unsigned())
        case 17: .checkSession(key(), uniqueID())
        case 18: .checkAbsence(key())
        default: .getTree(chance(50) ? [] : key())
        }
    }

    private mutating func transactionOperation() -> TransactionOperation {
        if chance(75) { return .key(keyOperation()) }
        let place: PlaceOperation.Place =
            switch below(3) {
            case 0: .node(node())
            case 1: .service(service(), on: nodeName())
            default: .check(check(), on: nodeName())
            }
        let verb: PlaceOperation.Verb = pick([.get, .set, .set, .set, .setAtIndex, .delete, .deleteAtIndex])
        return .place(PlaceOperation(verb, place, index: unsigned()))
    }

    private mutating func snapshotRow() -> SnapshotRow {
        switch below(8) {
        case 0: return SnapshotRow(table: 2, key: key(), value: node().tableValue)
        case 1: return SnapshotRow(table: 3, key: CatalogNames.key(nodeName()), value: service().tableValue)
        case 2: return SnapshotRow(table: 4, key: key(), value: check().tableValue)
        case 3: return SnapshotRow(table: 5, key: key(), value: preparedQuery().tableValue)
        case 4: return SnapshotRow(table: pick([0, 1, 6, 7, 255]), key: key(), value: key())
        default:
            var record = CatalogKey(value: value())
            (record.lockIndex, record.created, record.modified) = (
                chance(30) ? .max : unsigned(), signed(), signed()
            )
            record.session = chance(50) ? nil : uniqueID()
            return SnapshotRow(table: 1, key: key(), value: record.tableValue)
        }
    }

    mutating func catalogCommand(in reader: any OrderedReader) throws -> CatalogCommand {
        switch below(40) {
        case 0..<10: return .key(keyOperation(), fence: chance(80) ? nil : unsigned())
        case 10..<18: return .transaction(list(upTo: 4) { $0.transactionOperation() })
        case 18..<22: return .createSession(uniqueID(), session())
        case 22: return .renewSession(uniqueID())
        case 23: return .endSession(uniqueID())
        case 24..<29:
            var registration = CatalogRegistration(node())
            (registration.keepsNode, registration.service) = (chance(50), chance(70) ? service() : nil)
            registration.checks = list(upTo: 2) { $0.check() }
            return .register(registration)
        case 29:
            return .deregister(
                node: nodeName(), service: chance(50) ? serviceID() : nil, check: chance(50) ? checkID() : nil
            )
        case 30: return .updateCheck(node: nodeName(), check: checkID(), status: status(), output: checkID())
        case 31: return .fire(CatalogEvent(name: checkID(), chance: unsigned()))
        case 32: return .setQuery(preparedQuery(), isNew: chance(70))
        case 33: return .removeQuery(uniqueID())
        case 34: return .changeDocuments(list(upTo: 3) { $0.documentChange() })
        case 35:
            let rows =
                (try chance(60) ? CatalogReader(reader).snapshot() : []) + list(upTo: 4) { $0.snapshotRow() }
            return .restore(SnapshotPart(of: uniqueID(), from: unsigned(mostly: 0), rows, isLast: chance(85)))
        default:
            let clock = try CatalogState(from: reader).clock
            let now = chance(92) ? clock &+ UInt64(below(1300)) : unsigned()
            return .tellTime(from: unsigned(mostly: clock), to: now, seen: signed(mostly: .max))
        }
    }
}
