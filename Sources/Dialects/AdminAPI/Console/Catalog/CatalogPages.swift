import Coordination

/// Pages of Consul's catalog, with what fails first. Each takes one pass over the catalog's rows.
struct CatalogPages {
    private typealias Status = CatalogHealth.Status

    /// Instances by their status.
    private struct Tally {
        var counts: [Int] = [0, 0, 0]

        var worst: Status { Status(rawValue: counts.firstIndex { $0 > 0 } ?? 2) ?? .passing }
        var json: AdminJSON { ["critical": counts[0], "warning": counts[1], "passing": counts[2]] }
    }

    static let pageSize: Int = 50
    private static let maxChecksPerInstance: Int = 10
    private static let maxTextBytes: Int = 4096

    let reader: CatalogReader
    let viewer: Viewer
    /// The service or node, or for a list the text that names must contain.
    let name: String
    let offset: Int

    @Sendable static func services(_ pages: CatalogPages) throws -> AdminJSON {
        var tallies: [String: Tally] = [:]
        try CatalogHealth(pages.reader, for: pages.viewer).visitInstances { _, service, status in
            tallies[String(decoding: service.name, as: UTF8.self), default: Tally()].counts[
                status.rawValue] += 1
        }
        let ranked = tallies.filter { pages.matches($0.key) }.sorted {
            ($0.value.worst, $0.key) < ($1.value.worst, $1.key)
        }
        return pages.page(ranked) {
            ["name": $0.key, "status": "\($0.value.worst)", "instances": $0.value.json]
        }
    }

    @Sendable static func nodes(_ pages: CatalogPages) throws -> AdminJSON {
        let health = try CatalogHealth(pages.reader, for: pages.viewer)
        var tallies: [[UInt8]: Tally] = [:]
        try health.visitInstances { key, _, status in
            tallies[CatalogHealth.node(of: key), default: Tally()].counts[status.rawValue] += 1
        }
        let rows: [(status: Status, node: CatalogHealth.Node, tally: Tally)] = health.nodes.filter {
            pages.matches($0.value.name)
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

    /// The instances of one service, with their checks and those of their nodes.
    @Sendable static func instances(_ pages: CatalogPages) throws -> AdminJSON {
        let health = try CatalogHealth(pages.reader, for: pages.viewer)
        var instances: [(status: Status, key: [UInt8])] = []
        try health.visitInstances { key, service, status in
            if service.name.elementsEqual(pages.name.utf8) { instances.append((status, [UInt8](key))) }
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
            return [
                "id": service.id, "node": node.name,
                "address": service.address.isEmpty ? node.address : service.address,
                "port": Int(service.port),
                "tags": (service.tags ?? []).prefix(20).map { String($0.prefix(200)) }, "status": "\(status)",
                "checks": checks.prefix(maxChecksPerInstance).map { json($0, service: nil) },
                "checkCount": checks.count,
            ]
        }
    }

    /// The checks of one node.
    @Sendable static func checks(_ pages: CatalogPages) throws -> AdminJSON {
        guard let node: CatalogNode = try pages.reader.node(pages.name),
            pages.viewer.consulAllows({ $0.mayRead(node: Array(node.name.utf8)) })
        else {
            return pages.page([AdminJSON]()) { $0 }
        }
        var rows: [(check: CatalogCheck, service: String?)] = []
        for check in try pages.checks(of: CatalogNames.identity(of: node.name), where: { _ in true }) {
            let service: String? =
                try check.serviceID.isEmpty
                ? nil : pages.reader.registeredService(check.serviceID, on: node.name)?.name
            if service.map({ name in pages.viewer.consulAllows { $0.mayRead(service: Array(name.utf8)) } })
                ?? check.serviceID.isEmpty
            {
                rows.append((check, service))
            }
        }
        return pages.page(rows) { json($0.check, service: $0.service) }.merging(["address": node.address])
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

    private static func json(_ check: CatalogCheck, service: String?) -> AdminJSON {
        func cut(_ text: String) -> String { String(decoding: text.utf8.prefix(maxTextBytes), as: UTF8.self) }
        return [
            "name": cut(check.name.isEmpty ? check.id : check.name), "status": "\(Status(check.status.utf8))",
            "output": cut(check.output), "service": service,
        ]
    }

    private func matches(_ candidate: String) -> Bool {
        name.isEmpty || candidate.lowercased().firstRange(of: name.lowercased()) != nil
    }

    private func page<Item>(_ items: [Item], _ json: (Item) throws -> AdminJSON) rethrows -> AdminJSON {
        [
            "rows": try items.dropFirst(offset).prefix(Self.pageSize).map(json), "total": items.count,
            "pageSize": Self.pageSize,
        ]
    }
}

extension ConsoleCall {
    static let catalogParameters: [String] = ["name", "offset", "index"]

    /// A page that sends the `index` of its last response gets no rows while the catalog is unchanged.
    func catalog(_ page: @escaping @Sendable (CatalogPages) throws -> AdminJSON) async throws -> AdminJSON {
        guard viewer.mayUse(.consul) else {
            throw AdminFailure.denied("your login gives no access to consul")
        }
        let known: Int? = try arguments.integer("index", in: 0...Int.max)
        let offset: Int = try arguments.integer("offset", in: 0...Int(Int32.max)) ?? 0
        return try await read { (view: any OrderedReader) in
            let reader = CatalogReader(view)
            let index = Int(
                try max(
                    reader.nodesIndex(), reader.servicesIndex(), reader.checksIndex(), reader.documentsIndex()
                ))
            guard index != known else { return ["index": index] }
            return try page(
                CatalogPages(reader: reader, viewer: viewer, name: arguments["name"] ?? "", offset: offset)
            ).merging(["index": index])
        }
    }
}
