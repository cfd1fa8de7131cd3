import Coordination
import Endpoints

// Tells `ClientTraffic` and the audit log who makes a request.
extension ConsulCall {
    private var traffic: ClientTraffic { endpoint.server.settings.authorizer.traffic }

    /// The principal is the accessor ID of the token, once the request has been authorized with it.
    private var client: ClientLabel {
        guard !isOwn else {
            return ClientLabel(
                address: "agent \(endpoint.server.settings.nodeName)", principal: accessor.utf8)
        }
        return accessor.isEmpty ? anonymousClient : anonymousClient.naming(accessor.utf8)
    }

    private func identifiedClient() -> ClientLabel {
        if accessor.isEmpty, let rights: AccessRights = try? rights() { accessor = rights.accessor }
        return client
    }

    /// Throws if the request exceeds a rate limit.
    func admit(_ route: ConsulRoute) throws(ConsulFault) {
        guard !isOwn, !route.isExemptFromRateLimits, !(route.isKey && query.contains("release")) else {
            return
        }
        guard
            traffic.admits(
                on: .consul, isWrite: method != .GET, key: target(of: route), from: identifiedClient())
        else {
            throw ConsulFault(.tooManyRequests, "rate limit exceeded, try again later")
        }
    }

    func request(for command: CatalogCommand) -> ServiceRequest {
        // A renewal changes no data.
        if case .renewSession = command { return .command(command.command) }
        return traffic.request(for: command.command, from: client)
    }

    func request(for deletion: BulkTreeDeletion) -> ServiceRequest {
        traffic.request(for: deletion.command, from: client)
    }

    func auditIfDenied(_ fault: ConsulFault) {
        guard fault.status == .forbidden, auditEvent == nil, fault.text != ConsulFault.noToken.text,
            let route = ConsulRoute(path: path)
        else { return }
        let object: String = AuditEvent.quoted(bytes: target(of: route))
        endpoint.server.settings.authorizer.audit.denied(
            AuditEvent(
                api: ConsulAdministrators.name, action: "\(method.rawValue) \(object)", by: identifiedClient()
            ),
            because: "permission denied")
    }

    /// A key, or the path of the request without the parts that may be secrets.
    private func target(of route: ConsulRoute) -> [UInt8] {
        switch route {
        case .key(let key): binaryKey ?? Array(key.utf8)
        case .access: Array("/v1/acl/".utf8)
        case .endSession, .renewSession, .session: Array("/v1/session/".utf8)
        case .queries, .askQuery: Array("/v1/query/".utf8)
        default: Array(path.utf8)
        }
    }
}

extension ConsulRoute {
    fileprivate var isKey: Bool { if case .key = self { true } else { false } }

    /// These keep sessions, checks and client agents alive, or end a session.
    fileprivate var isExemptFromRateLimits: Bool {
        switch self {
        case .renewSession, .endSession, .leader, .agentProtocol, .agent(.tell), .agent(.updateCheck): true
        default: false
        }
    }
}
