import Coordination
import HTTP
import NIOCore
import NIOHTTP1

/// The checks that every request passes before its handler runs. Their order decides which error a client sees.
struct RequestAdmission: CallScoped {
    /// Handlers compare each `tag` and `node-meta` parameter with each row.
    private static let maxQueryParameters: Int = 256

    let call: ConsulCall

    func begin(_ route: ConsulRoute) {
        // Clients use this route to find out that there is no leader, so it must not wait for the first writes.
        if case .leader = route, endpoint.service.status.leaderID == 0 { return begin(route, after: []) }
        // A missing session or key would be an answer here, although the migration's source has it.
        if endpoint.server.isMigrating {
            return route.servesCatalog
                ? call.fail(ConsulFault(ServiceError.readOnly)) : begin(route, after: [])
        }
        begin(route, after: endpoint.beginnings()[...])
    }

    private func begin(_ route: ConsulRoute, after beginnings: ArraySlice<CatalogCommand>) {
        if let first = beginnings.first {
            return call.submit(first, tag: ConsulCall.readTag) { [self] _ in
                begin(route, after: beginnings.dropFirst())
                endpoint.flush()
                return nil
            }
        }
        do throws(ConsulFault) {
            guard request.method != .OPTIONS, route.methods.contains(request.method.rawValue) else {
                return answerMethod(route)
            }
            guard request.query.pairs.count <= Self.maxQueryParameters else {
                throw ConsulFault(
                    .badRequest, "The request has more than \(Self.maxQueryParameters) query parameters.")
            }
            try request.query.refuseEnterpriseParameters()
            if let fault: ConsulFault = request.enterpriseFault { throw fault }
            try AgentAuthorization(call: call).authorize(route)
            guard try RateLimitCheck(call: call).admit(route) else {
                endpoint.eventLoop.assumeIsolated().scheduleTask(in: RateLimitCheck.lockRequestDelay) {
                    [self] in
                    if !call.isOver { beginAdmitted(route) }
                    endpoint.flush()
                }
                return
            }
        } catch { return call.fail(error) }
        beginAdmitted(route)
    }

    /// Handles an admitted request again, on the present state of the store.
    func authorizeAgain(_ route: ConsulRoute) {
        call.caller.authority = .token
        do throws(ConsulFault) { try AgentAuthorization(call: call).authorize(route) } catch {
            return call.fail(error)
        }
        beginAdmitted(route)
    }

    private func beginAdmitted(_ route: ConsulRoute) {
        do throws(ConsulFault) {
            let wanted = request.query.values("dc").first ?? request.query.values("datacenter").first
            if let wanted, !wanted.isEmpty, wanted != datacenter {
                var fault = ConsulFault("No path to datacenter")
                fault.isOfRead = request.method == .GET && request.path.hasPrefix("/v1/catalog/")
                throw fault
            }
            try ClusterAuthorization(call: call).authorize(route)
            try RequestRouter(call: call).dispatch(route)
        } catch { call.fail(error) }
    }

    private func answerMethod(_ route: ConsulRoute) {
        let allowed = [("Allow", (["OPTIONS"] + route.methods).joined(separator: ","))]
        guard request.method != .OPTIONS else { return call.respond(ConsulAnswer(headers: allowed)) }
        call.respond(
            ConsulAnswer(
                status: .methodNotAllowed, body: .text("method \(request.method.rawValue) not allowed"),
                headers: allowed))
    }
}
