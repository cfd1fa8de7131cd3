import HTTP
import NIOCore
import NIOHTTP1

/// Serves client agents on the server port while a server with an empty data directory looks for its cluster.
///
/// In Consul, servers find each other through any agent that joins them all. So a client agent that knows no cluster
/// names its servers in each heartbeat, and this passes them on.
package final class StartingAgentRequests: HTTPRequests {
    package typealias Introduction = @Sendable (_ servers: [String], _ agentAddress: String?) -> Void

    /// Has the address of the client agent, which may be in the servers' `retry_join`.
    package static let addressHeader: String = "X-Synod-Agent-Address"

    private let connection: HTTPConnection
    private let introduce: Introduction

    private init(_ connection: HTTPConnection, introduce: @escaping Introduction) {
        (self.connection, self.introduce) = (connection, introduce)
    }

    /// Call it on the channel's event loop. The connection serves one request, so its agent finds the server later.
    ///
    /// - Parameter keyProofs: each request must have one of them in `RemoteAgent.keyHeader`, unless there are none.
    package static func configure(
        _ channel: any Channel, keyProofs: [String], introduce: @escaping Introduction
    )
        throws
    {
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        try pipeline.configureHTTPServerPipeline(withErrorHandling: true)
        try pipeline.addHandler(AgentConnectionGate(keyProofs: keyProofs, requiresToken: false))
        let connection = HTTPConnection(.init(servesOne: true)) {
            StartingAgentRequests($0, introduce: introduce)
        }
        // As on the server port of a running server, the client agent has made this check.
        connection.browserCheck = nil
        try pipeline.addHandler(connection)
    }

    package func onHead(_ head: HTTPRequestHead) {}

    package func onEnd(of head: HTTPRequestHead) {
        guard case .path(let path) = RequestTarget(head.method, head.uri),
            path == "/v1/" + AgentProtocolRoute.heartbeat.path
        else { return connection.respondText(.internalServerError, ConsulFault.noLeader.text) }
        introduce(
            head.headers[canonicalForm: RemoteAgent.serversHeader].map(String.init),
            head.headers.first(name: Self.addressHeader))
        connection.respondText(.serviceUnavailable, "the server has not found its cluster yet")
    }
}
