import Coordination

/// `/v1/internal/ui/`: the summaries of nodes and services that user interfaces show.
struct OverviewHandler: CallScoped {
    let call: ConsulCall

    func showServices() throws(ConsulFault) {
        let datacenter = datacenter
        let filter = try queryRunner.filter(of: .object(["Name": .null, "Tags": .null, "Nodes": .null]))
        let catalogIndex: CatalogIndex = endpoint.server.index
        try queryRunner.find { reader, _ in
            let found = try ServiceSummary.all(in: reader, using: catalogIndex).map { name, summary in
                let tags: [String] = summary.tags
                try reader.budget.charge(steps: 16 * tags.count)
                return JSONValue.object([
                    "Name": .text(name), "Datacenter": .text(datacenter),
                    "Tags": tags.isEmpty ? .null : .texts(tags),
                    "Nodes": .list(summary.nodes), "ExternalSources": .null,
                    "InstanceCount": .number(summary.nodes.count), "ChecksPassing": .number(summary.passing),
                    "ChecksWarning": .number(summary.warning), "ChecksCritical": .number(summary.critical),
                    "GatewayConfig": .object([:]), "TransparentProxy": .flag(false),
                    "ConnectedWithProxy": .flag(false), "ConnectedWithGateway": .flag(false),
                ])
            }
            let index = max(try reader.all.servicesIndex(), try reader.all.checksIndex())
            return Finding(
                answer: .json(.list(try filter.select(found, in: reader))), index: index,
                changed: index,
                watched: CatalogKind.node.range(of: []))
        }
    }

    func showNodes() throws(ConsulFault) {
        try queryRunner.find { reader, _ in
            let found: [JSONValue] = try reader.nodes().map { try Self.overview(of: $0, in: reader) }
            let index = max(
                try reader.all.nodesIndex(), try reader.all.servicesIndex(), try reader.all.checksIndex())
            return Finding(
                answer: .json(.list(found)), index: index, changed: index,
                watched: CatalogKind.node.range(of: []))
        }
    }

    func showNode(_ name: String) throws(ConsulFault) {
        try queryRunner.find { reader, _ in
            let found: JSONValue? = try reader.node(name).map { try Self.overview(of: $0, in: reader) }
            let index: Int64 = try reader.all.index(of: .node, name)
            return Finding(
                answer: found.map(ConsulAnswer.json) ?? .nothingThere,
                index: index > 0 ? index : try reader.all.nodesIndex(),
                changed: index, watched: CatalogKind.node.place(name))
        }
    }

    private static func overview(of node: CatalogNode, in reader: SeenCatalog) throws -> JSONValue {
        let services = try reader.services(of: node.name)
        let checks = try reader.checks(of: node.name).map { check, service in
            JSONValue.check(
                check, on: node.name,
                of: service.map(Self.withoutTags),
                tellsNoTags: true)
        }
        return JSONValue.object([
            "ID": .text(node.id), "Node": .text(node.name), "Address": .text(node.address),
            "TaggedAddresses": .pairs(node.taggedAddresses), "Meta": .pairs(node.meta),
            "Services": .list(services.map { .service(Self.withoutTags($0), tellsNoTags: true) }),
            "Checks": .list(checks),
        ])
    }

    /// Here one that has none has null.
    private static func withoutTags(_ service: CatalogService) -> CatalogService {
        var service = service
        if service.tags?.isEmpty == true { service.tags = nil }
        return service
    }
}
