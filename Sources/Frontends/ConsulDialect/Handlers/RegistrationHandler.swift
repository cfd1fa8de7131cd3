import Coordination

/// `/v1/catalog/register` and `/v1/catalog/deregister`. A registration needs write permission for all that it adds or replaces.
struct RegistrationHandler: CallScoped {
    let call: ConsulCall

    private func refuseOtherScope(_ fields: RequestFields) throws(ConsulFault) {
        let wanted = try fields.text("Datacenter") ?? ""
        guard wanted.isEmpty || wanted == datacenter else { throw ConsulFault("No path to datacenter") }
        for part: JSONValue in [fields.value] + ["Service", "Check", "Checks"].flatMap(fields.all) {
            try RequestFields(part).refuseEnterpriseFields()
        }
    }

    func register() throws(ConsulFault) {
        let fields = try request.fields()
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
        if request.isRPC { try refuseTakeover(by: registration.node) }
        call.submit(.register(registration)) { outcome in
            if case .noSuchPlace = outcome { throw ConsulFault("Missing service registration") }
            return .json(.flag(true))
        }
    }

    /// HashiCorp's agent registers its node before gossip has settled a conflict of names. A new ID at the same address is
    /// that of an agent that has lost its data directory.
    private func refuseTakeover(by wanted: CatalogNode) throws(ConsulFault) {
        guard !wanted.id.isEmpty else { return }
        try store.read { (seen: SeenCatalog) in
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
        let fields = try request.fields()
        try refuseOtherScope(fields)
        let node = try fields.text("Node") ?? ""
        guard !node.isEmpty else { throw ConsulFault("Must provide node") }
        func id(_ name: String) throws(ConsulFault) -> String? {
            try fields.text(name).flatMap { $0.isEmpty ? nil : $0 }
        }
        let (service, check) = (try id("ServiceID"), try id("CheckID"))
        try demandDeregistering(node, service, check)
        call.submit(.deregister(node: node, service: service, check: check)) { _ in .json(.flag(true)) }
    }

    /// A node only where it is another one than before; a service also under the name that it had.
    private func demandRegistering(_ wanted: CatalogRegistration) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try store.read { seen in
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

    /// Write permission on a node also permits deregistering its services and checks.
    private func demandDeregistering(
        _ node: String, _ service: String?, _ check: String?
    ) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try store.read { seen in
            guard !seen.rights.allows(.write, .node, node) else { return }
            let id = try service ?? check.flatMap { try seen.anyCheck(exactly: $0, on: node) }?.serviceID
            guard let id, let known = try seen.anyService(exactly: id, on: node) else {
                throw seen.rights.refusal(.write, .node, node)
            }
            try seen.rights.demand(.write, .service, known.name)
        }
    }
}
