import Endpoints
import NIOHTTP1

/// Applies the rule for cluster-wide operations to requests on Consul's ports. Every such request is audited.
struct ClusterAuthorization: CallScoped {
    /// A cluster-wide operation, and the permission that Consul's own ACLs demand for it.
    private struct Requirement {
        let operation: ClusterOperation
        let action: String
        let level: AccessRules.Level
        let subject: AccessRules.Subject
        var name: String = ""
    }

    let call: ConsulCall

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
        case .agent(.join(let address)):
            return Requirement(
                operation: .membership, action: "invite the server at \(AuditEvent.quoted(address))",
                level: .write,
                subject: .agent, name: nodeName)
        // The `encrypt` key admits a server, and a caller that installs a gossip key can then read it.
        case .operators(.keyring) where endpoint.server.gossip?.encryption.keyring.keys.isEmpty == false:
            return Requirement(
                operation: .membership,
                action: "\(request.method == .GET ? "list" : "change") the gossip keys",
                level: request.method == .GET ? .read : .write, subject: .keyring)
        case .operators(.transfer):
            return Requirement(
                operation: .leadership, action: "transfer the leadership", level: .write, subject: .operators)
        case .operators(.snapshot):
            let action = request.method == .PUT ? "restore a snapshot" : "save a snapshot"
            return Requirement(operation: .consulSnapshot, action: action, level: .write, subject: .acl)
        case .agent(.leave):
            return Requirement(
                operation: .shutdown, action: "stop this member", level: .write, subject: .agent,
                name: nodeName)
        case .agent(.monitor):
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
        AuditEvent.quoted(request.query.values("id").first ?? request.query.values("address").first ?? "")
    }

    /// Throws if the route is a cluster-wide operation that the caller may not perform. Also marks the
    /// requests whose outcome is audited.
    func authorize(_ route: ConsulRoute) throws(ConsulFault) {
        guard let requirement = requirement(of: route) else {
            return audit.beginIfACLWrite(route)
        }
        audit.begin(requirement.action)
        let (standing, ownRefusal) = standing(for: requirement)
        switch endpoint.server.settings.authorizer.authorize(
            requirement.operation, on: ConsulAdministrators.name, standing: standing,
            secret: caller.presentedSecret,
            from: call.origin, endpoint.service)
        {
        case .leftToAPI: return
        case .granted(let administrator):
            call.auditEvent?.caller = administrator
            // Consul's own data stays under Consul's ACLs.
            if requirement.operation != .consulSnapshot { call.caller.authority = .unrestricted }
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
            let rights = try store.rights()
            try rights.demand(level, subject, name)
            let hasToken =
                AccessToken.isCredential(caller.presentedSecret)
                && rights.hasRuleAllowing(level, subject, name)
            if hasToken { return (.administrator, nil) }
            // A new member would receive the tokens, which the ACLs hide from the holder of a certificate.
            return (
                hasCertificate && requirement.operation != .membership ? .certificateHolder : .unprivileged,
                nil
            )
        } catch { return (.unprivileged, error) }
    }
}
