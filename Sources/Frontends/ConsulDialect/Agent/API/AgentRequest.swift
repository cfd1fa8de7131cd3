import Coordination
import HTTP

/// A request below `/v1/agent/` that reads or changes the services and checks of a node. Servers and client agents
/// evaluate it in the same way. Evaluating it changes nothing, so it can be repeated on another thread.
struct AgentRequest: Sendable {
    enum Outcome: Sendable {
        case answer(ConsulAnswer)
        /// The response is empty once these have been applied.
        case changes([NodeChange])
    }

    let route: AgentRoute
    let query: QueryParameters
    let body: [UInt8]
    let node: String
    let datacenter: String
    var usesACLs: Bool = false
    var allowsScripts: Bool = false

    func evaluate(on records: some NodeRecords, with rights: AccessRights, within budget: RequestBudget)
        throws
        -> Outcome
    {
        let evaluation = AgentEvaluation(
            request: self, records: records, rights: rights, budget: budget)
        switch route {
        case .services: return .answer(try evaluation.services())
        case .checks: return .answer(try evaluation.checks())
        case .service(let id): return .answer(try evaluation.service(id))
        case .health(let id): return .answer(try evaluation.health(id: id))
        case .healthOfAll(let name): return .answer(try evaluation.health(name: name))
        case .registerService: return .changes(try evaluation.registerService())
        case .removeService(let id): return .changes(try evaluation.removeService(id))
        case .registerCheck: return .changes(try evaluation.registerCheck())
        case .removeCheck(let id): return .changes(try evaluation.removeCheck(id))
        case .serviceMaintenance(let id): return .changes(try evaluation.maintain(service: id))
        case .maintenance: return .changes(try evaluation.maintain(service: nil))
        case .tell(let status, let id):
            return .changes(
                try evaluation.update(id, status: status, output: query.values("note").first ?? ""))
        case .updateCheck(let id):
            let fields = try RequestFields(body: body)
            try RequestSchema.checkUpdate.refuseUnknownFields(in: fields.value)
            let status: String = try fields.text("Status") ?? ""
            guard [CatalogCheck.passing, CatalogCheck.warning, CatalogCheck.critical].contains(status) else {
                throw ConsulFault(.badRequest, "Invalid check status: '\(status)'")
            }
            return .changes(
                try evaluation.update(id, status: status, output: try fields.text("Output") ?? ""))
        case .about, .members, .reload, .leave, .host, .metrics, .monitor, .version, .join, .forget:
            throw ConsulFault("internal error: the request is not about services or checks")
        }
    }
}

/// One evaluation of an `AgentRequest`.
struct AgentEvaluation {
    let request: AgentRequest
    let records: any NodeRecords
    let rights: AccessRights
    let budget: RequestBudget

    /// The service whose ID has exactly these bytes.
    func service(exactly id: String) throws -> CatalogService? {
        try records.service(id).flatMap { $0.id.utf8.elementsEqual(id.utf8) ? $0 : nil }
    }

    /// The check whose ID has exactly these bytes.
    func check(exactly id: String) throws -> CatalogCheck? {
        try records.check(id).flatMap { $0.id.utf8.elementsEqual(id.utf8) ? $0 : nil }
    }
}

extension AgentRoute {
    /// Whether an `AgentRequest` serves the route.
    var concernsRecords: Bool {
        switch self {
        case .about, .members, .reload, .leave, .host, .metrics, .monitor, .version, .join, .forget: false
        default: true
        }
    }
}

extension AccessRights {
    func demand(service name: String) throws(ConsulFault) {
        try demand(.write, .service, name, ": Missing service:write on \(name)")
    }

    func demand(node name: String) throws(ConsulFault) {
        try demand(.write, .node, name, ": Missing node:write on \(name)")
    }

    /// A registration needs the service's new name, its former one, and the service for which it is a proxy.
    func demand(registering service: CatalogService, over known: CatalogService?) throws(ConsulFault) {
        for case let name? in [service.name, service.destination, known?.name] { try demand(service: name) }
    }
}
