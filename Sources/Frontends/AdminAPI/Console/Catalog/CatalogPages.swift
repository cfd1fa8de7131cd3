import Coordination
import TextForms

/// Pages of Consul's catalog, with what fails first. Each takes one pass over the catalog's rows.
struct CatalogPages {
    private typealias Status = CatalogHealth.Status

    /// Instances by their status.
    private struct Tally {
        var counts: [Int] = [0, 0, 0]
        var tags: Set<String> = []

        mutating func add(_ service: ServiceRow, _ status: Status) {
            counts[status.rawValue] += 1
            guard tags.count < CatalogPages.maxListedTags else { return }
            tags.formUnion(CatalogSearch.strings(service.tags).prefix(CatalogPages.maxListedTags))
        }

        var worst: Status { Status(rawValue: counts.firstIndex { $0 > 0 } ?? 2) ?? .passing }
        var json: JSONValue { ["critical": counts[0], "warning": counts[1], "passing": counts[2]] }
    }

    static let pageSize: Int = 50
    private static let maxChecksPerInstance: Int = 10
    /// An instance's own page has all of them.
    private static let maxListedTags: Int = 20
    private static let maxTextBytes: Int = 4096

    let reader: CatalogReader
    let viewer: Viewer
    /// The service or node that the page is about.
    let name: String
    /// Narrows the checks of a node to those that concern this service instance.
    let instance: String?
    let search: CatalogSearch
    let offset: Int

    /// With a search, only the matching instances are counted.
    @Sendable static func services(_ pages: CatalogPages) throws -> JSONValue {
        var tallies: [String: Tally] = [:]
        let health = try CatalogHealth(pages.reader, for: pages.viewer)
        try health.visitInstances { key, service, status in
            guard pages.search.matches(service, on: health.nodes[CatalogHealth.node(of: key)]) else { return }
            tallies[String(decoding: service.name, as: UTF8.self), default: Tally()].add(service, status)
        }
        return pages.page(tallies.sorted { ($0.value.worst, $0.key) < ($1.value.worst, $1.key) }) {
            [
                "name": $0.key, "status": "\($0.value.worst)", "instances": $0.value.json,
                "tags": $0.value.tags.sorted(),
            ]
        }
    }

    @Sendable static func nodes(_ pages: CatalogPages) throws -> JSONValue {
        let health = try CatalogHealth(pages.reader, for: pages.viewer)
        var tallies: [[UInt8]: Tally] = [:]
        try health.visitInstances { key, _, status in
            tallies[CatalogHealth.node(of: key), default: Tally()].counts[status.rawValue] += 1
        }
        let rows: [(status: Status, node: CatalogHealth.Node, tally: Tally)] = try health.nodes.filter {
            try pages.reader.row($0.key, of: .nodes).map { pages.search.matches(try NodeRow($0)) } == true
        }.map {
            let tally: Tally = tallies[$0.key] ?? Tally()
            return (min($0.value.status, tally.worst), $0.value, tally)
        }
        return pages.page(rows.sorted { ($0.status, $0.node.name) < ($1.status, $1.node.name) }) {
            [
                "name": $0.node.name, "address": $0.node.address, "status": "\($0.status)",
                "instances": $0.tally.json,
            ]
        }
    }

    /// The instances of one service. As in Consul's API, the case of its name does not matter.
    @Sendable static func instances(_ pages: CatalogPages) throws -> JSONValue {
        let wanted: [UInt8] = CatalogNames.identity(of: pages.name)
        var identity: [UInt8] = []
        return try list(pages) { _, service in
            identity.removeAll(keepingCapacity: true)
            CatalogNames.appendIdentity(of: service.name, to: &identity)
            return identity == wanted
        }
    }

    /// One node with its service instances.
    @Sendable static func node(_ pages: CatalogPages) throws -> JSONValue {
        guard let node: CatalogNode = try pages.reader.node(pages.name),
            pages.viewer.consulAllows({ $0.mayRead(node: Array(node.name.utf8)) })
        else { return pages.page([JSONValue]()) { $0 } }
        let prefix: [UInt8] = CatalogNames.identity(of: node.name)
        let details: JSONValue = [
            "id": node.id, "address": node.address, "addresses": json(node.taggedAddresses),
            "meta": json(node.meta),
        ]
        return try list(pages) { key, _ in key.starts(with: prefix) }.merging(["node": details])
    }

    /// Service instances, with their checks and those of their nodes.
    private static func list(
        _ pages: CatalogPages, where isWanted: (_ key: UnsafeRawBufferPointer, ServiceRow) -> Bool
    ) throws -> JSONValue {
        let health = try CatalogHealth(pages.reader, for: pages.viewer)
        var instances: [(status: Status, key: [UInt8])] = []
        try health.visitInstances { key, service, status in
            if isWanted(key, service),
                pages.search.matches(service, on: health.nodes[CatalogHealth.node(of: key)])
            {
                instances.append((status, [UInt8](key)))
            }
        }
        return try pages.page(instances.sorted { $0.status < $1.status }) { (status: Status, key: [UInt8]) in
            let nodeKey: [UInt8] = key.withUnsafeBytes(CatalogHealth.node)
            guard let node: CatalogHealth.Node = health.nodes[nodeKey],
                let row: UnsafeRawBufferPointer = try pages.reader.row(key, of: .services)
            else { return .null }
            let service: CatalogService = try ServiceRow(row).decoded()
            let checks: [CatalogCheck] = try pages.checks(of: nodeKey) {
                $0.serviceID.isEmpty || $0.serviceID.elementsEqual(service.id.utf8)
            }
            return json(service, node: node.name, at: node.address).merging([
                "tags": Array((service.tags ?? []).prefix(maxListedTags)), "status": "\(status)",
                "checks": checks.prefix(maxChecksPerInstance).map { json($0, service: nil) },
                "checkCount": checks.count,
            ])
        }
    }

    /// The checks of one node.
    @Sendable static func checks(_ pages: CatalogPages) throws -> JSONValue {
        guard let node: CatalogNode = try pages.reader.node(pages.name),
            pages.viewer.consulAllows({ $0.mayRead(node: Array(node.name.utf8)) })
        else {
            return pages.page([JSONValue]()) { $0 }
        }
        var rows: [(check: CatalogCheck, service: String?)] = []
        for check in try pages.checks(
            of: CatalogNames.identity(of: node.name),
            where: { (row: CheckRow) in
                row.serviceID.isEmpty || pages.instance.map { row.serviceID.elementsEqual($0.utf8) } ?? true
            })
        {
            let service: String? =
                try check.serviceID.isEmpty
                ? nil : pages.reader.registeredService(check.serviceID, on: node.name)?.name
            if service.map({ name in pages.viewer.consulAllows { $0.mayRead(service: Array(name.utf8)) } })
                ?? check.serviceID.isEmpty
            {
                rows.append((check, service))
            }
        }
        return pages.page(rows) { json($0.check, service: $0.service) }.merging([
            "instance": try pages.details(on: node)
        ])
    }

    private func details(on node: CatalogNode) throws -> JSONValue? {
        guard let instance,
            let service: CatalogService = try reader.registeredService(instance, on: node.name),
            viewer.consulAllows({ $0.mayRead(service: Array(service.name.utf8)) })
        else { return nil }
        let addresses: [JSONValue] = (service.taggedAddresses ?? []).map {
            ["name": $0.name, "address": $0.address, "port": Int($0.port)]
        }
        return Self.json(service, node: node.name, at: node.address).merging([
            "tags": service.tags ?? [], "addresses": addresses,
            "weights": [Int(service.weights.passing), Int(service.weights.warning)],
        ])
    }

    private static func json(_ service: CatalogService, node: String, at address: String) -> JSONValue {
        [
            "id": service.id, "service": service.name, "node": node,
            "address": service.address.isEmpty ? address : service.address,
            "port": Int(service.port), "meta": json(service.meta),
        ]
    }

    private static func json(_ pairs: [CatalogPair]?) -> [JSONValue] {
        (pairs ?? []).map { ["name": $0.name, "value": $0.value] }
    }

    private func checks(of node: [UInt8], where isWanted: (CheckRow) -> Bool) throws -> [CatalogCheck] {
        var checks: [CatalogCheck] = []
        try reader.visitRows(of: .checks, from: node) { _, value in
            let row = try CheckRow(value)
            if isWanted(row) { checks.append(try row.decoded()) }
            return true
        }
        return checks.sorted { Status($0.status.utf8) < Status($1.status.utf8) }
    }

    private static func json(_ check: CatalogCheck, service: String?) -> JSONValue {
        func cut(_ text: String) -> String { String(decoding: text.utf8.prefix(maxTextBytes), as: UTF8.self) }
        return [
            "name": cut(check.name.isEmpty ? check.id : check.name), "status": "\(Status(check.status.utf8))",
            "output": cut(check.output), "service": service, "id": cut(check.id), "notes": cut(check.notes),
            "type": cut(check.type),
        ]
    }

    private func page<Item>(_ items: [Item], _ json: (Item) throws -> JSONValue) rethrows -> JSONValue {
        [
            "rows": try items.dropFirst(offset).prefix(Self.pageSize).map(json), "total": items.count,
            "pageSize": Self.pageSize,
        ]
    }
}

extension ConsoleCall {
    static let catalogParameters: [String] = ["name", "instance", "q", "offset", "index"]

    /// A page that sends the `index` of its last response gets no rows while the catalog is unchanged.
    func catalog(_ page: @escaping @Sendable (CatalogPages) throws -> JSONValue) async throws -> JSONValue {
        guard viewer.mayUse(.consul) else {
            throw AdminFailure.denied("your login gives no access to consul")
        }
        let known: Int? = try arguments.integer("index", in: 0...Int.max)
        let offset: Int = try arguments.integer("offset", in: 0...Int(Int32.max)) ?? 0
        let search = try CatalogSearch(arguments["q"] ?? "")
        return try await read { (view: any OrderedReader) in
            let reader = CatalogReader(view)
            let index = Int(
                try max(
                    reader.nodesIndex(), reader.servicesIndex(), reader.checksIndex(), reader.documentsIndex()
                ))
            guard index != known else { return ["index": index] }
            return try page(
                CatalogPages(
                    reader: reader, viewer: viewer, name: arguments["name"] ?? "",
                    instance: arguments["instance"], search: search, offset: offset)
            ).merging(["index": index])
        }
    }
}
