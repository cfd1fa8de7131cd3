import Coordination

// The requests that change a node. Each returns the changes that the caller is allowed to make.
extension AgentEvaluation {
    // MARK: Services

    func registerService() throws -> [NodeChange] {
        let fields = try RequestFields(body: request.body)
        try RequestSchema.agentService.refuseUnknownFields(in: fields.value)
        let main: (service: CatalogService, checks: [CatalogCheck]) = try fields.agentService()
        var changes: [NodeChange] = try register(main.service, main.checks)
        // Only a sidecar needs the other services of the node, to find a free port.
        let wantsSidecar: Bool = fields.all("Connect").last?["SidecarService"] ?? .null != .null
        let known: [CatalogService] = wantsSidecar ? try records.services() : []
        if let sidecar = try fields.sidecar(of: main.service, among: known)?.agentService() {
            changes += try register(sidecar.service, sidecar.checks)
        }
        return changes
    }

    private func register(_ service: CatalogService, _ checks: [CatalogCheck]) throws -> [NodeChange] {
        try checks.forEach(demandScripts)
        try rights.demand(registering: service, over: try records.service(service.id))
        let kept: [CatalogCheck] = try checks.map { (check: CatalogCheck) in
            guard let known: CatalogCheck = try records.check(check.id) else { return check }
            try demand(check: known)
            return CatalogNames.areSame(known.serviceID, service.id) ? check.withResult(of: known) : check
        }
        let replaces: Bool =
            request.query.values("replace-existing-checks").first.map { !["0", "false"].contains($0) }
            ?? false
        let ids: Set<ItemKey> = Set(checks.map { ItemKey($0.id) })
        let replaced: [CatalogCheck] = replaces ? try records.checks(ofService: service.id) : []
        return [.register(service, kept)]
            + replaced.filter { !ids.contains(ItemKey($0.id)) }.map { .removeCheck($0.id) }
    }

    /// Also removes the service's sidecar.
    func removeService(_ id: String) throws -> [NodeChange] {
        if request.usesACLs {
            guard let service: CatalogService = try records.service(id) else {
                throw ConsulFault("Unknown service \"\(id)\"")
            }
            try rights.demand(service: service.name)
        }
        let sidecar: CatalogService? = try records.service(CatalogService.sidecarName(of: id))
        guard let sidecar, sidecar.isSidecar(of: id) else { return [.removeService(id)] }
        return [.removeService(id), .removeService(sidecar.id)]
    }

    // MARK: Checks

    func registerCheck() throws -> [NodeChange] {
        let fields = try RequestFields(body: request.body)
        try RequestSchema.agentCheck.refuseUnknownFields(in: fields.value)
        var check: CatalogCheck = try fields.separateCheck()
        try demandScripts(for: check)
        try demand(check: check)
        if let known: CatalogCheck = try records.check(check.id) {
            try demand(check: known)
            // As in Consul, `Status` is only the first status, so that registering again releases no lock.
            check = check.withResult(of: known)
        }
        guard try check.serviceID.isEmpty || records.service(check.serviceID) != nil else {
            throw ConsulFault("ServiceID \"\(check.serviceID)\" does not exist")
        }
        return [.register(nil, [check])]
    }

    func removeCheck(_ id: String) throws -> [NodeChange] {
        try demand(checkWithID: id)
        return [.removeCheck(id)]
    }

    func update(_ id: String, status: String, output: String) throws -> [NodeChange] {
        try demand(checkWithID: id)
        guard let check: CatalogCheck = try check(exactly: id), check.span > 0
        else { throw ConsulFault("CheckID \"\(id)\" does not have associated TTL") }
        return [.update(check: id, status: status, output: CatalogCheck.limited(output: output))]
    }

    func maintain(service id: String?) throws -> [NodeChange] {
        let begins: Bool
        switch request.query.values("enable").first {
        case nil, "": throw ConsulFault(.badRequest, "Missing value for enable")
        case "1", "t", "T", "true", "TRUE", "True": begins = true
        case "0", "f", "F", "false", "FALSE", "False": begins = false
        case let other?: throw ConsulFault(.badRequest, "Invalid value for enable: \"\(other)\"")
        }
        var check = CatalogCheck(
            id: id.map { "_service_maintenance:\($0)" } ?? "_node_maintenance")
        check.name = id == nil ? "Node Maintenance Mode" : "Service Maintenance Mode"
        (check.type, check.serviceID) = (CatalogCheck.maintenanceType, id ?? "")
        check.notes = request.query.values("reason").first ?? ""
        if check.notes.isEmpty {
            check.notes =
                "Maintenance mode is enabled for this \(id == nil ? "node" : "service"), "
                + "but no reason was provided. This is a default message."
        }
        if let id, try service(exactly: id) == nil {
            throw ConsulFault(.notFound, "No service registered with ID \"\(id)\"")
        }
        try demand(check: check)
        guard begins else { return [.removeCheck(check.id)] }
        // The reason that was given first stays.
        return try self.check(exactly: check.id) == nil ? [.register(nil, [check])] : []
    }

    // MARK: Permissions

    private func demandScripts(for check: CatalogCheck) throws {
        guard check.type == "script", !request.allowsScripts else { return }
        throw ConsulFault(
            "Scripts are disabled on this agent from remote calls; to enable, configure "
                + "'enable_script_checks' to true (--consul-script-checks=on)")
    }

    private func demand(checkWithID id: String) throws {
        guard request.usesACLs else { return }
        guard let check: CatalogCheck = try records.check(id) else {
            throw ConsulFault("Unknown check \"\(id)\"")
        }
        try demand(check: check)
    }

    private func demand(check: CatalogCheck) throws {
        guard request.usesACLs else { return }
        guard let service: CatalogService = try records.service(check.serviceID) else {
            return try rights.demand(node: request.node)
        }
        try rights.demand(service: service.name)
    }
}

extension CatalogCheck {
    private static let maxOutputBytes: Int = 4096

    /// Consul keeps the beginning of a TTL check's output, and says how much it has left out.
    fileprivate static func limited(output: String) -> String {
        guard output.utf8.count > maxOutputBytes else { return output }
        return String(decoding: output.utf8.prefix(maxOutputBytes), as: UTF8.self)
            + " ... (captured \(maxOutputBytes) of \(output.utf8.count) bytes)"
    }
}
