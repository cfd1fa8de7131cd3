import Coordination
import Endpoints
import NIOCore

/// Applies the rate limits of `ClientTraffic`. It never refuses a request that a client needs to keep or release a lock.
struct RateLimitCheck: CallScoped {
    static let lockRequestDelay: TimeAmount = .milliseconds(500)

    let call: ConsulCall

    /// Throws if the request exceeds a rate limit, or returns false if it must wait for `lockRequestDelay` instead.
    func admit(_ route: ConsulRoute) throws(ConsulFault) -> Bool {
        guard !caller.isOwn, !route.isExemptFromRateLimits,
            !(route.isKey && request.query.contains("release")),
            !endpoint.server.settings.authorizer.traffic.admits(
                on: .consul, isWrite: request.method != .GET, key: request.target(of: route),
                from: store.identifiedCaller())
        else { return true }
        guard isPartOfLock(route) else {
            throw ConsulFault(.tooManyRequests, "rate limit exceeded, try again later")
        }
        return false
    }

    /// Whether a holder may need the request to watch or release a lock or semaphore of `consul lock`. Clients do not
    /// repeat those after status 429. An exemption would let any client escape its limit by the name of a key.
    private func isPartOfLock(_ route: ConsulRoute) -> Bool {
        guard case .key(let key) = route, !request.query.contains("acquire") else { return false }
        if request.query.contains("recurse") {
            let lock: [UInt8] = Array((key + (key.hasSuffix("/") ? ".lock" : "/.lock")).utf8)
            return request.method == .GET
                && (try? store.peek { try $0.rights.allows(.read, .key, lock) && $0.all.key(lock) != nil })
                    == true
        }
        let name = String(key.split(separator: "/").last ?? "")
        guard name != ".lock" else { return request.method != .PUT || request.query.contains("cas") }
        // Each contender for a semaphore has a key that is named after its session.
        guard request.method == .DELETE, let id = UniqueID(name) else { return false }
        return (try? store.peek { try $0.all.session(id) }) != nil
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
