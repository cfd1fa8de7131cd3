import Coordination

/// `/v1/query`: prepared queries. The token in a query is shown only to a caller with `acl:write`.
struct PreparedQueryHandler: CallScoped {
    private static let redactedToken: String = "<hidden>"

    let call: ConsulCall

    func handle(_ id: String?) throws(ConsulFault) {
        switch (request.method, id) {
        case (.POST, _):
            let id = UniqueID(high: .random(in: 0...UInt64.max), low: .random(in: 0...UInt64.max))
            try keep(id, isNew: true) { .json(.object(["ID": .text("\(id)")])) }
        case (.PUT, let id?):
            guard let known = UniqueID(id) else { throw Self.absent(id) }
            try keep(known, isNew: false) { ConsulAnswer() }
        case (.DELETE, let id?):
            guard let known = UniqueID(id) else { throw Self.absent(id) }
            try demandWriting(known, nil)
            call.submit(.removeQuery(known)) { outcome in
                if case .refusedQuery = outcome { throw Self.absent(id) }
                return ConsulAnswer()
            }
        default: try showQueries(id)
        }
    }

    /// - Parameter name: that it is to have; the one that it has counts as well.
    private func demandWriting(_ id: UniqueID, _ name: String?) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try store.read { seen in
            let known = try seen.all.queries().first { $0.id == id }?.name
            for name in [known, name].compactMap({ $0 }) {
                // One without a name is nobody's in particular.
                try name.isEmpty ? seen.rights.demand(.write, .acl) : seen.rights.demand(.write, .query, name)
            }
        }
    }

    private static func absent(_ id: String) -> ConsulFault {
        ConsulFault("Cannot modify non-existent prepared query: '\(id)'")
    }

    private func keep(
        _ id: UniqueID, isNew: Bool, _ answer: @escaping () -> ConsulAnswer
    ) throws(ConsulFault) {
        let fields = try request.fields()
        if case .text(let pattern)? = fields.value["Template"]?["Regexp"] {
            try runner.charge(units: Pattern.compilationUnits(of: pattern))
        }
        let prepared = try PreparedQuery(fields)
        guard prepared.token != Self.redactedToken else {
            throw ConsulFault(
                "Invalid prepared query: Bad Token '\(Self.redactedToken)', "
                    + "it looks like a query definition with a redacted token was submitted")
        }
        let (name, session) = (try fields.text("Name") ?? "", try fields.text("Session") ?? "")
        var query = CatalogQuery(id: id)
        (query.name, query.isTemplate) = (name, prepared.isTemplate)
        query.definition = String(decoding: prepared.kept.encoded(), as: UTF8.self)
        if !session.isEmpty {
            guard let holder = UniqueID(session) else {
                throw ConsulFault("raft apply failed: invalid session \"\(session)\"")
            }
            query.session = holder
        }
        try demandWriting(id, name)
        let taken: ConsulFault = ConsulFault(
            "raft apply failed: name '\(name)' aliases an existing query name")
        // The state machine refuses only the same spelling.
        let namesakes: [CatalogQuery] = try store.read { try $0.all.queries() }.filter {
            !name.isEmpty && CatalogNames.areSame($0.name, name)
        }
        guard namesakes.isEmpty || namesakes.contains(where: { $0.id == id || $0.name == name }) else {
            throw taken
        }
        call.submit(.setQuery(query, isNew: isNew)) { outcome in
            switch outcome {
            case .refusedQuery(.absent): throw Self.absent("\(id)")
            case .refusedQuery(.nameTaken): throw taken
            case .refusedQuery(.noSession):
                throw ConsulFault("raft apply failed: invalid session \"\(session)\"")
            default: return answer()
            }
        }
    }

    // MARK: Reading

    /// Its token is told only to who may see all of them.
    private static func json(
        _ query: CatalogQuery, _ prepared: PreparedQuery, for rights: AccessRights
    ) -> JSONValue {
        let token = prepared.token.isEmpty || rights.allows(.write, .acl) ? prepared.token : redactedToken
        guard
            case .members(let head) = JSONValue.object([
                "ID": .text("\(query.id)"), "Name": .text(query.name),
                "Session": .text(query.session.map { "\($0)" } ?? ""), "Token": .text(token),
            ]), case .members(let asked) = prepared.definition,
            case .members(let indexes) = JSONValue.object([
                "CreateIndex": .number(query.created), "ModifyIndex": .number(query.modified),
            ])
        else { return .null }
        return .members(head + asked + indexes)
    }

    private func showQueries(_ id: String?) throws(ConsulFault) {
        let wanted = id.flatMap { UniqueID($0) }
        guard id == nil || wanted != nil else {
            var fault = ConsulFault("failed prepared query lookup: index error: UUID must be 36 characters")
            fault.isOfRead = true
            throw fault
        }
        try queryRunner.find { reader, _ in
            let found = try reader.queries().filter { wanted == nil || $0.id == wanted }
            guard wanted == nil || !found.isEmpty else { throw ConsulFault(.notFound, "Query not found") }
            let index = try reader.all.queriesIndex()
            return Finding(
                answer: .json(.list(found.map { Self.json($0, PreparedQuery($0), for: reader.rights) })),
                index: index,
                changed: index, watched: CatalogKind.query.range(of: []), tells: .consistency)
        }
    }

    /// - Parameter name: or its id, which a template is not asked by.
    private static func query(_ name: String, in reader: SeenCatalog) throws -> CatalogQuery {
        if let id = UniqueID(name), let query = try reader.all.queries().first(where: { $0.id == id }) {
            guard query.isTemplate else { return query }
            var fault = ConsulFault("prepared query templates can only be resolved up by name, not by ID")
            fault.isOfRead = true
            throw fault
        }
        guard let query = try reader.all.query(named: name) else {
            throw ConsulFault(.notFound, "Query not found")
        }
        return query
    }

    func execute(_ name: String, explains: Bool) throws(ConsulFault) {
        let (datacenter, own, near) = (
            datacenter, nodeName, request.query.values("near").first
        )
        let limit = request.query.values("limit").first.flatMap { Int($0) } ?? 0
        let consistency =
            request.query.contains("stale")
            ? "stale" : request.query.contains("consistent") ? "consistent" : "leader"
        let access = endpoint.server.access
        try queryRunner.find { reader, _ in
            let kept = try Self.query(name, in: reader)
            let prepared = try PreparedQuery(kept, askedAs: name, within: reader.budget)
            var members: [JSONValue.Member] = []
            if explains {
                // This shows the definition, so it needs the permission that reading the query needs.
                try kept.name.isEmpty
                    ? reader.rights.demand(.write, .acl) : reader.rights.demand(.read, .query, kept.name)
                members.append(.init(name: "Query", value: Self.json(kept, prepared, for: reader.rights)))
            } else {
                let found = try prepared.instances(
                    in: try access.reader(for: prepared, of: reader), near: near, own: own)
                let nodes = found.prefix(limit > 0 ? limit : .max).map { Self.json($0, in: datacenter) }
                members = [
                    .init(name: "Service", value: .text(prepared.service)),
                    .init(name: "Nodes", value: .list(nodes)),
                    .init(name: "DNS", value: prepared.definition["DNS"] ?? .null),
                    .init(name: "Datacenter", value: .text(datacenter)),
                    .init(name: "Failovers", value: .number(0)),
                ]
            }
            guard
                case .members(let rest) = JSONValue.object([
                    "Index": .number(1), "LastContact": .number(0), "KnownLeader": .flag(true),
                    "ConsistencyLevel": .text(consistency), "NotModified": .flag(false),
                    "Backend": .number(0),
                ])
            else { throw ConsulFault("internal error: cannot encode the response") }
            return Finding(
                answer: .json(.members(members + rest)), index: 1, changed: 1,
                watched: CatalogKind.query.range(of: []), tells: .consistency)
        }
    }

    /// Here a service without tags has null.
    private static func json(_ instance: ServiceInstance, in datacenter: String) -> JSONValue {
        var service = instance.service
        if service.tags?.isEmpty == true { service.tags = nil }
        let checks = instance.checks.map { check in
            JSONValue.check(
                check, on: instance.node.name, of: check.serviceID.isEmpty ? nil : service, tellsNoTags: true)
        }
        return .object([
            "Node": .node(instance.node, in: datacenter), "Service": .service(service, tellsNoTags: true),
            "Checks": .list(checks),
        ])
    }
}
