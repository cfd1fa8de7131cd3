/// Finds out whether operations on nodes, services and checks can be done one after the other, before any is.
struct PlaceDraft {
    private let reader: CatalogReader
    private let revision: Int64
    /// What the operations so far have come to: when it was changed last, or nil where it is gone.
    private var touched: [(place: [UInt8], modified: Int64?)] = []

    private enum Table: UInt8 { case node, service, check }

    init(_ reader: CatalogReader, at revision: Int64) { (self.reader, self.revision) = (reader, revision) }

    private static func place(_ table: Table, _ node: String, _ id: String = "") -> [UInt8] {
        [table.rawValue] + (table == .node ? CatalogNames.key(node) : CatalogNames.key(node, id))
    }

    private mutating func touch(_ place: [UInt8], _ modified: Int64?) {
        touched.removeAll { $0.place == place }
        touched.append((place, modified))
    }

    private func known(_ place: [UInt8]) -> Int64?? { touched.first { $0.place == place }.map(\.modified) }

    private func node(_ name: String) throws -> Int64? {
        try known(Self.place(.node, name)) ?? reader.node(name)?.modified
    }

    private func service(_ id: String, on node: String) throws -> Int64? {
        try known(Self.place(.service, node, id)) ?? reader.registeredService(id, on: node)?.modified
    }

    private func check(_ id: String, on node: String) throws -> Int64? {
        try known(Self.place(.check, node, id)) ?? reader.registeredCheck(id, on: node)?.modified
    }

    /// Throws `OperationRefusal`, and what the store throws.
    mutating func perform(_ operation: PlaceOperation) throws {
        let (place, modified): ([UInt8], Int64?)
        switch operation.place {
        case .node(let node): (place, modified) = (Self.place(.node, node.name), try self.node(node.name))
        case .service(let service, let node):
            (place, modified) = (
                Self.place(.service, node, service.id), try self.service(service.id, on: node)
            )
        case .check(let check, let node):
            (place, modified) = (Self.place(.check, node, check.id), try self.check(check.id, on: node))
        }
        switch operation.verb {
        case .get: if modified == nil { throw OperationRefusal.absent }
        case .setAtIndex, .set:
            if operation.verb == .setAtIndex, operation.index != UInt64(modified ?? 0) {
                throw OperationRefusal.staleIndex
            }
            try checkOwners(of: operation.place)
            touch(place, revision)
        case .deleteAtIndex, .delete:
            if operation.verb == .deleteAtIndex, let modified, operation.index != UInt64(modified) {
                throw OperationRefusal.staleIndex
            }
            try end(operation.place)
            touch(place, nil)
        }
    }

    private func checkOwners(of place: PlaceOperation.Place) throws {
        switch place {
        case .node: break
        case .service(_, let node): if try self.node(node) == nil { throw OperationRefusal.noNode }
        case .check(let check, let node):
            guard try self.node(node) != nil else { throw OperationRefusal.noNode }
            guard try check.serviceID.isEmpty || service(check.serviceID, on: node) != nil else {
                throw OperationRefusal.noService
            }
        }
    }

    /// What stands on it goes with it.
    private mutating func end(_ place: PlaceOperation.Place) throws {
        switch place {
        case .node(let node):
            let name = CatalogNames.key(node.name)
            for index in touched.indices where touched[index].place.dropFirst().starts(with: name) {
                touched[index].modified = nil
            }
            for service in try reader.services(of: node.name) {
                touch(Self.place(.service, node.name, service.id), nil)
            }
            for check in try reader.checks(of: node.name) {
                touch(Self.place(.check, node.name, check.id), nil)
            }
        case .service(let service, let node):
            for check in try reader.checks(of: node) where StableUnicode.areEqual(check.serviceID, service.id)
            {
                touch(Self.place(.check, node, check.id), nil)
            }
        case .check: break
        }
    }
}
