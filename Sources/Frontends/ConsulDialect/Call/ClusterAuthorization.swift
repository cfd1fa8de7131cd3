import Endpoints
import NIOHTTP1

// Applies the cluster-wide rule to requests on Consul's ports, and writes them to the audit log.
extension ConsulCall {
    /// A cluster-wide operation, and the permission that Consul's own ACLs demand for it.
    private struct Requirement {
        let operation: ClusterOperation
        let action: String
        let level: AccessRules.Level
        let subject: AccessRules.Subject
        var name: String = ""
    }

    private func requirement(of route: ConsulRoute) -> Requirement? {
        switch route {
        case .operators(.peer):
            return Requirement(
                operation: .membership, action: "remove member \(namedServer)", level: .write,
                subject: .operators)
        case .agent(.forget(let node))
        where endpoint.service.status.members.contains(where: { $0.name == node }):
            return Requirement(
                operation: .membership, action: "remove member \(AuditEvent.quoted(node))", level: .write,
                subject: .operators)
        case .agent(.join(let address)) where agent == nil:
            return Requirement(
                operation: .membership, action: "invite the server at \(AuditEvent.quoted(address))",
                level: .write,
                subject: .agent, name: nodeName)
        // The `encrypt` key admits a server, and a caller that installs a gossip key can then read it.
        case .operators(.keyring) where gossip?.encryption.keyring.keys.isEmpty == false:
            return Requirement(
                operation: .membership, action: "\(method == .GET ? "list" : "change") the gossip keys",
                level: method == .GET ? .read : .write, subject: .keyring)
        case .operators(.transfer):
            return Requirement(
                operation: .leadership, action: "transfer the leadership", level: .write, subject: .operators)
        case .operators(.snapshot):
            let action = method == .PUT ? "restore a snapshot" : "save a snapshot"
            return Requirement(operation: .consulSnapshot, action: action, level: .write, subject: .acl)
        // A client agent forwards these two for its own node. They do not affect this member then.
        case .agent(.leave) where agent == nil:
            return Requirement(
                operation: .shutdown, action: "stop this member", level: .write, subject: .agent,
                name: nodeName)
        case .agent(.monitor) where agent == nil:
            return Requirement(
                operation: .logStream, action: "stream the server log", level: .read, subject: .agent,
                name: nodeName)
        case .access(.bootstrap) where endpoint.server.access.settings.isOn:
            return Requirement(
                operation: .administratorSetup, action: "bootstrap the ACL system", level: .write,
                subject: .acl)
        default: return nil
        }
    }

    private var namedServer: String {
        AuditEvent.quoted(query.values("id").first ?? query.values("address").first ?? "")
    }

    /// Throws if the route is a cluster-wide operation that the caller may not perform. Also marks the
    /// requests whose outcome is audited.
    func authorize(_ route: ConsulRoute) throws(ConsulFault) {
        guard let requirement = requirement(of: route) else {
            if let action = aclAction(of: route) { auditEvent = event(action) }
            return
        }
        auditEvent = event(requirement.action)
        let (standing, ownRefusal) = standing(for: requirement)
        switch endpoint.server.settings.authorizer.authorize(
            requirement.operation, on: ConsulAdministrators.name, standing: standing, secret: presentedSecret,
            from: origin, endpoint.service)
        {
        case .leftToAPI: return
        case .granted(let administrator):
            auditEvent?.caller = administrator
            // Consul's own data stays under Consul's ACLs.
            bypassesACLs = requirement.operation != .consulSnapshot
        case .refused(let reason):
            if let ownRefusal, requirement.operation != .administratorSetup { throw ownRefusal }
            throw ConsulFault(.forbidden, "Permission denied: \(reason)")
        }
    }

    /// A permission that comes from the default policy, the anonymous token or the agent's default token
    /// belongs to every client, so it makes no administrator.
    private func standing(for requirement: Requirement) -> (ClusterAuthorizer.Standing, ConsulFault?) {
        let (level, subject, name) = (requirement.level, requirement.subject, requirement.name)
        let hasCertificate = endpoint.server.settings.requiresCertificates
        guard endpoint.server.access.settings.isOn else {
            return (hasCertificate ? .certificateHolder : .unprivileged, nil)
        }
        do throws(ConsulFault) {
            let rights = try rights()
            try rights.demand(level, subject, name)
            let hasToken =
                AccessToken.isCredential(presentedSecret) && rights.hasRuleAllowing(level, subject, name)
            if hasToken { return (.administrator, nil) }
            // A new member would receive the tokens, which the ACLs hide from the holder of a certificate.
            return (
                hasCertificate && requirement.operation != .membership ? .certificateHolder : .unprivileged,
                nil
            )
        } catch { return (.unprivileged, error) }
    }

    // MARK: Audit log

    /// Paths and bodies may hold secrets, so only the kind of object is named here.
    private func aclAction(of route: ConsulRoute) -> String? {
        guard case .access(let route) = route, method != .GET else { return nil }
        switch route {
        case .login: return "log in"
        case .logout: return "log out"
        case .clone: return "clone an ACL token"
        case .agentToken(let name): return "set the agent token \(AuditEvent.quoted(name))"
        case .one(let kind, let id):
            let verb = method == .DELETE ? "delete" : id == nil ? "create" : "update"
            let noun =
                kind == .loginMethod ? "auth method" : kind == .bindingRule ? "binding rule" : "\(kind)"
            // A response names what was written, but not what was deleted. The ID of a token is named only
            // if such a token exists, because a client may have given the secret by mistake.
            guard method == .DELETE, let id,
                (try? now { try $0.all.document(kind, id.lowercased()) != nil }) == true
            else { return "\(verb) an ACL \(noun)" }
            return "\(verb) an ACL \(noun) \(AuditEvent.quoted(id))"
        default: return nil
        }
    }

    private func event(_ action: String) -> AuditEvent {
        var event = AuditEvent(api: ConsulAdministrators.name, action: action, address: origin.address)
        if endpoint.server.access.settings.isOn, AccessToken.isCredential(secret), let rights = try? rights()
        {
            event.caller = rights.holder
        } else if endpoint.server.settings.requiresCertificates {
            event.caller = "a client with a trusted certificate"
        }
        return event
    }

    /// Logs the outcome of an audited request.
    ///
    /// - Parameter answer: nil if the client disconnected first.
    func auditOutcome(_ answer: ConsulAnswer?) {
        guard var event = auditEvent.take() else { return }
        let audit = endpoint.server.settings.authorizer.audit
        guard let answer else {
            return audit.failed(event, because: "the client disconnected; the request may have taken effect")
        }
        // The text of an error may repeat parts of the request, so the status alone is logged.
        guard answer.status == .ok else {
            return audit.failed(event, because: "\(answer.status.code) \(answer.status.reasonPhrase)")
        }
        if let value = answer.jsonValue {
            guard value != .flag(false) else { return audit.failed(event, because: "nothing was changed") }
            if case .text(let name)? = value["AccessorID"] ?? value["Name"] ?? value["ID"] {
                event.action += " \(AuditEvent.quoted(name))"
            }
        }
        audit.succeeded(event)
    }

    /// A token that does not exist is Consul's form of a failed login.
    func auditUnknownToken() {
        let event = AuditEvent(
            api: ConsulAdministrators.name, action: "authenticate with a token", address: origin.address)
        endpoint.server.settings.authorizer.audit.loginFailed(event, because: ConsulFault.noToken.text)
    }
}

extension ConsulAnswer {
    /// The JSON body, also if it has been encoded already.
    fileprivate var jsonValue: JSONValue? {
        switch body {
        case .json(let value): value
        case .raw(let bytes) where type == "application/json": try? JSONReader.value(in: bytes)
        default: nil
        }
    }
}
