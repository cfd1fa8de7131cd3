import Endpoints

// Applies the cluster-wide rule to requests on etcd's ports.
extension EtcdEndpoint {
    /// Throws unless the caller may perform the operation, and names the caller in the event.
    ///
    /// - Returns: the credential to carry the request out with.
    @discardableResult
    func authorize(
        _ operation: ClusterOperation, _ credential: Credential?, from origin: ClientOrigin,
        _ event: inout AuditEvent
    ) throws(EtcdFault) -> Credential? {
        var standing = ClusterAuthorizer.Standing.unprivileged
        var ownRefusal: EtcdFault?
        do {
            if let user = try user(with: credential) {
                event.caller = user.auditName
                if user.grants.areAdministrators {
                    standing = .administrator
                } else {
                    ownRefusal = .permissionDenied
                }
            } else if server.access.requiresCertificates, origin.isEncrypted {
                event.caller = "a client with a trusted certificate"
                standing = .certificateHolder
            }
        } catch { ownRefusal = error }

        switch server.authorizer.authorize(
            operation, on: EtcdAdministrators.name, standing: standing, secret: credential?.secret,
            from: origin, service)
        {
        case .leftToAPI:
            // Commands that change users are judged when they are applied, by the rules that hold then.
            if let ownRefusal, operation != .administratorSetup { throw ownRefusal }
            return credential
        case .granted(let administrator):
            event.caller = administrator
            // Once authentication is enabled, only etcd's own administrators manage its users. Any other
            // command is then judged by the user it carries, so it runs as root, which always exists.
            return operation == .administratorSetup ? credential : .certificate("root")
        case .refused(let reason):
            // Compaction discards only etcd's own history, so etcd's own rules suffice for it.
            if operation == .compaction, ownRefusal == nil { return credential }
            throw ownRefusal ?? EtcdFault(.permissionDenied, "etcdserver: permission denied: \(reason)")
        }
    }

    /// Authorizes a cluster-wide operation that arrives as a plain HTTP request. A refusal is logged; the
    /// caller logs the outcome of an authorized request with the event returned.
    func authorizePage(
        _ operation: ClusterOperation, action: String, _ credential: Credential?, from origin: ClientOrigin
    ) throws(EtcdFault) -> AuditEvent {
        var event = AuditEvent(api: EtcdAdministrators.name, action: action, address: origin.address)
        do { try authorize(operation, credential, from: origin, &event) } catch {
            server.authorizer.audit.failed(event, because: error.message)
            throw error
        }
        return event
    }

    /// Lets etcd's tools present another API's administrator as `--user` while etcd's own authentication is
    /// off: `consul:TOKEN`, or the name and password of ZooKeeper's superuser.
    ///
    /// - Returns: the token for later calls, which is the secret itself so that every member accepts it. Nil
    ///   if it belongs to no administrator.
    func tokenOfOtherAdministrator(name: String, password: String, from origin: ClientOrigin) -> String? {
        let secret = name == "consul" ? password : "\(name):\(password)"
        guard let isKnown = server.authorizer.recognizes(secret, on: EtcdAdministrators.name, service) else {
            return nil
        }
        if !isKnown { auditFailedLogin(of: name, from: origin, "not an administrator of a secured API") }
        return isKnown ? secret : nil
    }

    func auditFailedLogin(of name: String, from origin: ClientOrigin, _ reason: String) {
        let action = "log in as user \(AuditEvent.quoted(name))"
        server.authorizer.audit.loginFailed(
            AuditEvent(api: EtcdAdministrators.name, action: action, address: origin.address), because: reason
        )
    }
}

extension Credential {
    /// The token, without the scheme that HTTP clients put in front of it.
    fileprivate var secret: String? {
        guard case .token(let token) = self else { return nil }
        return token.hasPrefix("Bearer ") ? String(token.dropFirst("Bearer ".count)) : token
    }
}
