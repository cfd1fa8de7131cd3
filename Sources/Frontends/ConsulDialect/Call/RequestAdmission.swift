import Coordination
import HTTP
import NIOCore
import NIOHTTP1

// The checks that a request passes before its handler runs.
extension ConsulCall {
    func begin(_ route: ConsulRoute) {
        // Clients use this route to find out that there is no leader, so it must not wait for the first writes.
        if case .leader = route, endpoint.service.status.leaderID == 0 { return begin(route, after: []) }
        // A missing session or key would be an answer here, although the migration's source has it.
        if endpoint.server.isMigrating {
            return route.servesCatalog ? fail(ConsulFault(ServiceError.readOnly)) : begin(route, after: [])
        }
        begin(route, after: endpoint.beginnings()[...])
    }

    private func begin(_ route: ConsulRoute, after beginnings: ArraySlice<CatalogCommand>) {
        if let first = beginnings.first {
            return submit(first, tag: Self.readTag) { [self] _ in
                begin(route, after: beginnings.dropFirst())
                endpoint.flush()
                return nil
            }
        }
        do throws(ConsulFault) {
            guard method != .OPTIONS, route.methods.contains(method.rawValue) else {
                return answerMethod(route)
            }
            guard query.pairs.count <= Self.maxQueryParameters else {
                throw ConsulFault(
                    .badRequest, "The request has more than \(Self.maxQueryParameters) query parameters.")
            }
            try query.refuseEnterpriseParameters()
            if let enterpriseFault { throw enterpriseFault }
            try authorizeAgent(route)
            guard try admit(route) else {
                endpoint.eventLoop.assumeIsolated().scheduleTask(in: Self.lockRequestDelay) { [self] in
                    if !isOver { beginAdmitted(route) }
                    endpoint.flush()
                }
                return
            }
        } catch { return fail(error) }
        beginAdmitted(route)
    }

    private func beginAdmitted(_ route: ConsulRoute) {
        do throws(ConsulFault) {
            let wanted = query.values("dc").first ?? query.values("datacenter").first
            if let wanted, !wanted.isEmpty, wanted != endpoint.server.settings.datacenter {
                var fault = ConsulFault("No path to datacenter")
                fault.isOfRead = method == .GET && path.hasPrefix("/v1/catalog/")
                throw fault
            }
            try authorize(route)
            try dispatch(route)
        } catch { fail(error) }
    }

    private func answerMethod(_ route: ConsulRoute) {
        let allowed = [("Allow", (["OPTIONS"] + route.methods).joined(separator: ","))]
        guard method != .OPTIONS else { return respond(ConsulAnswer(headers: allowed)) }
        respond(
            ConsulAnswer(
                status: .methodNotAllowed, body: .text("method \(method.rawValue) not allowed"),
                headers: allowed))
    }
}
