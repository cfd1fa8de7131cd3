import Glibc
import Lifecycle
import Member
import NIOCore
import NIOPosix

/// The peer port of a server that has no identity yet. It answers join requests, reports the members that
/// connect, and closes every other connection that `PeerPortSharing` does not take.
struct CandidateListener {
    private var channels: [any Channel] = []

    /// Both closures run on `loop`. `contacted` also gets the remote address, and `answer` returns nil to close the
    /// connection. Throws `ServerError`.
    init(
        _ options: ServerOptions, on loop: any EventLoop,
        contacted: @escaping @Sendable (ClusterContact, String) -> Void,
        answer: @escaping @Sendable (JoinRequest) -> JoinAnswer?
    ) throws {
        let admission = PeerAdmission(options.peerConnectionLimit)
        let encryption: PeerEncryption? = options.peerEncryption
        let sharing: PeerPortSharing? = options.peerPortSharing
        for url in try options.listenPeerURLs.map(PeerURL.init) {
            do {
                guard !url.isSecure || encryption != nil else {
                    throw PeerProtocolError("https needs a peer certificate (see --peer-cert-file)")
                }
                let bootstrap: ServerBootstrap = ServerBootstrap(group: loop)
                    .serverChannelOption(ChannelOptions.socketOption(.so_reuseaddr), value: 1)
                    .serverChannelOption(
                        .socketOption(.init(rawValue: SO_REUSEPORT)), value: options.reusesPeerPort ? 1 : 0
                    )
                    .childChannelInitializer { channel in
                        channel.eventLoop.makeCompletedFuture {
                            try admission.admit(channel) {
                                try channel.pipeline.syncOperations.addHandler(
                                    JoinRequestHandler(options.peerAccess, contacted, answer))
                                try url.prepare(accepted: channel, by: encryption)
                                try sharing?.add(to: channel)
                            }
                        }
                    }
                channels.append(try bootstrap.bind(host: url.host, port: url.port).wait())
            } catch {
                close()
                throw ServerError(.cannotListen, "cannot listen for peers on \(url): \(reason(of: error))")
            }
        }
    }

    /// Blocks until the ports are free.
    func close() {
        for channel in channels { try? channel.close().wait() }
    }
}

private final class JoinRequestHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let policy: PeerAccessPolicy?
    private let contacted: (ClusterContact, String) -> Void
    private let answer: (JoinRequest) -> JoinAnswer?
    private var reader = PeerFrameReader()
    private var expected: PeerFrameKind? = .greeting
    private var greeting: PeerGreeting?
    private var deadline: Scheduled<Void>?

    init(
        _ policy: PeerAccessPolicy?, _ contacted: @escaping (ClusterContact, String) -> Void,
        _ answer: @escaping (JoinRequest) -> JoinAnswer?
    ) {
        self.policy = policy
        self.contacted = contacted
        self.answer = answer
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let channel: any Channel = context.channel
        deadline = context.eventLoop.scheduleTask(in: .seconds(10)) { channel.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { deadline?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard expected != nil else { return }
        reader.receive(unwrapInboundIn(data))
        var request: JoinRequest?
        do {
            while try reader.next(limit: JoinRequest.bytesLimit, { request = try decode($0, $1) }) {}
        } catch {
            noteContact(with: nil, context)
            return errorCaught(context: context, error: error)
        }
        guard let request else { return }
        noteContact(with: request, context)
        if let policy, policy.bootstrapNeedsCredentials, policy.credentials(context.channel, []) != .ofMember
        {
            return JoinAnswer.refused(
                "it has a --peer-secret-file, and this server does not have the same secret"
            )
            .send(on: context.channel)
        }
        guard let response = answer(request) else { return context.close(promise: nil) }
        response.send(on: context.channel)
    }

    private func noteContact(with request: JoinRequest?, _ context: ChannelHandlerContext) {
        guard let greeting, let contact = ClusterContact(greeting, request: request) else { return }
        contacted(contact, context.remoteAddress?.ipAddress ?? "an unknown address")
    }

    private func decode(_ kind: PeerFrameKind, _ body: UnsafeRawBufferPointer) throws -> JoinRequest? {
        guard kind == expected else { throw PeerProtocolError("an unexpected frame") }
        if kind == .joinRequest {
            expected = nil
            return try JoinRequest(decoding: body)
        }
        greeting = try PeerGreeting(decoding: body)
        guard greeting?.purpose == .join else {
            throw PeerProtocolError("a handshake for a member")
        }
        expected = .joinRequest
        return nil
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        expected = nil
        context.close(promise: nil)
    }
}

extension JoinAnswer {
    /// Sends the answer and closes the connection. Any thread.
    func send(on channel: any Channel) {
        let frame: [UInt8] = PeerFrame.encoded(.joinAnswer) { encode(into: &$0) }
        channel.writeAndFlush(ByteBuffer(bytes: frame)).whenComplete { _ in channel.close(promise: nil) }
    }
}
