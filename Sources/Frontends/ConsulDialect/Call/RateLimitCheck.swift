import Coordination
import Endpoints
import NIOCore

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

    static let lockRequestDelay: TimeAmount = .milliseconds(500)

    /// Throws if the request exceeds a rate limit, or returns false if it must wait for `lockRequestDelay` instead.
    func admit(_ route: ConsulRoute) throws(ConsulFault) -> Bool {
        guard !isOwn, !route.isExemptFromRateLimits, !(route.isKey && query.contains("release")),
            !traffic.admits(
                on: .consul, isWrite: method != .GET, key: target(of: route), from: identifiedClient())
        else { return true }
        guard isPartOfLock(route) else {
            throw ConsulFault(.tooManyRequests, "rate limit exceeded, try again later")
        }
        return false
    }

    /// Whether a holder may need the request to watch or release a lock or semaphore of `consul lock`. Clients do not
    /// repeat those after status 429. An exemption would let any client escape its limit by the name of a key.
    private func isPartOfLock(_ route: ConsulRoute) -> Bool {
        guard case .key(let key) = route, !query.contains("acquire") else { return false }
        if query.contains("recurse") {
            let lock: [UInt8] = Array((key + (key.hasSuffix("/") ? ".lock" : "/.lock")).utf8)
            return method == .GET
                && (try? now { try $0.rights.allows(.read, .key, lock) && $0.all.key(lock) != nil }) == true
        }
        let name = String(key.split(separator: "/").last ?? "")
        guard name != ".lock" else { return method != .PUT || query.contains("cas") }
        // Each contender for a semaphore has a key that is named after its session.
        guard method == .DELETE, let id = UniqueID(name) else { return false }
        return (try? now { try $0.all.session(id) }) != nil
    }

    func request(for command: CatalogCommand) -> ServiceRequest {
        // A renewal changes no data.
        if case .renewSession = command { return .command(command.command) }
        return traffic.request(for: command.command, from: client)
    }

    func request(for restore: SessionRestore) -> ServiceRequest {
        traffic.request(for: restore.command, from: client)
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
