import ConsulDialect
import NIOCore

/// A server as a client agent sees it: how it is reached, and what its last heartbeat has shown. Used on the agent's
/// event loop only.
final class RemoteServer: @unchecked Sendable {
    enum Health {
        case unknown
        case failed(ServerFailure)
        case current(HeartbeatReport)
        /// It belongs to another cluster than the agent.
        case foreign
    }

    private static let heartbeatTimeout: TimeAmount = .seconds(5)

    /// In order of preference.
    let routes: [ServerRoute]
    private let pools: [ConnectionPool]
    private let loop: any EventLoop
    /// The route of the last heartbeat that got a response.
    private var active: Int = 0
    var health: Health = .unknown
    /// The number of heartbeats in a row after which it was not usable.
    var strikes: Int = 0
    /// Whether its connections have been closed since it was last usable.
    var isAbandoned: Bool = false
    var isAwaitingResponse: Bool = false
    /// What the log has last said about it.
    var loggedProblem: String?

    init(_ routes: [ServerRoute], on loop: any EventLoop) {
        (self.routes, self.loop) = (routes, loop)
        pools = routes.map { (route: ServerRoute) in ConnectionPool(on: loop) { route.dial(on: $0) } }
    }

    var route: ServerRoute { routes[active] }
    var pool: ConnectionPool { pools[active] }
    var report: HeartbeatReport? { if case .current(let report) = health { report } else { nil } }
    var isForeign: Bool { if case .foreign = health { true } else { false } }
    var responds: Bool { report != nil }

    /// Whether it responds and knows a leader.
    var isUsable: Bool { report?.leaderAddress.isEmpty == false }

    func disconnect(reason: String) { for pool in pools { pool.closeAll(reason: reason) } }

    /// Sends a heartbeat by the route that has worked last, or else by the first that is available.
    func probe(as node: NodeIdentity, headers: [(name: String, value: String)]) -> EventLoopFuture<Health> {
        probe(route: active, as: node, headers: headers).recover { [self] (error: any Error) in
            active = 0
            return .failed(ServerFailure(error))
        }
    }

    private func probe(route index: Int, as node: NodeIdentity, headers: [(name: String, value: String)])
        -> EventLoopFuture<Health>
    {
        let path: String =
            AgentProtocolRoute.heartbeat.path + node.datacenterQuery
            + (index > 0 ? "&\(HeartbeatReport.fallbackParameter)" : "")
        var request = ServerRequest(.PUT, path, body: node.json)
        request.timeout = Self.heartbeatTimeout
        return pools[index].send(request, headers: headers).flatMapThrowing {
            Health.current(try HeartbeatReport(body: $0))
        }
        .flatMapErrorThrowing { (error: any Error) in
            guard (error as? ServerFailure)?.status == 404 else { throw error }
            throw ServerFailure(
                status: 404, "the server is not Synod, or its release is too old; upgrade it to 0.5 or later")
        }.map { [self] (health: Health) in
            active = index
            return health
        }.flatMapError { [self] (error: any Error) in
            guard error is ServerRoute.Unavailable, index + 1 < routes.count else {
                return loop.makeFailedFuture(error)
            }
            // The first route is the one that an operator has to fix.
            return probe(route: index + 1, as: node, headers: headers).flatMapErrorThrowing { _ in throw error
            }
        }
    }
}
