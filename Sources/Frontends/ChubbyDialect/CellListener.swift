import GRPC
import HTTP
import Listening
import NIOCore
import TLS

/// The port of a cell or a proxy: gRPC and JSON, all on the desk's event loop.
package enum CellListener {
    /// The largest file in base 64, with room for all else.
    static let mostRequestBytes = 1 << 20

    /// Accepts nobody before `GRPCServer.accept`. Throws `ClientListener.ListenError`.
    package static func bind(to addresses: [SocketAddress], for desk: CellDesk, encryption: TLSEncryption?)
        async throws -> GRPCServer
    {
        var options = GRPCServer.Options()
        options.listening.acceptsAtOnce = false
        options.grpc.maxMessageBytes = mostRequestBytes
        return try await GRPCServer.bind(
            to: addresses, group: desk.loop, options: options,
            encrypt: { channel in
                guard let encryption else { return }
                try encryption.encrypt(channel)
                try channel.pipeline.syncOperations.addHandler(CertificateNote())
            },
            configureHTTP1: { channel in
                let pipeline = channel.pipeline.syncOperations
                let certified =
                    RelayedConnection.of(channel)?.certificate.flatMap(CertificateSubject.commonName)
                    ?? (try? pipeline.handler(type: CertificateNote.self))?.name
                try pipeline.addHandler(
                    HTTPConnection {
                        CellRequests(on: $0, certified: certified, isEncrypted: encryption != nil, at: desk)
                    })
            },
            makeService: { CellService(for: $0, at: desk) })
    }
}

/// Remembers whose certificate a connection has, for the requests over HTTP/1.1 that follow the handshake.
private final class CertificateNote: ChannelInboundHandler {
    typealias InboundIn = NIOAny

    private(set) var name: String?

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ClientListener.Encryption.done(let certificate) = event {
            name = certificate.flatMap(CertificateSubject.commonName)
        }
        context.fireUserInboundEventTriggered(event)
    }
}
