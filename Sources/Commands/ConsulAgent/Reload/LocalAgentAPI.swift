import CommandSupport
import ConsulCLI
import ConsulDialect
import NIOCore

/// The HTTP API of this process, through which it registers the services and checks of its configuration. The
/// same ACLs and validation therefore apply to them as to any other registration.
package struct LocalAgentAPI: Sendable {
    struct Failure: Error {
        /// Nil if there was no response.
        let status: Int?
        let reason: String

        /// Whether the same request may succeed later.
        var isTransient: Bool {
            status == nil || status == 429
                || [
                    "No cluster leader", "No known Consul servers", "rpc error",
                    "the server is shutting down",
                ]
                .contains(where: reason.hasPrefix)
        }
    }

    private let url: ServerURL
    private let header: (name: String, value: String)
    private let query: [String]
    private let defaultToken: String

    /// - Parameters:
    ///   - header: marks a request as one of this process, and so does `query`.
    ///   - defaultToken: is used if a request has no other token.
    package init(
        listener: SocketAddress, header: (name: String, value: String), query: [String] = [],
        defaultToken: String = ""
    ) {
        let host: String =
            listener.ipAddress.flatMap { ["0.0.0.0", "::"].contains($0) ? nil : $0 } ?? "127.0.0.1"
        var url: ServerURL = ServerURL(host: host, port: UInt16(listener.port ?? 0))
        url.socketPath = listener.pathname
        self.url = url
        self.header = header
        self.query = query
        self.defaultToken = defaultToken
    }

    func start(_ watch: ConfiguredWatch, warn: @escaping @Sendable (String) -> Void) {
        let host: String = url.host.contains(":") ? "[\(url.host)]" : url.host
        watch.start(
            against: url.socketPath.map { "unix://\($0)" } ?? "\(host):\(url.port)", header: header,
            warn: warn)
    }

    func register(_ definition: AgentDefinition, keepsStatus: Bool, token: String) throws(Failure) {
        let parameters: [String] = keepsStatus ? [AgentDefinition.keepStatusParameter] : []
        try put(definition.path, parameters, body: definition.body, token: token)
    }

    /// Succeeds if the item does not exist.
    func deregister(_ item: AgentDefinition.Item, token: String) throws(Failure) {
        let path: String = "\(item.kind.rawValue)/deregister/\(ConsulCaller.escaped(item.id, keeping: ""))"
        do { try put(path, [], body: "", token: token) } catch {
            guard error.reason.hasPrefix("Unknown \(item.kind.rawValue)") else { throw error }
        }
    }

    private func put(_ path: String, _ parameters: [String], body: String, token: String) throws(Failure) {
        let secret: String = ConsulCaller.escaped(token.isEmpty ? defaultToken : token, keeping: "")
        let all: [String] = query + parameters + (secret.isEmpty ? [] : ["token=\(secret)"])
        do {
            try MemberCall(url: url, encryption: nil).send(
                .PUT, "/v1/agent/\(path)?\(all.joined(separator: "&"))",
                headers: [(header.name, header.value)],
                body: Array(body.utf8), into: { _ in })
        } catch {
            let failure: MemberCall.Failure? = error as? MemberCall.Failure
            throw Failure(status: failure?.status, reason: failure?.reason ?? "\(error)")
        }
    }
}
