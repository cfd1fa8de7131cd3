import CCrypto
import HTTP
import NIOCore
import NIOHTTP1

/// Restricts the Consul API on the server port to what a client agent needs. It closes a connection whose request
/// does not name an agent, so that nobody controls the server's own agent through this port.
final class AgentConnectionGate: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart

    private let keyProofs: [[UInt8]]
    private let requiresToken: Bool
    private var isClosed: Bool = false

    init(keyProofs: [String], requiresToken: Bool) {
        (self.keyProofs, self.requiresToken) = (keyProofs.map { Array($0.utf8) }, requiresToken)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isClosed else { return }
        guard case .head(var head) = unwrapInboundIn(data) else { return context.fireChannelRead(data) }
        guard head.headers.first(name: RemoteAgent.nodeHeader)?.isEmpty == false, hasKey(head) else {
            isClosed = true
            return context.close(promise: nil)
        }
        // The server's default token is for the clients of its own listeners.
        if Caller.secret(QueryParameters(uri: head.uri), head.headers).isEmpty {
            head.headers.replaceOrAdd(name: "X-Consul-Token", value: AccessToken.anonymousSecret)
            head.headers.replaceOrAdd(name: RemoteAgent.defaultTokenHeader, value: "true")
        }
        if head.headers.first(name: RemoteAgent.tokenHeader)?.isEmpty != false {
            head.headers.replaceOrAdd(name: RemoteAgent.tokenHeader, value: AccessToken.anonymousSecret)
        }
        if requiresToken { head.headers.replaceOrAdd(name: RemoteAgent.unverifiedHeader, value: "1") }
        context.fireChannelRead(wrapInboundOut(.head(head)))
    }

    private func hasKey(_ head: HTTPRequestHead) -> Bool {
        guard !keyProofs.isEmpty else { return true }
        let shown: [UInt8] = Array((head.headers.first(name: RemoteAgent.keyHeader) ?? "").utf8)
        return keyProofs.contains { shown.count == $0.count && CRYPTO_memcmp(shown, $0, shown.count) == 0 }
    }
}

extension ConsulServer {
    /// Adds what serves a client agent on the server port. Call it on the channel's event loop.
    ///
    /// - Parameters:
    ///   - keyProofs: each request must have one of them in `RemoteAgent.keyHeader`, unless there are none.
    ///   - requiresToken: whether each request needs an agent token with `node:write`, in place of a certificate.
    package func configure(agentConnection channel: any Channel, keyProofs: [String], requiresToken: Bool)
        throws
    {
        try configure(channel)
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        let connection: HTTPConnection = try pipeline.handler(type: HTTPConnection.self)
        // A browser cannot make this port's handshake, and the client agent has checked its clients by its own settings.
        connection.browserCheck = nil
        try pipeline.addHandler(
            AgentConnectionGate(keyProofs: keyProofs, requiresToken: requiresToken),
            position: .before(connection))
    }
}
