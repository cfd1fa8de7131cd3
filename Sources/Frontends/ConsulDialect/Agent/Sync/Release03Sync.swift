import Coordination
import Synchronization

/// Lets a client agent work while all its servers run release 0.3. Those keep a node's state for its agent, so the
/// agent forwards `/v1/agent/` requests, sends its heartbeats as a TTL check, and runs the checks that it reads back.
final class Release03Sync: Sendable {
    private let node: NodeIdentity
    private let store: AgentStore
    private let link: any ServerLink
    private let tokens: AgentTokens
    private let info: @Sendable (String) -> Void
    private let isRegistered: Atomic<Bool> = Atomic(false)
    private let fetched: Mutex<[CatalogCheck]?> = Mutex(nil)
    /// The scripts that were registered through this agent.
    let scripts = ScriptPermission()

    init(
        _ node: NodeIdentity, _ store: AgentStore, link: any ServerLink, tokens: AgentTokens,
        info: @escaping @Sendable (String) -> Void
    ) {
        (self.node, self.store, self.link, self.tokens, self.info) = (node, store, link, tokens, info)
    }

    func sendHeartbeat() async throws {
        if store[.adopts] != .flag(true) {
            store.set(.adopts, to: .flag(true))
            isRegistered.store(false, ordering: .relaxed)
        }
        if isRegistered.exchange(false, ordering: .relaxed) {
            try await put("agent/check/pass/\(RemoteAgent.check)?note=Agent+alive+and+reachable")
        } else {
            try await put("catalog/register" + node.datacenterQuery, body: node.release03Registration)
            try await put(
                "agent/check/register",
                body: .object([
                    "CheckID": .text(RemoteAgent.check), "Name": .text("Serf Health Status"),
                    "TTL": .text("10s"),
                    "Status": .text(CatalogCheck.passing),
                ]))
            store.withLocal { $0.markAllPending() }
            info("registered this machine as node \(node.name) with servers of release 0.3")
        }
        isRegistered.store(true, ordering: .relaxed)
    }

    /// Marks the node as failed, so that nobody has to wait for its TTL.
    func sendFarewell() async throws {
        try await put("agent/check/fail/\(RemoteAgent.check)?note=Agent+has+left")
    }

    func send(_ step: SyncStep, token: String) async throws {
        guard case .register(let service, let checks) = step.change else {
            return try await send(step.change, token: token)
        }
        let defined: [CatalogCheck] = checks.filter { $0.type != CatalogCheck.maintenanceType }
        if let service, case .members(let fields) = JSONValue.service(service) {
            let list: JSONValue.Member = .init(name: "Checks", value: .list(defined.map(Self.definition)))
            try await register("service", .members(fields + [list]), token: token)
        } else {
            for check in defined { try await register("check", Self.definition(of: check), token: token) }
        }
        for check in checks where check.type == CatalogCheck.maintenanceType {
            let place: String =
                check.serviceID.isEmpty
                ? "maintenance" : "service/maintenance/\(ServerRequest.escaped(check.serviceID))"
            try await put(
                "agent/\(place)?enable=true&reason=\(ServerRequest.escaped(check.notes))", token: token)
        }
    }

    /// Sends a removal or the result of a check.
    func send(_ change: NodeChange, token: String? = nil) async throws {
        switch change {
        case .register: break
        case .removeService(let id):
            try await put("agent/service/deregister/\(ServerRequest.escaped(id))", token: token)
        case .removeCheck(let id):
            try await put("agent/check/deregister/\(ServerRequest.escaped(id))", token: token)
        case .update(let id, let status, let output):
            let body: JSONValue = .object(["Status": .text(status), "Output": .text(output)])
            try await put("agent/check/update/\(ServerRequest.escaped(id))", token: token, body: body)
        }
    }

    /// Reads the checks back. From then on the servers own what was registered through the API.
    func fetchChecks() async throws {
        if !store.withLocal(\.hasPending) { try forgetRegistrations() }
        let path: String = "agent/checks?\(AgentEvaluation.definitionsParameter)"
        let body: [UInt8] = try await link.send(ServerRequest(.GET, path, token: tokens.agent)).get()
        guard case .members(let plans) = try JSONReader.value(in: body) else { return }
        let checks: [CatalogCheck] = try plans.map { try CatalogCheck(plan: $0.value) }
        fetched.withLock { $0 = checks }
    }

    /// The checks that have been fetched since the last call.
    func takeChecks() -> [CatalogCheck]? { fetched.withLock { $0.take() } }

    private func forgetRegistrations() throws {
        let origin = LocalState.Origin(source: .catalog)
        try store.commit { (local: inout LocalState) in
            local.services.values.filter { $0.origin.source != .file }.map {
                (.removeService($0.value.id), origin)
            }
                + local.checks.values.filter { $0.origin.source != .file }.map {
                    (.removeCheck($0.value.id), origin)
                }
        }
        store.withLocal { (local: inout LocalState) in
            let (services, checks) = (local.services, local.checks)
            local.pendingServices = local.pendingServices.filter { services[$0.key] != nil }
            local.pendingChecks = local.pendingChecks.filter { checks[$0.key] != nil }
        }
    }

    private static func definition(of check: CatalogCheck) -> JSONValue {
        var fields: [(name: String, value: String)] = [
            ("ID", check.id), ("CheckID", check.id), ("Name", check.name), ("Notes", check.notes),
            ("ServiceID", check.serviceID), ("DeregisterCriticalServiceAfter", "\(check.endsServiceAfter)ms"),
        ]
        if check.span > 0 { fields.append(("TTL", "\(check.span)ms")) }
        // Without a status, the server keeps the one that it has.
        if check.status != CatalogCheck.critical { fields.append(("Status", check.status)) }
        var probe: [JSONValue.Member] = []
        if case .members(let members)? = try? JSONReader.value(in: Array(check.probe.utf8)) {
            probe = members
        }
        return .members(probe + fields.map { .init(name: $0.name, value: .text($0.value)) })
    }

    private func register(_ kind: String, _ body: JSONValue, token: String) async throws {
        var request = ServerRequest(.PUT, "agent/\(kind)/register", token: token, body: body)
        // The agent has admitted the scripts in its state.
        request.headers = [(RemoteAgent.scriptsHeader, "on")]
        scripts.note(registration: request.body)
        _ = try await link.send(request).get()
    }

    private func put(_ path: String, token: String? = nil, body: JSONValue? = nil) async throws {
        _ = try await link.send(ServerRequest(.PUT, path, token: token ?? tokens.agent, body: body)).get()
    }
}
