import Coordination

/// `/v1/health/`: the checks of nodes and services, as far as the caller may read them.
struct HealthHandler: CallScoped {
    let call: ConsulCall

    func showChecks(ofNode name: String) throws(ConsulFault) {
        guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing node name") }
        let filter = try queryRunner.filter(of: FilterSchema.check)
        try queryRunner.find { reader, _ in
            let checks = try reader.node(name).map { try Self.checks(of: $0, in: reader) } ?? []
            let index = try reader.all.index(of: .node, name)
            return Finding(
                answer: .json(.list(try filter.select(checks, in: reader))),
                index: index > 0 ? index : try reader.all.checksIndex(), changed: index,
                watched: CatalogKind.node.place(name), tells: .consistency)
        }
    }

    func showChecks(ofService name: String) throws(ConsulFault) {
        guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
        let (filter, meta) = (try queryRunner.filter(of: FilterSchema.check), request.nodeMeta)
        let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, request.isPretty)
        try queryRunner.find(about: name) { reader in
            let list = ListResponse(within: reader.budget)
            let instances = InstanceReader(of: name, in: reader, using: catalogIndex)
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
    }

    func showChecks(withStatus status: String) throws(ConsulFault) {
        guard !status.isEmpty else { throw ConsulFault(.badRequest, "Missing check state") }
        let (filter, meta) = (try queryRunner.filter(of: FilterSchema.check), request.nodeMeta)
        let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, request.isPretty)
        try queryRunner.find { reader, _ in
            let list = ListResponse(within: reader.budget)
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
    }

    private static func checks(of node: CatalogNode, in reader: SeenCatalog) throws -> [JSONValue] {
        try reader.checks(of: node.name).map {
            .check($0.check, on: node.name, of: $0.service)
        }
    }

    func showService(_ name: String) throws(ConsulFault) {
        guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
        let onlyPassing: Bool
        switch request.query.values("passing").first {
        case nil: onlyPassing = false
        case "", "1", "t", "T", "true", "TRUE", "True": onlyPassing = true
        case "0", "f", "F", "false", "FALSE", "False": onlyPassing = false
        default: throw ConsulFault(.badRequest, "Invalid value for ?passing")
        }
        let (filter, meta, datacenter) = (
            try queryRunner.filter(of: FilterSchema.instance), request.nodeMeta, datacenter
        )
        let (tags, isElsewhere) = (request.query.values("tag"), request.asksOtherCluster)
        let nearness = queryRunner.nearness
        let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, request.isPretty)
        try queryRunner.find(about: name) { reader in
            let list = ListResponse(within: reader.budget)
            let instances = InstanceReader(of: name, in: reader, using: catalogIndex)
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
