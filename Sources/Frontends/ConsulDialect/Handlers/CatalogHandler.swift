import Coordination

// `/v1/catalog/`: nodes and what they offer.
extension ConsulCall {
    // MARK: Registering

    func fields() throws(ConsulFault) -> RequestFields {
        let fields = try RequestFields(body: body)
        // HashiCorp's agent has checked the request of its client, and adds fields of its own to the RPC.
        if receiver == nil { try ConsulRoute(path: path)?.bodySchema?.refuseUnknownFields(in: fields.value) }
        return fields
    }

    private func refuseOtherScope(_ fields: RequestFields) throws(ConsulFault) {
        let wanted = try fields.text("Datacenter") ?? ""
        guard wanted.isEmpty || wanted == datacenter else { throw ConsulFault("No path to datacenter") }
        for part: JSONValue in [fields.value] + ["Service", "Check", "Checks"].flatMap(fields.all) {
            try RequestFields(part).refuseEnterpriseFields()
        }
    }

    func register() throws(ConsulFault) {
        let fields = try fields()
        try refuseOtherScope(fields)
        var registration = CatalogRegistration(try fields.node(meta: "NodeMeta"))
        let name = registration.node.name
        guard !name.isEmpty else { throw ConsulFault("Must provide node") }
        registration.keepsNode = fields.value["SkipNodeUpdate"] == .flag(true)
        guard registration.keepsNode || !registration.node.address.isEmpty else {
            throw ConsulFault("Must provide address if SkipNodeUpdate is not set")
        }
        if let value = fields.value["Service"], value != .null {
            registration.service = try RequestFields(value).service()
            try registration.service?.refuseUnspecifiedAddress(with: .internalServerError)
        }
        var checks: [JSONValue] = []
        if let value = fields.value["Check"], value != .null { checks.append(value) }
        if case .list(let values)? = fields.value["Checks"] { checks += values }
        for value in checks {
            var check = try RequestFields(value).check()
            guard !check.id.isEmpty else {
                throw ConsulFault(
                    "failed inserting check: failed health check lookup: index error: object is missing a value for "
                        + "this index on node \"\(name)\"")
            }
            // A check that names no service by its id may name it by its name.
            if check.serviceID.isEmpty, let service = registration.service,
                try RequestFields(value).text("ServiceName") == service.name
            {
                check.serviceID = service.id
            }
            if case .text(let text)? = value["Interval"] { check.interval = text }
            if case .text(let text)? = value["Timeout"] { check.timeout = text }
            registration.checks.append(check)
        }
        try demandRegistering(registration)
        if receiver != nil { try refuseTakeover(by: registration.node) }
        submit(.register(registration)) { outcome in
            if case .noSuchPlace = outcome { throw ConsulFault("Missing service registration") }
            return .json(.flag(true))
        }
    }

    /// HashiCorp's agent registers its node before gossip has settled a conflict of names. A new ID at the same address is
    /// that of an agent that has lost its data directory.
    private func refuseTakeover(by wanted: CatalogNode) throws(ConsulFault) {
        guard !wanted.id.isEmpty else { return }
        try now { (seen: SeenCatalog) in
            guard let owner: CatalogNode = try seen.all.node(wanted.name), !owner.id.isEmpty,
                owner.address != wanted.address, UniqueID(owner.id) != UniqueID(wanted.id),
                let check: CatalogCheck = try seen.all.registeredCheck(RemoteAgent.check, on: owner.name),
                check.showsRunningAgent || MemberNodes.isMember(owner)
            else { return }
            try seen.rights.demand(.read, .node, owner.name)
            throw ConsulFault(
                "Node name \(wanted.name) is reserved by node \(owner.id) with name \(owner.name) (\(owner.address))"
            )
        }
    }

    func deregister() throws(ConsulFault) {
        let fields = try fields()
        try refuseOtherScope(fields)
        let node = try fields.text("Node") ?? ""
        guard !node.isEmpty else { throw ConsulFault("Must provide node") }
        func id(_ name: String) throws(ConsulFault) -> String? {
            try fields.text(name).flatMap { $0.isEmpty ? nil : $0 }
        }
        let (service, check) = (try id("ServiceID"), try id("CheckID"))
        try demandDeregistering(node, service, check)
        submit(.deregister(node: node, service: service, check: check)) { _ in .json(.flag(true)) }
    }

    /// A node only where it is another one than before; a service also under the name that it had.
    private func demandRegistering(_ wanted: CatalogRegistration) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try now { seen in
            let node = try seen.all.node(wanted.node.name)
            if node.map({ !wanted.keepsNode && !$0.says(theSameAs: wanted.node) }) ?? true {
                try seen.rights.demand(.write, .node, wanted.node.name)
            }
            func known(_ id: String) throws -> CatalogService? {
                try seen.all.registeredService(id, on: wanted.node.name)
            }
            if let service = wanted.service {
                try seen.rights.demand(.write, .service, service.name)
                if let name = service.destination { try seen.rights.demand(.write, .service, name) }
                if let known = try known(service.id) {
                    try seen.rights.demand(.write, .service, known.name)
                }
            }
            // What has the id of one of them now is changed as well.
            let replaced = try wanted.checks.compactMap {
                try seen.all.registeredCheck($0.id, on: wanted.node.name)
            }
            for check in wanted.checks + replaced {
                let service =
                    try known(check.serviceID)
                    ?? wanted.service.flatMap { CatalogNames.areSame($0.id, check.serviceID) ? $0 : nil }
                if check.serviceID.isEmpty {
                    try seen.rights.demand(.write, .node, wanted.node.name)
                } else if let service {
                    try seen.rights.demand(.write, .service, service.name)
                }
            }
        }
    }

    /// Whoever may write a node may take away everything that stands on it.
    private func demandDeregistering(
        _ node: String, _ service: String?, _ check: String?
    ) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try now { seen in
            guard !seen.rights.allows(.write, .node, node) else { return }
            let id = try service ?? check.flatMap { try seen.anyCheck(exactly: $0, on: node) }?.serviceID
            guard let id, let known = try seen.anyService(exactly: id, on: node) else {
                throw seen.rights.refusal(.write, .node, node)
            }
            try seen.rights.demand(.write, .service, known.name)
        }
    }

    // MARK: Reading

    var datacenter: String { endpoint.server.settings.datacenter }

    /// There is none, and nobody there offers anything.
    var asksOtherCluster: Bool { query.values("peer").contains { !$0.isEmpty } }

    func filter(of sample: JSONValue, isOfRead: Bool = true) throws(ConsulFault) -> RequestFilter {
        guard let text = query.values("filter").first, !text.isEmpty else {
            return RequestFilter(expression: nil)
        }
        try charge(units: text.contains("matches") ? Pattern.compilationUnits(of: text) : text.utf8.count / 4)
        do { return RequestFilter(expression: try Filter(text, of: sample)) } catch {
            var fault = ConsulFault("Failed to create boolean expression evaluator: \(error.text)")
            fault.isOfRead = isOfRead
            throw fault
        }
    }

    /// By `node-meta=NAME:VALUE`, which may stand several times.
    var wantedMeta: [CatalogPair] {
        query.values("node-meta").map { text in
            let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
            return CatalogPair(parts.first ?? "", parts.count > 1 ? parts[1] : "")
        }
    }

    static func has(_ node: CatalogNode, _ wanted: [CatalogPair]) -> Bool {
        wanted.allSatisfy { (node.meta ?? []).contains($0) }
    }

    static func has(_ service: CatalogService, tags: [String]) -> Bool {
        guard !tags.isEmpty else { return true }
        let present = Set((service.tags ?? []).map(CatalogNames.identity(of:)))
        return tags.allSatisfy { present.contains(CatalogNames.identity(of: $0)) }
    }

    func showCatalog(_ route: ConsulRoute) throws(ConsulFault) {
        let (datacenter, meta) = (datacenter, wantedMeta)
        let (catalogIndex, isPretty): (CatalogIndex, Bool) = (endpoint.server.index, isPretty)
        switch route {
        case .nodes:
            let filter = try filter(of: FilterSchema.node)
            let nearness = nearness
            try find { reader, _ in
                try reader.budget.expect(units: catalogIndex.estimatedNodeCount)
                let list: ListResponse = ListResponse(within: reader.budget)
                if nearness.node.isEmpty {
                    try reader.all.visitRows(of: .nodes) { _, stored in
                        let node: NodeRow = try NodeRow(stored)
                        if reader.rights.allowsReading(.node, node.name), try node.has(meta),
                            try filter.takes(.node(node.decoded(), in: datacenter), in: reader)
                        {
                            try list.next().node(node, in: datacenter)
                        }
                        return true
                    }
                } else {
                    let wanted: [CatalogNode] = try reader.nodes().filter { Self.has($0, meta) }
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
            let filter = try filter(of: FilterSchema.serviceNode)
            let (tags, isElsewhere) = (query.values("tag"), asksOtherCluster)
            let nearness = nearness
            try find(about: name) { reader in
                let list: ListResponse = ListResponse(within: reader.budget)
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
            try find { reader, _ in
                Finding(
                    answer: .json(.list([])), index: try reader.all.index(of: .service, MemberNodes.service),
                    changed: 0,
                    watched: CatalogKind.service.place("\0"), tells: .consistency)
            }
        case .node(let name):
            let filter = try filter(of: FilterSchema.service)
            try showNode(name, datacenter) { node, services, reader in
                let members = try services.map { JSONValue.Member(name: $0.id, value: .service($0)) }
                    .filter { try filter.takes($0.value, in: reader) }
                return node.map { .object(["Node": $0, "Services": .members(members)]) } ?? .null
            }
        case .nodeServices(let name):
            let filter = try filter(of: FilterSchema.service)
            try showNode(name, datacenter) { node, services, reader in
                let wanted = try filter.select(services.map { JSONValue.service($0) }, in: reader)
                return .object(["Node": node ?? .null, "Services": node == nil ? .null : .list(wanted)])
            }
        default: respond(.nothingThere)
        }
    }

    private func showServices(_ datacenter: String, _ meta: [CatalogPair]) throws(ConsulFault) {
        let filter = try filter(of: FilterSchema.serviceNode)
        let catalogIndex: CatalogIndex = endpoint.server.index
        try find { reader, _ in
            var tags: [[UInt8]: [String]] = [:]
            if meta.isEmpty, filter.expression == nil,
                let variants = try catalogIndex.serviceVariants(in: reader)
            {
                for variant in variants { tags[Array(variant.name.utf8), default: []] += variant.tags }
            } else {
                for (node, service) in try reader.allServices() where Self.has(node, meta) {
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
        try find { reader, _ in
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

    /// Of what nobody has ever offered the index is that at which some service was offered last.
    static func finding(_ answer: ConsulAnswer, about service: String, in reader: SeenCatalog) throws
        -> Finding
    {
        let changed = try reader.all.index(of: .service, service)
        return Finding(
            answer: answer, index: changed > 0 ? changed : try reader.all.lastEndOfService(),
            changed: changed,
            watched: CatalogKind.service.place(service), tells: .consistency)
    }
}
