import Coordination

/// `/v1/config`, gateways and the discovery chain. Synod runs no service mesh, so it only stores and returns config entries.
struct ConfigEntryHandler: CallScoped {
    static let kinds = [
        "service-defaults", "proxy-defaults", "service-router", "service-splitter", "service-resolver",
        "service-intentions", "ingress-gateway", "terminating-gateway", "mesh", "exported-services",
        "api-gateway",
        "http-route", "tcp-route", "inline-certificate", "file-system-certificate", "sameness-group",
        "jwt-provider", "control-plane-request-limit",
    ]

    let call: ConsulCall

    /// What a kind has for all services only an operator may write.
    private func demand(_ level: AccessRules.Level, _ kind: String, _ name: String) throws(ConsulFault) {
        guard Self.kinds.contains(kind) else { throw ConsulFault("invalid config entry kind: \(kind)") }
        let isOfAll = ["proxy-defaults", "mesh", "exported-services", "control-plane-request-limit"].contains(
            kind)
        guard isOfAll else { return try store.rights().demand(level, .service, name) }
        if level == .write { try store.rights().demand(.write, .operators) }
    }

    private static func json(_ document: CatalogDocument) -> JSONValue {
        guard case .members(let members) = JSONValue.kept(document) else { return .null }
        return .members(
            members + [
                .init(name: "CreateIndex", value: .number(document.created)),
                .init(name: "ModifyIndex", value: .number(document.modified)),
            ])
    }

    func list(_ kind: String) throws(ConsulFault) {
        guard Self.kinds.contains(kind) else { throw ConsulFault("invalid config entry kind: \(kind)") }
        let (filter, node) = (try queryRunner.filter(of: .null), nodeName)
        try queryRunner.find { reader, _ in
            let found = try reader.all.documents(.proxySetting).filter { $0.name.hasPrefix(kind + "/") }
                .filter {
                    reader.rights.allows(.read, .service, String($0.name.dropFirst(kind.utf8.count + 1)))
                }
                .map(Self.json)
            return try Finding(
                .json(.list(try filter.select(found, in: reader))), ofProxies: .proxySetting, node,
                in: reader)
        }
    }

    func handle(_ kind: String, _ name: String) throws(ConsulFault) {
        try demand(request.method == .GET ? .read : .write, kind, name)
        let key = "\(kind)/\(name)"
        guard request.method == .GET else {
            let index = try request.number("cas")
            return documents.change([.remove(.proxySetting, key, index: index)]) { _ in
                .json(.flag(false))
            } _: { _, _ in
                .json(index == nil ? .object([:]) : .flag(true))
            }
        }
        let node = nodeName
        try queryRunner.find { reader, _ in
            let missing = ConsulAnswer(
                ConsulFault(.notFound, "Config entry not found for \"\(kind)\" / \"\(name)\""))
            let answer = try reader.all.document(.proxySetting, key).map { ConsulAnswer.json(Self.json($0)) }
            return try Finding(answer ?? missing, ofProxies: .proxySetting, node, in: reader)
        }
    }

    func put() throws(ConsulFault) {
        let fields = try request.fields()
        let (kind, name) = (try fields.text("Kind") ?? "", try fields.text("Name") ?? "")
        try demand(.write, kind, name)
        guard !name.isEmpty else { throw ConsulFault("Name is required") }
        guard case .members(let given) = fields.value else { return }
        documents.put(Self.configEntry(kind, name, given), index: try request.number("cas"))
    }

    static func configEntry(_ kind: String, _ name: String, _ given: [JSONValue.Member]) -> CatalogDocument {
        let usual = kind == "service-defaults" ? ["MeshGateway", "Expose", "TransparentProxy"] : []
        let left = ["kind", "name", "createindex", "modifyindex"]
        let members =
            [.init(name: "Kind", value: .text(kind)), .init(name: "Name", value: .text(name))]
            + given.filter { !left.contains($0.name.lowercased()) }
            + usual.filter { JSONValue.members(given)[$0] == nil }.map {
                .init(name: $0, value: .object([:]))
            }
        return CatalogDocument(.proxySetting, "\(kind)/\(name)", json: .members(members))
    }

    func showServices(ofGateway gateway: String) throws(ConsulFault) {
        try store.rights().demand(.read, .service, gateway)
        let node = nodeName
        try queryRunner.find { reader, _ in
            var found: [JSONValue] = []
            for kind in ["ingress-gateway", "terminating-gateway"] {
                guard let kept = try reader.all.document(.proxySetting, "\(kind)/\(gateway)") else {
                    continue
                }
                let setting = JSONValue.kept(kept)
                var places: [JSONValue] = [setting]
                if case .list(let listeners)? = setting["Listeners"] { places = listeners }
                for place in places {
                    guard case .list(let services)? = place["Services"] else { continue }
                    let visible: [JSONValue] = services.filter { service in
                        guard case .text(let name)? = service["Name"] else { return true }
                        return reader.rights.allows(.read, .service, name)
                    }
                    found += visible.map { service in
                        .object([
                            "Gateway": .object(["Name": .text(gateway)]),
                            "Service": .object(["Name": service["Name"] ?? .null]),
                            "GatewayKind": .text(kind),
                            "Port": place["Port"] ?? .number(0), "Protocol": place["Protocol"] ?? .text(""),
                            "CreateIndex": .number(kept.created), "ModifyIndex": .number(kept.modified),
                        ])
                    }
                }
            }
            var finding = try Finding(.json(.list(found)), ofProxies: .proxySetting, node, in: reader)
            finding.tells = .consistency
            return finding
        }
    }

    /// Every service leads to itself.
    func showChain(_ service: String) {
        let target = "\(service).default.\(datacenter)"
        let resolver = JSONValue.object([
            "Default": .flag(true), "ConnectTimeout": .text("5s"), "Target": .text(target),
        ])
        let node = JSONValue.object([
            "Type": .text("resolver"), "Name": .text(target), "Resolver": resolver,
        ])
        let place = JSONValue.object([
            "ID": .text(target), "Service": .text(service), "Namespace": .text("default"),
            "Datacenter": .text(datacenter), "MeshGateway": .object([:]), "Subset": .object([:]),
        ])
        let chain = JSONValue.object([
            "ServiceName": .text(service), "Namespace": .text("default"), "Datacenter": .text(datacenter),
            "Protocol": .text("tcp"), "StartNode": .text("resolver:" + target),
            "Nodes": .members([.init(name: "resolver:" + target, value: node)]),
            "Targets": .members([.init(name: target, value: place)]),
        ])
        call.respond(.json(.object(["Chain": chain])))
    }
}
