import Coordination

// The requests that read a node. They leave out what the caller may not read.
extension AgentEvaluation {
    private typealias ShownCheck = (check: CatalogCheck, json: JSONValue)

    static let hashHeader: String = "X-Consul-ContentHash"

    func services() throws -> ConsulAnswer {
        let filter: Filter? = try filter(of: FilterSchema.agentService)
        return try select(try readableServices().map { .init(name: $0.id, value: json($0)) }, by: filter)
    }

    func checks() throws -> ConsulAnswer {
        let filter: Filter? = try filter(of: FilterSchema.check)
        if filter == nil, !request.query.contains("pretty") { return try encodedChecks() }
        return try select(
            try shown(try records.checks()).map { .init(name: $0.check.id, value: $0.json) }, by: filter)
    }

    private func encodedChecks() throws -> ConsulAnswer {
        let writer = JSONWriter()
        writer.raw("{")
        try visitReadable(try records.checks()) { (check: CatalogCheck, service: CatalogService?) in
            writer.separate()
            writer.text(check.id)
            writer.raw(":")
            writer.agentCheck(check, on: request.node, of: service)
            try budget.check(responseBytes: writer.count)
        }
        writer.raw("}")
        return ConsulAnswer(body: .raw(writer.bytes), type: "application/json")
    }

    func service(_ id: String) throws -> ConsulAnswer {
        guard let service: CatalogService = try service(exactly: id), !MemberNodes.isBuiltIn(service),
            case .members(let members) = json(service)
        else { throw ConsulFault(.notFound, "unknown service ID: \(id)") }
        try rights.demand(.read, .service, service.name)
        let hash: String = Self.hash(of: .members(members))
        var answer: ConsulAnswer = .json(.members(members + [.init(name: "ContentHash", value: .text(hash))]))
        answer.headers = [(Self.hashHeader, hash)]
        return answer
    }

    // MARK: Health

    func health(id: String) throws -> ConsulAnswer {
        let none: JSONValue = .object([
            "AggregatedStatus": .text(CatalogCheck.critical), "Checks": .null, "Service": .null,
        ])
        let services: [CatalogService] = try service(exactly: id).map { [$0] } ?? []
        for service in services { try rights.demand(.read, .service, service.name) }
        return try health(of: services, missing: "ServiceId \(id) not found") { $0.first ?? none }
    }

    func health(name: String) throws -> ConsulAnswer {
        try rights.demand(.read, .service, name)
        let services: [CatalogService] = try records.services().filter {
            $0.name.utf8.elementsEqual(name.utf8)
        }
        return try health(of: services, missing: "ServiceName \(name) Not Found") { .list($0) }
    }

    private func health(of services: [CatalogService], missing: String, body: ([JSONValue]) -> JSONValue)
        throws
        -> ConsulAnswer
    {
        let checks: [ShownCheck] = try shown(try records.checks())
        let positions: [ItemKey: [Int]] = Dictionary(grouping: checks.indices) {
            ItemKey(checks[$0].check.serviceID)
        }
        var (statuses, found): ([String], [JSONValue]) = ([], [])
        for service in services where !MemberNodes.isBuiltIn(service) {
            let own: [ShownCheck] = ["", service.id].flatMap { positions[ItemKey($0)] ?? [] }.sorted().map {
                checks[$0]
            }
            try budget.charge(bytes: own.count * Self.bytesPerCheck(of: service))
            let status: String = Self.worst(own.map { Self.status(of: $0.check) }) ?? CatalogCheck.passing
            statuses.append(status)
            found.append(
                .object([
                    "AggregatedStatus": .text(status), "Service": json(service),
                    "Checks": .list(own.map(\.json)),
                ]))
        }
        let worst: String? = Self.worst(statuses)
        var answer = ConsulAnswer()
        answer.status =
            switch worst {
            case nil: .notFound
            case CatalogCheck.passing: .ok
            case CatalogCheck.warning: .tooManyRequests
            default: .serviceUnavailable
            }
        answer.headers = [("X-Consul-Reason", worst ?? missing)]
        let isText: Bool = request.query.values("format").first == "text"
        answer.body = isText ? .raw(Array((worst ?? missing).utf8)) : .json(body(found))
        return answer
    }

    private static let statusOrder: [String] = [
        CatalogCheck.passing, CatalogCheck.warning, CatalogCheck.critical, CatalogCheck.maintenanceType,
    ]

    /// The status goes into a header, so one that a client has made up counts as critical.
    private static func status(of check: CatalogCheck) -> String {
        guard check.type != CatalogCheck.maintenanceType else { return check.type }
        return statusOrder[..<2].contains(check.status) ? check.status : CatalogCheck.critical
    }

    private static func worst(_ statuses: [String]) -> String? { statusOrder.last(where: statuses.contains) }

    // MARK: Forms

    private func readableServices() throws -> [CatalogService] {
        try records.services().filter { rights.allows(.read, .service, $0.name) }
    }

    private func shown(_ checks: [CatalogCheck]) throws -> [ShownCheck] {
        var found: [ShownCheck] = []
        try visitReadable(checks) { (check: CatalogCheck, service: CatalogService?) in
            var shown: CatalogCheck = check
            shown.forgetIndexes()
            found.append((check, .check(shown, on: request.node, of: service)))
        }
        return found
    }

    private func visitReadable(
        _ checks: [CatalogCheck], _ body: (CatalogCheck, CatalogService?) throws -> Void
    ) throws {
        var last: (id: String, service: CatalogService?) = ("", nil)
        for check in checks {
            guard !check.serviceID.isEmpty else {
                if rights.allows(.read, .node, request.node) { try body(check, nil) }
                continue
            }
            if !check.serviceID.utf8.elementsEqual(last.id.utf8) {
                last = (check.serviceID, try records.service(check.serviceID))
            }
            guard let service: CatalogService = last.service, rights.allows(.read, .service, service.name)
            else { continue }
            try budget.charge(bytes: Self.bytesPerCheck(of: service))
            try body(check, service)
        }
    }

    /// The JSON form of a check repeats the tags of its service.
    private static func bytesPerCheck(of service: CatalogService) -> Int {
        128 + 32 * (service.tags?.count ?? 0)
    }

    private func json(_ service: CatalogService) -> JSONValue {
        .agentService(service, in: request.datacenter)
    }

    private func filter(of schema: JSONValue) throws -> Filter? {
        guard let text: String = request.query.values("filter").first, !text.isEmpty else { return nil }
        try budget.charge(
            units: text.contains("matches") ? Pattern.compilationUnits(of: text) : text.utf8.count / 4)
        do { return try Filter(text, of: schema) } catch {
            throw ConsulFault("Failed to create boolean expression evaluator: \(error.text)")
        }
    }

    private func select(_ members: [JSONValue.Member], by filter: Filter?) throws -> ConsulAnswer {
        .json(.members(try members.filter { try filter?.takes($0.value, within: budget) ?? true }))
    }

    /// FNV-1a. It only has to tell the versions of a service apart.
    private static func hash(of value: JSONValue) -> String {
        let hash: UInt64 = value.encoded().reduce(0xCBF2_9CE4_8422_2325) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
        let digits = String(hash, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

extension JSONValue {
    /// A service as `agent/services` shows it.
    static func agentService(_ service: CatalogService, in datacenter: String) -> JSONValue {
        guard case .members(let members) = JSONValue.service(service) else { return .null }
        let mesh: JSONValue = service.meshFields
        let omitted: [String] = ["Proxy", "Connect", "CreateIndex", "ModifyIndex"].filter { mesh[$0] == nil }
        return .members(
            members.filter { !omitted.contains($0.name) }.map { (member: Member) in
                member.name == "Meta" ? Member(name: "Meta", value: .pairs(service.meta ?? [])) : member
            } + (service.port == 0 ? [Member(name: "Port", value: .number(0))] : [])
                + [Member(name: "Datacenter", value: .text(datacenter))])
    }
}

extension MemberNodes {
    /// Whether it is the service that the leader registers for each server.
    static func isBuiltIn(_ service: CatalogService) -> Bool {
        service.id == Self.service && service.meta?.contains { $0.name == "raft_version" } == true
    }
}
