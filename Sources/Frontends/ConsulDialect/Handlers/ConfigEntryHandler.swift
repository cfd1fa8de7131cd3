import Coordination

// What proxies of a service mesh are to do. Nobody here runs one: it is kept and told, for clients that ask before they do
// anything else, and for proxies of one's own.
extension ConsulCall {
    func answerProxies(_ route: OperatorRoute) throws(ConsulFault) {
        switch route {
        case .proxySettings(let kind): try showProxySettings(kind)
        case .proxySetting(let kind, let name): try answerProxySetting(kind, name)
        case .putProxySetting: try putProxySetting()
        case .gatewayServices(let gateway): try showServices(ofGateway: gateway)
        case .chain(let service): showChain(service)
        case .authorities: try showAuthorities()
        case .authoritySettings: try answerAuthoritySettings()
        default: try answerIntentions(route)
        }
    }

    /// There since the node is.
    static func finding(
        _ answer: ConsulAnswer, ofProxies kind: CatalogDocument.Kind, _ node: String, in reader: SeenCatalog
    ) throws -> Finding {
        let begun = try reader.all.node(node)?.created ?? 1
        let index = max(begun, try reader.all.documentsIndex(kind))
        return Finding(answer: answer, index: index, changed: index, watched: kind.range)
    }

    // MARK: Settings

    static let kinds = [
        "service-defaults", "proxy-defaults", "service-router", "service-splitter", "service-resolver",
        "service-intentions", "ingress-gateway", "terminating-gateway", "mesh", "exported-services",
        "api-gateway",
        "http-route", "tcp-route", "inline-certificate", "file-system-certificate", "sameness-group",
        "jwt-provider", "control-plane-request-limit",
    ]

    /// What a kind has for all services only an operator may write.
    private func demand(_ level: AccessRules.Level, _ kind: String, _ name: String) throws(ConsulFault) {
        guard Self.kinds.contains(kind) else { throw ConsulFault("invalid config entry kind: \(kind)") }
        let isOfAll = ["proxy-defaults", "mesh", "exported-services", "control-plane-request-limit"].contains(
            kind)
        guard isOfAll else { return try rights().demand(level, .service, name) }
        if level == .write { try rights().demand(.write, .operators) }
    }

    private static func json(_ document: CatalogDocument) -> JSONValue {
        guard case .members(let members) = JSONValue.kept(document) else { return .null }
        return .members(
            members + [
                .init(name: "CreateIndex", value: .number(document.created)),
                .init(name: "ModifyIndex", value: .number(document.modified)),
            ])
    }

    private func showProxySettings(_ kind: String) throws(ConsulFault) {
        guard Self.kinds.contains(kind) else { throw ConsulFault("invalid config entry kind: \(kind)") }
        let (filter, node) = (try filter(of: .null), nodeName)
        try find { reader, _ in
            let found = try reader.all.documents(.proxySetting).filter { $0.name.hasPrefix(kind + "/") }
                .filter {
                    reader.rights.allows(.read, .service, String($0.name.dropFirst(kind.utf8.count + 1)))
                }
                .map(Self.json)
            return try Self.finding(
                .json(.list(try filter.select(found, in: reader))), ofProxies: .proxySetting, node,
                in: reader)
        }
    }

    private func answerProxySetting(_ kind: String, _ name: String) throws(ConsulFault) {
        try demand(method == .GET ? .read : .write, kind, name)
        let key = "\(kind)/\(name)"
        guard method == .GET else {
            let index = try number("cas")
            return change([.remove(.proxySetting, key, index: index)]) { _ in
                .json(.flag(false))
            } _: { _, _ in
                .json(index == nil ? .object([:]) : .flag(true))
            }
        }
        let node = nodeName
        try find { reader, _ in
            let missing = Self.absent(
                ConsulFault(.notFound, "Config entry not found for \"\(kind)\" / \"\(name)\""))
            let answer = try reader.all.document(.proxySetting, key).map { ConsulAnswer.json(Self.json($0)) }
            return try Self.finding(answer ?? missing, ofProxies: .proxySetting, node, in: reader)
        }
    }

    private func putProxySetting() throws(ConsulFault) {
        let fields = try fields()
        let (kind, name) = (try fields.text("Kind") ?? "", try fields.text("Name") ?? "")
        try demand(.write, kind, name)
        guard !name.isEmpty else { throw ConsulFault("Name is required") }
        guard case .members(let given) = fields.value else { return }
        keep(Self.configEntry(kind, name, given), index: try number("cas"))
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
        return newDocument(.proxySetting, "\(kind)/\(name)", .members(members))
    }

    private func showServices(ofGateway gateway: String) throws(ConsulFault) {
        try rights().demand(.read, .service, gateway)
        let node = nodeName
        try find { reader, _ in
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
            var finding = try Self.finding(.json(.list(found)), ofProxies: .proxySetting, node, in: reader)
            finding.tells = .consistency
            return finding
        }
    }

    /// Every service leads to itself.
    private func showChain(_ service: String) {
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
        respond(.json(.object(["Chain": chain])))
    }

    // MARK: Certificates

    private func showAuthorities() throws(ConsulFault) {
        let node = nodeName
        try find { reader, _ in
            let none = JSONValue.object([
                "ActiveRootID": .text(""), "TrustDomain": .text(""), "Roots": .list([]),
            ])
            let roots: JSONValue = try AgentCertificateAuthority(in: reader.all)?.roots() ?? none
            return try Self.finding(.json(roots), ofProxies: .setting, node, in: reader)
        }
    }

    private func answerAuthoritySettings() throws(ConsulFault) {
        let name = "authorities"
        try rights().demand(method == .GET ? .read : .write, .operators)
        guard method == .GET else {
            let fields = try fields()
            let value = JSONValue.object([
                "Provider": .text(try fields.text("Provider") ?? ""),
                "Config": fields.value["Config"] ?? .null,
            ])
            return change([.put(Self.newDocument(.setting, name, value), index: nil)]) { _ in
                .json(.flag(false))
            } _: { _, _ in
                ConsulAnswer()
            }
        }
        try inspectAsRequested { reader in
            let kept = try reader.all.document(.setting, name)
            var members: [JSONValue.Member] = [
                .init(name: "Provider", value: .text("consul")),
                .init(name: "Config", value: .object(["LeafCertTTL": .text("72h")])),
            ]
            if let kept, case .members(let known) = JSONValue.kept(kept) { members = known }
            return .json(
                .members(
                    members + [
                        .init(name: "CreateIndex", value: .number(kept?.created ?? 0)),
                        .init(name: "ModifyIndex", value: .number(kept?.modified ?? 0)),
                    ]))
        }
    }
}
