import Coordination

/// `/v1/connect/ca/`. The only root is the CA of `auto_encrypt`, and the configuration is stored but has no effect.
struct ConnectCAHandler: CallScoped {
    let call: ConsulCall

    func showRoots() throws(ConsulFault) {
        let node = nodeName
        try queryRunner.find { reader, _ in
            let none = JSONValue.object([
                "ActiveRootID": .text(""), "TrustDomain": .text(""), "Roots": .list([]),
            ])
            let roots: JSONValue = try AgentCertificateAuthority(in: reader.all)?.roots() ?? none
            return try Finding(.json(roots), ofProxies: .setting, node, in: reader)
        }
    }

    func handleConfiguration() throws(ConsulFault) {
        let name = "authorities"
        try store.rights().demand(request.method == .GET ? .read : .write, .operators)
        guard request.method == .GET else {
            let fields = try request.fields()
            let value = JSONValue.object([
                "Provider": .text(try fields.text("Provider") ?? ""),
                "Config": fields.value["Config"] ?? .null,
            ])
            return documents.change([.put(CatalogDocument(.setting, name, json: value), index: nil)]) { _ in
                .json(.flag(false))
            } _: { _, _ in
                ConsulAnswer()
            }
        }
        try store.inspectAsRequested { reader in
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
