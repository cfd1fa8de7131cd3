import Coordination
import Endpoints

// Applies the cluster-wide rule to `reconfig`, and writes it, ACL changes and failed logins to the audit log.
extension ClientConnection {
    private var audit: AuditLog { endpoint.settings.authorizer.audit }

    /// Whether the client may change the members, given the ACL of `/zookeeper/config`.
    func mayReconfigure(under acl: [AccessEntry]) -> Bool {
        guard actor.may(.write, by: acl) else { return false }
        // `skipACL` waives ZooKeeper's own protection, but not that of another API.
        if endpoint.settings.skipsACLs,
            !endpoint.settings.authorizer.isAnyAPISecured(
                besides: ZooKeeperAdministrators.name, endpoint.server.service)
        {
            return true
        }
        // An entry for `world:anyone` applies to every client, so it makes no administrator.
        let personal = acl.filter { $0.identity != .anyone }
        // With `skipACL` any client can put itself into the ACL.
        let isNamed: Bool =
            hasSuperuserLogin
            || !endpoint.settings.skipsACLs && !personal.isEmpty && actor.may(.write, by: personal)
        let decision = endpoint.settings.authorizer.authorize(
            .membership, on: ZooKeeperAdministrators.name,
            standing: isNamed && endpoint.settings.isSecured ? .administrator : .unprivileged, secret: nil,
            from: .unknown, endpoint.server.service)
        return decision == .leftToAPI
    }

    func auditReconfiguration(_ reply: ZooKeeperReply) {
        switch reply {
        case .refused(let error): audit.failed(event("reconfigure the members"), because: error.auditReason)
        case .data(let configuration, _):
            audit.succeeded(
                event("reconfigure the members to \(AuditEvent.quoted(bytes: configuration ?? []))"))
        default: break
        }
    }

    /// Logs the outcome if the request is one of `pendingACLChanges`.
    func auditACLChange(_ number: UInt32, _ reply: ZooKeeperReply) {
        guard let index = pendingACLChanges.firstIndex(where: { $0.number == number }) else { return }
        let event = event(
            "set the ACL of \(AuditEvent.quoted(bytes: pendingACLChanges.remove(at: index).path))")
        if case .refused(let error) = reply { return audit.failed(event, because: error.auditReason) }
        audit.clientChanged(event)
    }

    func auditFailedLogin(scheme: some Collection<UInt8>) {
        audit.loginFailed(
            event("log in with scheme \(AuditEvent.quoted(bytes: scheme))"), because: "authentication failed")
    }

    private func event(_ action: String) -> AuditEvent {
        let names = loggedIdentities.filter { !$0.id.isEmpty && $0.scheme != Array("ip".utf8) }.prefix(3)
            .map { AuditEvent.quoted(bytes: $0.scheme + [UInt8(ascii: ":")] + $0.id) }
        return AuditEvent(
            api: ZooKeeperAdministrators.name, action: action,
            caller: names.isEmpty ? AuditEvent.anonymous : names.joined(separator: ", "), address: address)
    }
}
