import Coordination

/// `/v1/acl/`. It bootstraps the ACL system, and is the only way to the other ACL handlers, so none of them runs without ACLs.
struct ACLHandler: CallScoped {
    private static let legacyPaths: [String] = [
        "create", "update", "destroy/", "info/", "clone/", "list", "rules/translate",
    ].map { "/v1/acl/" + $0 }

    let call: ConsulCall

    func handle(_ route: AccessRoute) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else {
            throw ConsulFault(.unauthorized, "ACL support disabled")
        }
        switch route {
        case .bootstrap: try bootstrap()
        case .login: try LoginHandler(call: call).logIn()
        case .logout: try LoginHandler(call: call).logOut()
        case .replication: showReplication()
        case .tokens, .list(.token): try TokenHandler(call: call).list()
        case .ownToken: try TokenHandler(call: call).showOwn()
        case .clone(let id): try TokenHandler(call: call).clone(id)
        case .one(.token, let id): try TokenHandler(call: call).handle(id)
        case .list(let kind): try PolicyHandler(call: call).list(kind)
        case .one(let kind, let id): try PolicyHandler(call: call).handle(kind, id)
        case .named(let kind, let name): try PolicyHandler(call: call).show(kind, named: name)
        case .templates: try TemplatedPolicyHandler(call: call).list()
        case .template(let name): try TemplatedPolicyHandler(call: call).show(name)
        case .preview(let name): try TemplatedPolicyHandler(call: call).preview(name)
        case .agentToken(let name): try AgentHandler(call: call).setToken(name)
        case .former where Self.legacyPaths.contains(where: request.path.hasPrefix):
            throw ConsulFault(
                .gone,
                "The legacy ACL system from before Consul 1.4 is not supported. Use /v1/acl/token instead.")
        case .former: call.respond(.nothingThere)
        }
    }

    /// The first token can be made once, and again where an operator says on a member's machine that it is lost.
    private func bootstrap() throws(ConsulFault) {
        let reset: UInt64? = call.bootstrapReset ?? endpoint.server.access.settings.takeReset()
        call.bootstrapReset = reset
        var wanted = AccessToken.newID()
        if !request.body.isEmpty, let chosen = try request.fields().text("BootstrapSecret"), !chosen.isEmpty {
            wanted = chosen
        }
        let changes: [DocumentChange]
        do {
            changes = [
                .put(try AccessDesk.management(wanted, "Bootstrap Token (Global Management)"), index: 0),
                .put(CatalogDocument(.setting, AccessDesk.beginning, text: ""), index: reset ?? 0),
            ]
        } catch { throw ConsulFault("\(error)") }
        documents.change(changes) { refusal in
            guard case .staleIndex(let index) = refusal else {
                return ConsulAnswer(ConsulFault("a token with this ID already exists"))
            }
            return ConsulAnswer(
                ConsulFault(
                    .forbidden, "Permission denied: ACL bootstrap no longer allowed (reset index: \(index))"))
        } _: { document, reader in
            guard let document, case .members(let members) = try TokenHandler.json(document, in: reader)
            else {
                throw ConsulFault("the token was deleted by a concurrent request")
            }
            return .json(.members(members + [.init(name: "ID", value: .text(document.alias))]))
        }
    }

    private func showReplication() {
        let never = JSONValue.text("0001-01-01T00:00:00Z")
        call.respond(
            .json(
                .object([
                    "Enabled": .flag(false), "Running": .flag(false), "SourceDatacenter": .text(""),
                    "ReplicationType": .text(""), "ReplicatedIndex": .number(0),
                    "ReplicatedRoleIndex": .number(0), "ReplicatedTokenIndex": .number(0),
                    "LastSuccess": never,
                    "LastError": never,
                ])))
    }
}

extension CallerStore {
    /// Demands `acl:read` or `acl:write`. A refused `GET` gets the headers of a failed read.
    func demandACL(_ level: AccessRules.Level) throws(ConsulFault) {
        do { try rights().demand(level, .acl) } catch {
            var fault = error
            fault.isOfRead = request.method == .GET && error.text.hasPrefix("Permission")
            throw fault
        }
    }
}
