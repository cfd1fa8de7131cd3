import Coordination

// `/v1/health/`: how well nodes and services are.
extension ConsulCall {
    func showHealth(_ route: ConsulRoute) throws(ConsulFault) {
        switch route {
        case .nodeHealth(let name):
            guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing node name") }
            let filter = try filter(of: FilterSchema.check)
            try find { reader, _ in
                let checks = try reader.node(name).map { try Self.checks(of: $0, in: reader) } ?? []
                let index = try reader.all.index(of: .node, name)
                return Finding(
                    answer: .json(.list(try filter.select(checks, in: reader))),
                    index: index > 0 ? index : try reader.all.checksIndex(), changed: index,
                    watched: CatalogKind.node.place(name), tells: .consistency)
            }
        case .serviceHealth(let name): try showService(name)
        case .serviceChecks(let name):
            guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
            let (filter, meta) = (try filter(of: FilterSchema.check), wantedMeta)
            try find { reader, _ in
                var found: [JSONValue] = []
                for instance in try reader.instances(of: name) where Self.has(instance.node, meta) {
                    found += instance.checks.filter { !$0.serviceID.isEmpty }.map {
                        JSONValue.check($0, on: instance.node.name, of: instance.service)
                    }
                }
                return try Self.finding(
                    .json(.list(try filter.select(found, in: reader))), about: name, in: reader)
            }
        case .checks(let status):
            guard !status.isEmpty else { throw ConsulFault(.badRequest, "Missing check state") }
            let (filter, meta) = (try filter(of: FilterSchema.check), wantedMeta)
            let catalogIndex: CatalogIndex = endpoint.server.index
            try find { reader, _ in
                let checks = try catalogIndex.checks(withStatus: status, in: reader) { Self.has($0, meta) }
                let found: [JSONValue] = checks.map { .check($0.check, on: $0.node, of: $0.service) }
                let index = try reader.all.checksIndex()
                return Finding(
                    answer: .json(.list(try filter.select(found, in: reader))), index: index,
                    changed: index,
                    watched: CatalogKind.node.range(of: []), tells: .consistency)
            }
        default: try showCatalog(route)
        }
    }

    private static func checks(of node: CatalogNode, in reader: SeenCatalog) throws -> [JSONValue] {
        try reader.checks(of: node.name).map {
            .check($0.check, on: node.name, of: $0.service)
        }
    }

    private func showService(_ name: String) throws(ConsulFault) {
        guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
        let onlyPassing: Bool
        switch query.values("passing").first {
        case nil: onlyPassing = false
        case "", "1", "t", "T", "true", "TRUE", "True": onlyPassing = true
        case "0", "f", "F", "false", "FALSE", "False": onlyPassing = false
        default: throw ConsulFault(.badRequest, "Invalid value for ?passing")
        }
        let (filter, meta, datacenter) = (try filter(of: FilterSchema.instance), wantedMeta, datacenter)
        let (tags, isElsewhere) = (query.values("tag").filter { !$0.isEmpty }, asksOtherCluster)
        let nearness = nearness
        try find { reader, _ in
            var found: [JSONValue] = []
            for instance in try nearness.sorted(try reader.instances(of: name), in: reader, \.node.name)
            where !isElsewhere && Self.has(instance.node, meta) && Self.has(instance.service, tags: tags) {
                guard !onlyPassing || instance.isWell(onlyPassing: true) else { continue }
                let checks = instance.checks.map { check in
                    JSONValue.check(
                        check, on: instance.node.name, of: check.serviceID.isEmpty ? nil : instance.service)
                }
                let element = JSONValue.object([
                    "Node": .node(instance.node, in: datacenter), "Service": .service(instance.service),
                    "Checks": .list(checks),
                ])
                if try filter.takes(element, in: reader) { found.append(element) }
            }
            return try Self.finding(.json(.list(found)), about: name, in: reader)
        }
    }
}
