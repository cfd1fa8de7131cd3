import Coordination

/// The reads of `/v1/catalog/`: nodes and their services, as far as the caller may read them.
struct CatalogHandler: CallScoped {
    let call: ConsulCall

    func handle(_ route: ConsulRoute) throws(ConsulFault) {
        let (datacenter, meta) = (datacenter, request.nodeMeta)
        let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, request.isPretty)
        switch route {
        case .nodes:
            let filter = try queryRunner.filter(of: FilterSchema.node)
            let nearness = queryRunner.nearness
            try queryRunner.find { reader, _ in
                try reader.budget.expect(units: catalogIndex.estimatedNodeCount)
                let list = ListResponse(within: reader.budget)
                if nearness.node.isEmpty {
                    try reader.all.visitRows(of: .nodes) { _, stored in
                        let node = try NodeRow(stored)
                        if reader.rights.allowsReading(.node, node.name), try node.has(meta),
                            try filter.takes(.node(node.decoded(), in: datacenter), in: reader)
                        {
                            try list.next().node(node, in: datacenter)
                        }
                        return true
                    }
                } else {
                    let wanted: [CatalogNode] = try reader.nodes().filter { $0.has(meta) }
                    for node: CatalogNode in try nearness.sorted(wanted, in: reader, \.name) {
                        let element: JSONValue = .node(node, in: datacenter)
                        if try filter.takes(element, in: reader) { try list.next().value(element) }
                    }
                }
                let index = try reader.all.nodesIndex()
                return Finding(
                    answer: try list.answer(isPretty: isPretty), index: index,
                    changed: index,
                    watched: CatalogKind.node.range(of: []), tells: .consistency)
            }
        case .services: try showServices(datacenter, meta)
        case .service(let name):
            guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
            let filter = try queryRunner.filter(of: FilterSchema.serviceNode)
            let (tags, isElsewhere) = (request.query.values("tag"), request.asksOtherCluster)
            let nearness = queryRunner.nearness
            try queryRunner.find(about: name) { reader in
                let list = ListResponse(within: reader.budget)
                try InstanceReader(of: name, in: reader, using: catalogIndex).visit(nearness) {
                    node, service in
                    guard !isElsewhere, try node.has(meta), service.has(tags: tags),
                        try filter.takes(
                            .offer(node.decoded(), service.decoded(), in: datacenter), in: reader)
                    else { return }
                    try list.next().offer(node, service, in: datacenter)
                }
                return try list.answer(isPretty: isPretty)
            }
        case .connect(let name), .connectHealth(let name):
            guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
            // There are no proxies.
            try queryRunner.find { reader, _ in
                Finding(
                    answer: .json(.list([])), index: try reader.all.index(of: .service, MemberNodes.service),
                    changed: 0,
                    watched: CatalogKind.service.place("\0"), tells: .consistency)
            }
        case .node(let name):
            let filter = try queryRunner.filter(of: FilterSchema.service)
            try showNode(name, datacenter) { node, services, reader in
                let members = try services.map { JSONValue.Member(name: $0.id, value: .service($0)) }
                    .filter { try filter.takes($0.value, in: reader) }
                return node.map { .object(["Node": $0, "Services": .members(members)]) } ?? .null
            }
        case .nodeServices(let name):
            let filter = try queryRunner.filter(of: FilterSchema.service)
            try showNode(name, datacenter) { node, services, reader in
                let wanted = try filter.select(services.map { JSONValue.service($0) }, in: reader)
                return .object(["Node": node ?? .null, "Services": node == nil ? .null : .list(wanted)])
            }
        default: call.respond(.nothingThere)
        }
    }

    private func showServices(_ datacenter: String, _ meta: [CatalogPair]) throws(ConsulFault) {
        let filter = try queryRunner.filter(of: FilterSchema.serviceNode)
        let catalogIndex: CatalogIndex = endpoint.server.index
        try queryRunner.find { reader, _ in
            var tags: [[UInt8]: [String]] = [:]
            if meta.isEmpty, filter.expression == nil,
                let variants = try catalogIndex.serviceVariants(in: reader)
            {
                for variant in variants { tags[Array(variant.name.utf8), default: []] += variant.tags }
            } else {
                for (node, service) in try reader.allServices() where node.has(meta) {
                    guard try filter.takes(.offer(node, service, in: datacenter), in: reader) else {
                        continue
                    }
                    tags[Array(service.name.utf8), default: []] += service.tags ?? []
                }
            }
            let found = tags.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map {
                (name: String(decoding: $0.key, as: UTF8.self), tags: $0.value.distinctByBytes())
            }
            // Metadata and filters select services by their nodes.
            let readsNodes: Bool = !meta.isEmpty || filter.expression != nil
            let index: Int64 = try max(reader.all.servicesIndex(), readsNodes ? reader.all.nodesIndex() : 0)
            return Finding(
                answer: .json(.members(found.map { .init(name: $0.name, value: .texts($0.tags)) })),
                index: index,
                changed: index, watched: CatalogKind.service.range(of: []), tells: .consistency)
        }
    }

    private func showNode(
        _ name: String, _ datacenter: String,
        _ form: @escaping @Sendable (JSONValue?, [CatalogService], SeenCatalog) throws -> JSONValue
    ) throws(ConsulFault) {
        guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing node name") }
        try queryRunner.find { reader, _ in
            let node = try reader.node(name)
            let index = try reader.all.index(of: .node, name)
            return Finding(
                answer: .json(
                    try form(node.map { .node($0, in: datacenter) }, try reader.services(of: name), reader)),
                index: index, changed: index,
                watched: CatalogKind.node.place(name),
                tells: .consistency)
        }
    }
}

extension CatalogNode {
    func has(_ wanted: [CatalogPair]) -> Bool { wanted.allSatisfy { (meta ?? []).contains($0) } }
}

extension CatalogService {
    func has(tags wanted: [String]) -> Bool {
        guard !wanted.isEmpty else { return true }
        let present = Set((tags ?? []).map(CatalogNames.identity(of:)))
        return wanted.allSatisfy { present.contains(CatalogNames.identity(of: $0)) }
    }
}
