import Foundation
import Listening
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization
import Testing

@testable import TLS

/// What a protocol's handler hears; it says back what its client says.
private final class Listener: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let heard: Heard

    init(_ heard: Heard) { self.heard = heard }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case ClientListener.Encryption.begun: heard.add("begun")
        case ClientListener.Encryption.done(let certificate):
            heard.add(certificate == nil ? "done" : "done, certificate")
        default: break
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        heard.add(String(buffer: unwrapInboundIn(data)))
        context.writeAndFlush(data, promise: nil)
    }
}

private final class Heard: Sendable {
    private let words = Mutex<[String]>([])
    func add(_ word: String) { words.withLock { $0.append(word) } }
    func take() -> [String] {
        words.withLock { words in
            defer { words = [] }
            return words
        }
    }
}

@Suite("Encrypted connections") struct EncryptionTests {
    private let authority: Authority
    private let heard = Heard()
    private let notices = Heard()

    init() throws {
        authority = try Authority()
        try authority.sign("server")
        try authority.sign("client")
    }

    private func settings(_ clients: TLSSettings.ClientCertificates = .need) -> TLSSettings {
        var settings = TLSSettings(
            identity: .init(path: authority.path("server.pem")),
            authorities: .init(path: authority.path("ca.pem")))
        settings.clientCertificates = clients
        return settings
    }

    private func serve(
        _ settings: TLSSettings, sharesPort: Bool = false, _ body: (SocketAddress) async throws -> Void
    ) async throws {
        let encryption = try TLSEncryption(settings) { [notices] in notices.add($0) }
        let listener = try await ClientListener.bind(
            to: [SocketAddress(ipAddress: "127.0.0.1", port: 0)], group: MultiThreadedEventLoopGroup.singleton
        ) { [heard] channel in
            try channel.pipeline.syncOperations.addHandler(Listener(heard))
            if sharesPort {
                try encryption.encryptIfWanted(channel)
            } else {
                try encryption.encrypt(channel)
            }
        }
        do { try await body(listener.localAddresses[0]) } catch {
            await listener.stop(grace: .zero)
            throw error
        }
        await listener.stop(grace: .zero)
    }

    /// What the server says back to a client with this certificate; nil when it ends the connection instead.
    private func say(
        _ word: String, to address: SocketAddress, as name: String? = nil, isEncrypted: Bool = true
    ) async throws -> (answer: String?, server: NIOSSLCertificate?) {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateVerification = .noHostnameVerification
        configuration.trustRoots = .file(authority.path("ca.pem"))
        if let name {
            let content = try StoreContent(.init(path: authority.path("\(name).pem")))
            configuration.certificateChain = content.certificates.map { .certificate($0) }
            configuration.privateKey = content.key.map { .privateKey($0) }
        }
        let context = try NIOSSLContext(configuration: configuration)
        let answer = MultiThreadedEventLoopGroup.singleton.any().makePromise(of: String?.self)
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if isEncrypted {
                        try channel.pipeline.syncOperations.addHandler(
                            NIOSSLClientHandler(context: context, serverHostname: nil))
                    }
                    try channel.pipeline.syncOperations.addHandler(Answer(answer))
                }
            }.connect(to: address).get()
        channel.writeAndFlush(ByteBuffer(string: word), promise: nil)
        let text = try await answer.futureResult.get()
        let server =
            isEncrypted && text != nil ? try await channel.nioSSL_peerCertificate().get() : nil
        try? await channel.close()
        return (text, server)
    }

    /// The first thing that a client hears, or nil at the end.
    private final class Answer: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private var promise: EventLoopPromise<String?>?
        init(_ promise: EventLoopPromise<String?>) { self.promise = promise }
        private func succeed(_ text: String?) {
            promise?.succeed(text)
            promise = nil
        }
        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            succeed(String(buffer: unwrapInboundIn(data)))
        }
        func channelInactive(context: ChannelHandlerContext) { succeed(nil) }
        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }

    @Test("who has a certificate is known by it, before anything that is said")
    func known() async throws {
        try await serve(settings()) { address in
            let answer = try await say("hello", to: address, as: "client").answer
            #expect(answer == "hello")
            #expect(heard.take() == ["begun", "done, certificate", "hello"])
        }
        #expect(notices.take().isEmpty)
    }

    @Test("who has none is served only where it may do without, and a stranger's is never taken")
    func strangers() async throws {
        let other = try Authority(name: "other")
        try FileManager.default.copyItem(
            atPath: try other.sign("stranger"), toPath: authority.path("stranger.pem"))
        for (clients, isServed) in [
            (TLSSettings.ClientCertificates.need, false), (.want, true), (.none, true),
        ] {
            try await serve(settings(clients)) { address in
                let unnamed = try await say("a", to: address).answer
                #expect(unnamed == (isServed ? "a" : nil))
                #expect(heard.take() == (isServed ? ["begun", "done", "a"] : ["begun"]))
                // Nobody asks for it where none is looked at.
                let strange = try await say("b", to: address, as: "stranger").answer
                #expect(strange == (clients == .none ? "b" : nil))
            }
            #expect(notices.take().isEmpty == (clients == .none))
            _ = heard.take()
        }
    }

    @Test("who is to have one of some common names needs a certificate with it")
    func commonNames() async throws {
        for (names, isServed) in [(["client"], true), (["a", "client"], true), (["a", "b"], false)] {
            var settings = settings()
            settings.clientLimits.commonNames = names
            try await serve(settings) { address in
                let answer = try await say("a", to: address, as: "client").answer
                #expect(answer == (isServed ? "a" : nil))
            }
            #expect(
                isServed || notices.take().first?.contains("common name \"client\", not a or b") == true)
        }
    }

    @Test("open and encrypted connections share a port where they are to")
    func shared() async throws {
        try await serve(settings(.want), sharesPort: true) { address in
            let open = try await say("open", to: address, isEncrypted: false).answer
            #expect(open == "open")
            #expect(heard.take() == ["open"])
            let secret = try await say("secret", to: address, as: "client").answer
            #expect(secret == "secret")
            #expect(heard.take() == ["begun", "done, certificate", "secret"])
        }
        try await serve(settings()) { address in
            let unheard = try await say("open", to: address, isEncrypted: false).answer
            #expect(unheard != "open")
            #expect(heard.take() == ["begun"])
        }
    }

    @Test("new files count from the next connection on, and ones that cannot be used not at all")
    func renewed() async throws {
        try await serve(settings(.none)) { address in
            func serial() async throws -> [UInt8]? { try await say("a", to: address).server?.serialNumber }
            let first = try await serial()
            #expect(first != nil)
            let again = try await serial()
            #expect(again == first)
            try authority.sign("server")
            let second = try await serial()
            #expect(second != nil && second != first)
            try "nonsense".write(toFile: authority.path("server.pem"), atomically: true, encoding: .utf8)
            let answer8 = try await serial()
            #expect(answer8 == second)
            #expect(notices.take().first?.contains("the previous certificates") == true)
            try authority.sign("server")
            let third = try await serial()
            #expect(third != nil && third != second)
        }
    }

    @Test("a key that is not the certificate's is refused, and so is a certificate without one")
    func mismatch() throws {
        let files = try ["client.pem", "server.key"].map {
            try String(contentsOfFile: authority.path($0), encoding: .utf8)
        }
        let certificate = files[0].prefix(
            upTo: try #require(files[0].range(of: "-----BEGIN PRIVATE")).lowerBound)
        for text in [certificate + files[1], certificate] {
            try String(text).write(toFile: authority.path("server.pem"), atomically: true, encoding: .utf8)
            #expect(throws: TLSFailure.self) { try TLSEncryption(settings()) { _ in } }
        }
    }
}
