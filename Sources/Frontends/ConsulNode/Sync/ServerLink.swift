import ConsulWire
import NIOCore
import NIOHTTP1
import TextForms

/// A request that an agent sends to a server on its own behalf.
package struct ServerRequest: Sendable {
    package var method: HTTPMethod
    /// Below `/v1/`, with its query.
    package var path: String
    package var token: String
    package var body: [UInt8]
    /// Longer than a server holds a request while it has no leader.
    package var timeout: TimeAmount = .seconds(10)

    package init(_ method: HTTPMethod, _ path: String, token: String = "", body: JSONValue? = nil) {
        (self.method, self.path, self.token, self.body) = (method, path, token, body?.encoded() ?? [])
    }

    /// A name as one segment of a path, or as the value of a query parameter.
    static func escaped(_ name: String) -> String { encoding.encode(name) }

    private static let encoding = PercentEncoding(alphanumericsAnd: "", lowercase: true)
}

/// Why a `ServerRequest` has not succeeded.
package struct ServerFailure: Error, Sendable {
    /// Nil if there was no response.
    package let status: UInt?
    package let reason: String

    package init(status: UInt? = nil, _ reason: String) { (self.status, self.reason) = (status, reason) }

    package init(_ error: any Error) {
        self = error as? ServerFailure ?? ServerFailure((error as? ConsulFault)?.text ?? "\(error)")
    }

    package static let noServers = ServerFailure("No known Consul servers")

    /// Whether the same request may succeed soon.
    var isTransient: Bool {
        guard let status else { return true }
        return [429, 503].contains(status)
            || [
                "No cluster leader", "rpc error", "the server is shutting down", "not all members understand",
            ]
            .contains(where: reason.hasPrefix)
    }
}

/// An agent's way to the servers. A server's own agent is linked to that server.
package protocol ServerLink: Sendable {
    /// Returns the body of a response with status 200. Fails with a `ServerFailure`. Any thread.
    func send(_ request: ServerRequest) -> EventLoopFuture<[UInt8]>
}
