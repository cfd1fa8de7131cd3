import HTTP
import NIOCore
import NIOHTTP1

/// Serves the Consul API while a server with an empty data directory looks for its cluster. It accepts `consul join`,
/// and says that there is no leader to everything else.
package final class StartingServerRequests: HTTPRequests {
    private let connection: HTTPConnection
    private let access: AccessSettings
    private let join: @Sendable (String) -> AgentAction

    private init(
        _ connection: HTTPConnection, _ access: AccessSettings,
        join: @escaping @Sendable (String) -> AgentAction
    ) {
        (self.connection, self.access, self.join) = (connection, access, join)
    }

    /// Call it on the channel's event loop. The connection serves one request, so its client finds the server later.
    package static func configure(
        _ channel: any Channel, _ settings: ConsulSettings, restrictions: HTTPRestrictions
    ) throws {
        let connection = HTTPConnection(.init(servesOne: true)) {
            StartingServerRequests($0, settings.access, join: settings.actions.join)
        }
        connection.browserCheck = restrictions.browserCheck
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
        try channel.pipeline.syncOperations.addHandler(connection)
        try restrictions.apply(to: channel, before: connection, exemption: nil)
    }

    package func onHead(_ head: HTTPRequestHead) {}

    package func onEnd(of head: HTTPRequestHead) {
        var route: ConsulRoute?
        if case .path(let path) = RequestTarget(head.method, head.uri) { route = ConsulRoute(path: path) }
        switch route {
        case .leader: connection.respond(.ok, JSONValue.text("").encoded(), type: "application/json")
        case .peers: connection.respond(.ok, JSONValue.list([]).encoded(), type: "application/json")
        case .agent(.join(let address)) where head.method == .PUT:
            guard isAuthorized(head) else { return connection.respondText(.forbidden, "Permission denied") }
            connection.channel?.eventLoop.run(join(address)).assumeIsolated().whenComplete { [connection] in
                guard case .failure(let error) = $0 else { return connection.respond(.ok, []) }
                connection.respondText(.internalServerError, ServerFailure(error).reason)
            }
        default: connection.respondText(.internalServerError, ConsulFault.noLeader.text)
        }
    }

    /// There is no cluster that could resolve a token, so only those in the configuration count.
    private func isAuthorized(_ head: HTTPRequestHead) -> Bool {
        let secret: String = ClientAgentAPI.secret(of: head)
        return !access.isOn || access.allowsByDefault
            || !secret.isEmpty
                && [access.managementToken, access.ownTokens["agent_recovery"]].contains(secret)
    }
}
