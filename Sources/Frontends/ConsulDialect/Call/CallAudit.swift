import Endpoints
import NIOHTTP1

/// Writes administrative requests and refusals to the audit log. A call has at most one outcome there, and no secret is logged.
struct CallAudit: CallScoped {
    let call: ConsulCall

    private var log: AuditLog { endpoint.server.settings.authorizer.audit }

    /// Marks the request as one whose outcome is logged.
    func begin(_ action: String) { call.auditEvent = event(action) }

    func beginIfACLWrite(_ route: ConsulRoute) {
        if let action: String = aclAction(of: route) { begin(action) }
    }

    /// Paths and bodies may hold secrets, so only the kind of object is named here.
    private func aclAction(of route: ConsulRoute) -> String? {
        guard case .access(let route) = route, request.method != .GET else { return nil }
        switch route {
        case .login: return "log in"
        case .logout: return "log out"
        case .clone: return "clone an ACL token"
        case .agentToken(let name): return "set the agent token \(AuditEvent.quoted(name))"
        case .one(let kind, let id):
            let verb = request.method == .DELETE ? "delete" : id == nil ? "create" : "update"
            let noun =
                kind == .loginMethod ? "auth method" : kind == .bindingRule ? "binding rule" : "\(kind)"
            // A response names what was written, but not what was deleted. The ID of a token is named only
            // if such a token exists, because a client may have given the secret by mistake.
            guard request.method == .DELETE, let id,
                (try? store.peek { try $0.all.document(kind, id.lowercased()) != nil }) == true
            else { return "\(verb) an ACL \(noun)" }
            return "\(verb) an ACL \(noun) \(AuditEvent.quoted(id))"
        default: return nil
        }
    }

    private func event(_ action: String) -> AuditEvent {
        var event = AuditEvent(api: ConsulAdministrators.name, action: action, address: call.origin.address)
        if endpoint.server.access.settings.isOn, AccessToken.isCredential(caller.secret),
            let rights = try? store.rights()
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
    func logOutcome(_ answer: ConsulAnswer?) {
        guard var event = call.auditEvent.take() else { return }
        guard let answer else {
            return log.failed(event, because: "the client disconnected; the request may have taken effect")
        }
        // The text of an error may repeat parts of the request, so the status alone is logged.
        guard answer.status == .ok else {
            return log.failed(event, because: "\(answer.status.code) \(answer.status.reasonPhrase)")
        }
        if let value = answer.jsonValue {
            guard value != .flag(false) else { return log.failed(event, because: "nothing was changed") }
            if case .text(let name)? = value["AccessorID"] ?? value["Name"] ?? value["ID"] {
                event.action += " \(AuditEvent.quoted(name))"
            }
        }
        log.succeeded(event)
    }

    /// Logs that an audited request had no effect, although its response reports success.
    func logFailure(because reason: String) {
        if let event: AuditEvent = call.auditEvent.take() { log.failed(event, because: reason) }
    }

    /// Logs an unknown token or a denied permission, unless the request's outcome is logged anyway.
    func logRefusal(_ fault: ConsulFault) {
        guard call.auditEvent == nil else { return }
        // A token that does not exist is Consul's form of a failed login.
        if fault.text == ConsulFault.noToken.text {
            let event = AuditEvent(
                api: ConsulAdministrators.name, action: "authenticate with a token",
                address: call.origin.address)
            return log.loginFailed(event, because: ConsulFault.noToken.text)
        }
        guard fault.status == .forbidden, let route = ConsulRoute(path: request.path) else { return }
        let object: String = AuditEvent.quoted(bytes: request.target(of: route))
        log.denied(
            AuditEvent(
                api: ConsulAdministrators.name, action: "\(request.method.rawValue) \(object)",
                by: store.identifiedCaller()),
            because: "permission denied")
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
