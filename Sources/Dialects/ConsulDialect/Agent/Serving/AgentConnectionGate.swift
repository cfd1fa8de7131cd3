import CCrypto
import HTTP
import NIOCore
import NIOHTTP1

/// Restricts the Consul API on the server port to what a client agent needs. It closes a connection whose request
/// does not name an agent, so that nobody controls the server's own agent through this port.
final class AgentConnectionGate: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart

    private let keyProof: [UInt8]?
    private let requiresToken: Bool
    private var isClosed: Bool = false

    init(keyProof: String?, requiresToken: Bool) {
        (self.keyProof, self.requiresToken) = (keyProof.map { Array($0.utf8) }, requiresToken)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isClosed else { return }
        guard case .head(var head) = unwrapInboundIn(data) else { return context.fireChannelRead(data) }
        guard head.headers.first(name: RemoteAgent.nodeHeader)?.isEmpty == false, hasKey(head) else {
            isClosed = true
            return context.close(promise: nil)
        }
        // The server's default token is for the clients of its own listeners.
        if ConsulCall.secret(QueryParameters(uri: head.uri), head.headers).isEmpty {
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
        guard let keyProof else { return true }
        let shown: [UInt8] = Array((head.headers.first(name: RemoteAgent.keyHeader) ?? "").utf8)
        return shown.count == keyProof.count && CRYPTO_memcmp(shown, keyProof, shown.count) == 0
    }
}

extension ConsulServer {
    /// Adds what serves a client agent on the server port. Call it on the channel's event loop.
    ///
    /// - Parameters:
    ///   - keyProof: what each request must have in `RemoteAgent.keyHeader`; nil for nothing.
    ///   - requiresToken: whether each request needs an agent token with `node:write`, in place of a certificate.
    package func configure(agentConnection channel: any Channel, keyProof: String?, requiresToken: Bool)
        throws
    {
        try configure(channel)
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        try pipeline.addHandler(
            AgentConnectionGate(keyProof: keyProof, requiresToken: requiresToken),
            position: .before(try pipeline.handler(type: HTTPConnection.self)))
    }
}
