import CommandSupport
import ConsulDialect
import ConsulRPC
import Glibc
import Listening
import NIOCore
import Runtime
import Synchronization
import TLS

/// Accepts Synod's and HashiCorp's client agents on the server port, with the protection that the configuration demands.
package final class AgentPort: Sendable {
    private typealias Protection = ServerPortHandshake.Protection

    /// Exceeds `BootstrapAgreement.listeningTime`, so that a wiped server's cluster can claim it before an agent
    /// introduces it to other empty servers.
    private static let introductionDelay: TimeAmount = .seconds(3)

    private struct Rule: Sendable {
        var tls: TLSSettings?
        var keyProofs: [String] = []
        var requiresToken: Bool = false
    }

    private let rules: [Protection: Rule]
    /// What an agent is told that offers nothing acceptable.
    private let demand: String
    private let listener: Mutex<ClientListener?> = Mutex(nil)
    private let rpcSettings: RPCServer.Settings
    private let rpcServer: Mutex<RPCServer?> = Mutex(nil)

    /// Whether an agent needs the key or a certificate.
    package let isProtected: Bool

    init(_ security: AgentSecurity) throws(UsageError) {
        let tls: AgentSecurity.TLSOptions = security.internalRPC
        var rules: [Protection: Rule] = [:]
        if tls.certFile != nil {
            var settings: TLSSettings = try security.tlsSettings(tls)
            settings.clientCertificates = .none
            if !tls.verifiesIncoming || security.allowsAutoEncrypt {
                rules[.serverCertificate] = Rule(
                    tls: settings, keyProofs: security.acceptedKeyProofs, requiresToken: tls.verifiesIncoming)
            }
            settings.clientCertificates = .need
            if tls.verifiesIncoming {
                rules[.certificate] = Rule(tls: settings, keyProofs: security.acceptedKeyProofs)
            }
        }
        if !tls.verifiesIncoming {
            let key: TLSSettings? = security.sharedKeySettings
            rules[key == nil ? .plain : .key] = Rule(tls: key)
            if !security.requiresKeyIncoming { rules[.plain] = Rule() }
        }
        self.rules = rules
        var rpc = RPCServer.Settings()
        rpc.tls = tls.certFile == nil ? nil : try security.tlsSettings(tls)
        (rpc.requiresKey, rpc.allowsAutoEncrypt) = (security.requiresKeyForRPC, security.allowsAutoEncrypt)
        rpc.verifiesServerHostname = security.serverName != nil
        rpcSettings = rpc
        isProtected = tls.verifiesIncoming || security.requiresKeyIncoming
        demand =
            if tls.verifiesIncoming {
                "it has verify_incoming, so set ca_file"
                    + (security.allowsAutoEncrypt ? "" : ", cert_file and key_file")
            } else if security.gossipKey != nil {
                "set its encrypt key"
                    + (tls.certFile == nil ? ", and do not require TLS certificates, which it lacks" : "")
            } else {
                "the server has no encrypt key" + (tls.certFile == nil ? " and no TLS certificate" : "")
            }
    }

    /// Until the port is opened, and after `close`, connections are closed.
    package var sharing: PeerPortSharing {
        PeerPortSharing(firstBytes: [ServerPortHandshake.firstByte] + RPCServer.firstBytes) {
            [self] (descriptor: Int32, received: ByteBuffer) in
            listener.withLock {
                if let open = $0 {
                    open.adopt(descriptor, received: received)
                } else {
                    Glibc.close(descriptor)
                }
            }
        }
    }

    package func open(
        _ server: ConsulServer, on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws {
        try await open(for: server, on: loops, notice: notice) { (channel: any Channel, rule: Rule) in
            try server.configure(
                agentConnection: channel, keyProofs: rule.keyProofs, requiresToken: rule.requiresToken)
        }
    }

    /// Serves agents until `open`, with the same protection.
    package func openDuringClusterSearch(
        _ membership: ServerMembership, on loops: any EventLoopGroup,
        notice: @escaping @Sendable (String) -> Void
    ) async throws {
        let introductionsStart: NIODeadline = .now() + Self.introductionDelay
        try await open(for: nil, on: loops, notice: notice) { (channel: any Channel, rule: Rule) in
            // There is no cluster that could verify a token.
            let isTrusted: Bool = !rule.requiresToken || !rule.keyProofs.isEmpty
            try StartingAgentRequests.configure(channel, keyProofs: rule.keyProofs) {
                if isTrusted, introductionsStart <= .now() { membership.introduce($0) }
                if isTrusted, let address: String = $1 { membership.noteClientAgent(at: address) }
            }
        }
    }

    private func open(
        for server: ConsulServer?, on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void,
        configure: @escaping @Sendable (any Channel, Rule) throws -> Void
    ) async throws {
        let encryptions: [Protection: TLSEncryption] = try rules.compactMapValues {
            try $0.tls.map { try TLSEncryption($0, notice: notice) }
        }
        let rpc = RPCServer(server, rpcSettings, notice: notice)
        rpcServer.withLock { $0 = rpc }
        let opened: ClientListener = try await ClientListener.bind(to: [], group: loops) {
            [self] (channel: any Channel) in
            try channel.pipeline.syncOperations.addHandler(
                Handshake(accepting: Array(rules.keys), demand: demand, rpc: rpc) {
                    [self] (protection: Protection) in
                    try configure(channel, rules[protection] ?? Rule())
                    try encryptions[protection]?.encrypt(channel)
                })
        }
        await listener.withLock { exchange(&$0, with: opened) }?.stop(grace: .zero)
    }

    /// Lets the requests in progress finish for up to `grace`.
    package func close(grace: Duration) async {
        await listener.withLock { $0.take() }?.stop(grace: grace)
        rpcServer.withLock { $0.take() }?.stop()
    }

    /// The server's side of `ServerPortHandshake`.
    private final class Handshake: ChannelInboundHandler, RemovableChannelHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        private let accepted: [Protection]
        private let demand: String
        private let rpc: RPCServer
        private let serve: (Protection) throws -> Void

        init(
            accepting accepted: [Protection], demand: String, rpc: RPCServer,
            serve: @escaping (Protection) throws -> Void
        ) {
            (self.accepted, self.demand, self.rpc, self.serve) = (accepted, demand, rpc, serve)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let (channel, bytes): (any Channel, ByteBuffer) = (context.channel, unwrapInboundIn(data))
            guard bytes.readableBytesView.first == ServerPortHandshake.firstByte else {
                context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
                do { try rpc.configure(channel) } catch { return channel.close(promise: nil) }
                return channel.pipeline.fireChannelRead(bytes)
            }
            guard let offers: [Protection] = ServerPortHandshake.offers(in: bytes) else {
                return context.close(promise: nil)
            }
            guard let chosen: Protection = offers.first(where: accepted.contains) else {
                context.writeAndFlush(
                    wrapOutboundOut(ServerPortHandshake.response(refusing: demand)), promise: nil)
                return context.close(promise: nil)
            }
            context.writeAndFlush(
                wrapOutboundOut(ServerPortHandshake.response(choosing: chosen)), promise: nil)
            context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
            do { try serve(chosen) } catch { channel.close(promise: nil) }
        }
    }
}
