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
            let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, isPretty)
            try find(about: name) { reader in
                let list: ListResponse = ListResponse(within: reader.budget)
                let instances: InstanceReader = InstanceReader(of: name, in: reader, using: catalogIndex)
                try instances.visit { node, service in
                    guard try node.has(meta) else { return }
                    for check in try instances.checks(of: service) where !check.serviceID.isEmpty {
                        guard
                            try filter.takes(
                                .check(check, on: node, of: service, fields: filter.fields), in: reader)
                        else { continue }
                        try list.next().check(check, on: node, of: service)
                    }
                }
                return try list.answer(isPretty: isPretty)
            }
        case .checks(let status):
            guard !status.isEmpty else { throw ConsulFault(.badRequest, "Missing check state") }
            let (filter, meta) = (try filter(of: FilterSchema.check), wantedMeta)
            let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, isPretty)
            try find { reader, _ in
                let list: ListResponse = ListResponse(within: reader.budget)
                let ownersIndex: Int64 = try catalogIndex.visitChecks(
                    withStatus: status, onNodesWith: meta, narrowedBy: filter.expression, in: reader
                ) {
                    node, check, service in
                    guard
                        try filter.takes(
                            .check(check, on: node, of: service, fields: filter.fields), in: reader)
                    else { return }
                    try list.next().check(check, on: node, of: service)
                }
                // A check is shown with its node's name and its service's name and tags. Metadata selects it by its node.
                let index: Int64 = try max(
                    reader.all.checksIndex(), ownersIndex,
                    meta.isEmpty ? 0 : reader.all.nodesIndex())
                return Finding(
                    answer: try list.answer(isPretty: isPretty), index: index,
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
        let (tags, isElsewhere) = (query.values("tag"), asksOtherCluster)
        let nearness = nearness
        let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, isPretty)
        try find(about: name) { reader in
            let list: ListResponse = ListResponse(within: reader.budget)
            let instances: InstanceReader = InstanceReader(of: name, in: reader, using: catalogIndex)
            try instances.visit(nearness) { node, service in
                guard !isElsewhere, try node.has(meta), service.has(tags: tags) else { return }
                let checks: [CheckRow] = try instances.checks(of: service)
                guard !onlyPassing || checks.areWell(onlyPassing: true),
                    try filter.takes(
                        .instance(node, service, checks, in: datacenter, fields: filter.fields), in: reader)
                else { return }
                try list.next().instance(node, service, checks, in: datacenter)
            }
            return try list.answer(isPretty: isPretty)
        }
    }
}
