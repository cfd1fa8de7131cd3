import Coordination

// `/v1/internal/ui/`: what pages for people show.
extension ConsulCall {
    func showServicesOverview() throws(ConsulFault) {
        let datacenter = datacenter
        let filter = try filter(of: .object(["Name": .null, "Tags": .null, "Nodes": .null]))
        try find { reader, _ in
            let names = try reader.allServices().map(\.service.name).distinctByBytes().sorted()
            var checks = CheckIndex()
            let found = try names.map { name in
                let instances = try reader.instances(of: name, using: &checks)
                func count(_ status: String) -> JSONValue {
                    .number(instances.flatMap(\.checks).count { $0.status == status })
                }
                let tags = instances.flatMap { $0.service.tags ?? [] }.distinctByBytes().sorted()
                return JSONValue.object([
                    "Name": .text(name), "Datacenter": .text(datacenter),
                    "Tags": tags.isEmpty ? .null : .texts(tags),
                    "Nodes": .texts(instances.map(\.node.name)), "ExternalSources": .null,
                    "InstanceCount": .number(instances.count), "ChecksPassing": count(CatalogCheck.passing),
                    "ChecksWarning": count(CatalogCheck.warning),
                    "ChecksCritical": count(CatalogCheck.critical),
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

    func showNodesOverview() throws(ConsulFault) {
        try find { reader, _ in
            let found: [JSONValue] = try reader.nodes().map { try Self.overview(of: $0, in: reader) }
            let index = max(
                try reader.all.nodesIndex(), try reader.all.servicesIndex(), try reader.all.checksIndex())
            return Finding(
                answer: .json(.list(found)), index: index, changed: index,
                watched: CatalogKind.node.range(of: []))
        }
    }

    func showNodeOverview(_ name: String) throws(ConsulFault) {
        try find { reader, _ in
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
