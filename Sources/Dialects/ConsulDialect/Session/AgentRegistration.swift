import Coordination
import TextForms

// What the node of this process is told that it has, or has no longer.
extension ConsulCall {
    // MARK: Services

    private typealias Offer = (service: CatalogService, checks: [CatalogCheck])

    func registerService() throws(ConsulFault) {
        let fields = try fields()
        let asked = try offer(in: fields)
        inspect { [self] reader in
            var changes = try commands(for: asked, reader)
            // Only a sidecar needs the other services of the node, to find a free port.
            let known = fields.all("Connect").isEmpty ? [] : try reader.all.services(of: nodeName)
            if let sidecar = try fields.sidecar(of: asked.service, among: known) {
                changes += try commands(for: try offer(in: sidecar), reader)
            }
            return submit(inTurn: changes[...])
        }
    }

    /// With its sidecar. It waits for no view: a service that ends may not stay for the answer.
    func removeService(_ id: String) throws(ConsulFault) {
        let sidecars = try now { seen -> [CatalogService] in
            let found = try seen.all.registeredService(CatalogService.sidecarName(of: id), on: nodeName)
            return found.map { $0.isSidecar(of: id) ? [$0] : [] } ?? []
        }
        submit(.deregister(node: nodeName, service: id, check: nil)) { [self] _ in
            submit(
                inTurn: sidecars.map {
                    CatalogCommand.deregister(node: nodeName, service: $0.id, check: nil)
                }[...])
        }
    }

    private func offer(in fields: RequestFields) throws(ConsulFault) -> Offer {
        let offer: Offer = try fields.agentService()
        for check in offer.checks { try demandScripts(for: check) }
        return offer
    }

    private var keepsStatus: Bool { query.contains(AgentDefinition.keepStatusParameter) }

    /// What registers it, where the client may.
    private func commands(for offer: Offer, _ reader: SeenCatalog) throws -> [CatalogCommand] {
        let (service, checks) = offer
        let before = try reader.all.registeredService(service.id, on: nodeName)
        for case let name? in [service.name, service.destination, before?.name] {
            try demand(service: name, reader.rights)
        }
        for check in checks { try demand(replacing: check, reader) }
        let replaces =
            query.values("replace-existing-checks").first.map { !["0", "false"].contains($0) } ?? false
        let ids = Set(checks.map { CatalogNames.identity(of: $0.id) })
        let gone = try (replaces ? reader.all.checks(of: nodeName) : []).filter {
            CatalogNames.areSame($0.serviceID, service.id) && !ids.contains(CatalogNames.identity(of: $0.id))
        }.map(\.id)
        // What is known of how well it is stays known.
        let kept = try checks.map { check in
            var check = check
            if !check.hasStatus || keepsStatus,
                let before = try reader.all.registeredCheck(check.id, on: nodeName),
                CatalogNames.areSame(before.serviceID, service.id)
            {
                (check.status, check.output) = (before.status, before.output)
            }
            return check
        }
        return gone.map { .deregister(node: nodeName, service: nil, check: $0) } + [
            registration(service, kept)
        ]
    }

    /// To change what has the check's id now, be it another service's.
    private func demand(replacing check: CatalogCheck, _ reader: SeenCatalog) throws {
        let known = try reader.all.registeredCheck(check.id, on: nodeName)
        if let known { try demand(check: known, reader) }
    }

    /// The answer, once none is left.
    private func submit(inTurn commands: ArraySlice<CatalogCommand>) -> ConsulAnswer? {
        guard let first = commands.first else { return ConsulAnswer() }
        submit(first) { [self] _ in submit(inTurn: commands.dropFirst()) }
        endpoint.flush()
        return nil
    }

    private func registration(_ service: CatalogService?, _ checks: [CatalogCheck]) -> CatalogCommand {
        var registration = CatalogRegistration(CatalogNode(name: nodeName, address: ""))
        registration.keepsNode = true
        (registration.service, registration.checks) = (service, checks)
        return .register(registration)
    }

    private func register(_ check: CatalogCheck) {
        submit(registration(nil, [check])) { outcome in
            if case .noSuchPlace = outcome {
                throw ConsulFault("ServiceID \"\(check.serviceID)\" does not exist")
            }
            return ConsulAnswer()
        }
    }

    // MARK: Checks

    private func demandScripts(for check: CatalogCheck) throws(ConsulFault) {
        guard check.type == "script", agent == nil || !agentRunsScripts else { return }
        switch endpoint.server.settings.scripts {
        case .all where agent == nil: return
        case .fromFiles where isOwn: endpoint.server.programs.note(registration: body)
        default:
            throw ConsulFault(
                "Scripts are disabled on this agent from remote calls; to enable, configure "
                    + "'enable_script_checks' to true (--consul-script-checks=on)")
        }
    }

    func registerCheck() throws(ConsulFault) {
        var check = try fields().separateCheck()
        try demandScripts(for: check)
        if keepsStatus,
            let before = try now({ [check] in try $0.all.registeredCheck(check.id, on: nodeName) })
        {
            (check.status, check.output) = (before.status, before.output)
        }
        if endpoint.server.access.settings.isOn {
            let registered = check
            try now { seen in
                try demand(check: registered, seen)
                try demand(replacing: registered, seen)
            }
        }
        register(check)
    }

    /// Only of a check that somebody has to say again and again.
    func tell(_ id: String, _ status: String, _ output: String) {
        inspect { [self] reader in
            try demandCheck(id)
            guard let check = try reader.anyCheck(exactly: id, on: nodeName),
                check.span > 0 || agent != nil && !check.probe.isEmpty
            else {
                throw ConsulFault("CheckID \"\(id)\" does not have associated TTL")
            }
            submit(.updateCheck(node: nodeName, check: id, status: status, output: output)) { _ in
                ConsulAnswer()
            }
            endpoint.flush()
            return nil
        }
    }

    // MARK: Maintenance

    func maintain(service id: String?) throws(ConsulFault) {
        let begins: Bool
        switch query.values("enable").first {
        case nil, "": throw ConsulFault(.badRequest, "Missing value for enable")
        case "1", "t", "T", "true", "TRUE", "True": begins = true
        case "0", "f", "F", "false", "FALSE", "False": begins = false
        case let other?: throw ConsulFault(.badRequest, "Invalid value for enable: \"\(other)\"")
        }
        var check = CatalogCheck(id: id.map { "_service_maintenance:\($0)" } ?? "_node_maintenance")
        check.name = id == nil ? "Node Maintenance Mode" : "Service Maintenance Mode"
        (check.type, check.serviceID) = ("maintenance", id ?? "")
        check.notes = query.values("reason").first ?? ""
        if check.notes.isEmpty {
            check.notes =
                "Maintenance mode is enabled for this \(id == nil ? "node" : "service"), "
                + "but no reason was provided. This is a default message."
        }
        inspect { [self, check] reader in
            if let id, try reader.anyService(exactly: id, on: nodeName) == nil {
                throw ConsulFault(.notFound, "No service registered with ID \"\(id)\"")
            }
            try demand(check: check, reader)
            if begins {
                // The reason that was given first stays.
                if try reader.anyCheck(exactly: check.id, on: nodeName) != nil {
                    return ConsulAnswer()
                }
                register(check)
            } else {
                submit(.deregister(node: nodeName, service: nil, check: check.id)) { _ in ConsulAnswer() }
            }
            endpoint.flush()
            return nil
        }
    }
}

extension CatalogService {
    /// An address is told by its kind as well.
    fileprivate mutating func completeAddresses() {
        guard !address.isEmpty else { return }
        let family = address.contains(":") ? "ipv6" : "ipv4"
        var all = taggedAddresses ?? []
        for name in ["lan_\(family)", "wan_\(family)"] where !all.contains(where: { $0.name == name }) {
            all.append(Address(name: name, address: address, port: port))
        }
        taggedAddresses = all.sorted { $0.name < $1.name }
    }
}

extension RequestFields {
    /// The body of `agent/service/register`, without its sidecar.
    func agentService() throws(ConsulFault) -> (service: CatalogService, checks: [CatalogCheck]) {
        var service = try self.service()
        guard !service.name.isEmpty else { throw ConsulFault(.badRequest, "Missing service name") }
        if value["Weights"] != nil, value["Weights"] != .null, service.weights.passing < 1 {
            throw ConsulFault(.badRequest, "Invalid Weights: Passing must be greater than 0")
        }
        service.completeAddresses()
        var values: [JSONValue] = []
        for name in ["Check", "Checks"] { values += all(name) }
        var checks: [CatalogCheck] = []
        for (number, value) in values.enumerated() {
            var check = try RequestFields(value).agentCheck()
            if check.id.isEmpty {
                check.id = "service:\(service.id)" + (values.count > 1 ? ":\(number + 1)" : "")
            }
            if check.name.isEmpty { check.name = "Service '\(service.name)' check" }
            check.serviceID = service.id
            checks.append(check)
        }
        return (service, checks)
    }

    /// The body of `agent/check/register`.
    func separateCheck() throws(ConsulFault) -> CatalogCheck {
        var check = try agentCheck(isAlone: true)
        if check.id.isEmpty { check.id = check.name }
        check.serviceID = try text("ServiceID") ?? ""
        // Where it is alone its times are told.
        if check.interval.isEmpty { check.interval = "0s" }
        if check.timeout.isEmpty { check.timeout = "0s" }
        return check
    }

    /// - Parameter isAlone: not a part of a service, which may give it its name.
    fileprivate func agentCheck(isAlone: Bool = false) throws(ConsulFault) -> CatalogCheck {
        var check = try self.check()
        if let id = try text("ID"), !id.isEmpty { check.id = id }
        if try text("CheckID") ?? "" == "", try text("ID") ?? "" == "" {
            check.id = isAlone ? check.name : ""
        }
        guard !isAlone || !check.name.isEmpty else { throw ConsulFault(.badRequest, "Missing check name") }
        let status = try text("Status") ?? ""
        check.hasStatus = !status.isEmpty
        guard ["", CatalogCheck.passing, CatalogCheck.warning, CatalogCheck.critical].contains(status) else {
            throw ConsulFault(.badRequest, "Bad check status")
        }
        let (ttl, interval) = (try milliseconds("TTL"), try milliseconds("Interval"))
        check.endsServiceAfter = try milliseconds("DeregisterCriticalServiceAfter")
        check.interval = try span("Interval")
        check.timeout = try span("Timeout")
        var kinds = ["HTTP", "TCP", "UDP", "GRPC"].filter { (try? text($0)) ?? "" != "" }
        if try !arguments().isEmpty { kinds.append("script") }
        let (aliasNode, aliasService) = (try text("AliasNode") ?? "", try text("AliasService") ?? "")
        let isAlias = !aliasNode.isEmpty || !aliasService.isEmpty
        let later = ["H2PING", "DockerContainerID", "OSService"]
        if let kind = later.first(where: { value[$0] != nil && value[$0] != .null && value[$0] != .text("") })
        {
            throw ConsulFault(.badRequest, "Invalid check: \(kind) checks are not supported")
        }
        if isAlias, kinds.isEmpty, ttl == 0 {
            check.type = "alias"
            check.probe = String(decoding: value.encoded(), as: UTF8.self)
            return check
        }
        guard let kind = kinds.first else {
            guard ttl > 0 else {
                throw ConsulFault(.badRequest, "Invalid check: TTL must be > 0 for TTL checks")
            }
            (check.type, check.span) = ("ttl", ttl)
            return check
        }
        guard interval > 0 else {
            throw ConsulFault(
                .badRequest, "Invalid check: Interval must be > 0 for Script, HTTP, H2PING, or TCP checks")
        }
        guard ttl == 0 else {
            throw ConsulFault(.badRequest, "Invalid check: Interval and TTL cannot both be specified")
        }
        check.type = kind.lowercased()
        // What cannot be run is refused now.
        _ = try Probe(value)
        check.probe = String(decoding: value.encoded(), as: UTF8.self)
        return check
    }

    /// As it is told; a number is one of nanoseconds.
    func span(_ name: String) throws(ConsulFault) -> String {
        if case .number(let text)? = value[name] { return text + "ns" }
        return try text(name) ?? ""
    }

    /// Rounded up, as none means that there is no such time.
    func milliseconds(_ name: String) throws(ConsulFault) -> UInt64 {
        switch value[name] {
        case nil, .null, .text(""): return 0
        case .number(let text): return UInt64((min(max(0, Double(text) ?? 0), 9e18) / 1e6).rounded(.up))
        case .text(let text):
            guard let span = GoDuration.nanoseconds(text) else {
                throw ConsulFault(.badRequest, "Request decode failed: time: invalid duration \"\(text)\"")
            }
            return (UInt64(max(0, span)) + 999_999) / 1_000_000
        default: throw ConsulFault(.badRequest, "Request decode failed: \(name) is not a duration")
        }
    }
}
