import CommandSupport
import Coordination
import EtcdDialect
import GRPC
import Glibc
import Listening
import NIOCore
import NIOPosix
import Runtime
import TLS

/// Where etcd's clients and operators come in: one port for gRPC, JSON and pages, and further ports for pages alone.
final class EtcdListeners: FrontDoor {
    private typealias Encryption = @Sendable (any Channel) throws -> Void
    private typealias HTTPSetup = @Sendable (EtcdServer, any Channel) throws -> Void

    private let settings: EtcdFrontend
    private let servers: [GRPCServer]
    private let tracer: SpanRecorder?
    private let etcd: ServerSlot<EtcdServer>
    private let notice: @Sendable (String) -> Void

    /// Listens on all addresses or none. Throws `DoorError` and `TLSFailure`.
    static func listen(
        _ settings: EtcdFrontend, on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws -> EtcdListeners {
        let etcd = ServerSlot<EtcdServer>()
        var options = GRPCServer.Options()
        options.grpc = settings.grpc
        options.listening.acceptsAtOnce = false
        options.listening.reusesPort = settings.reusesPorts
        var ways: [(isEncrypted: Bool, encrypt: Encryption?)] = [(false, nil)]
        if let encryption = try settings.encryption.map({ try TLSEncryption($0, notice: notice) }) {
            ways.append((true, { try encryption.encrypt($0) }))
        }
        var servers: [GRPCServer] = []
        do {
            for (isEncrypted, encrypt) in ways {
                func listen(
                    _ urls: [ServerURL], _ audience: String, servesGRPC: Bool = true, _ configure: HTTPSetup?
                ) async throws {
                    let urls = urls.filter { $0.isEncrypted == isEncrypted }
                    guard !urls.isEmpty else { return }
                    servers.append(
                        try await bind(
                            urls, audience, loops, options, etcd, encrypt, configure, servesGRPC: servesGRPC))
                }
                let servesGateway: Bool = settings.servesGateway
                let http: HTTPSetup = { (server: EtcdServer, channel: any Channel) in
                    guard servesGateway else {
                        return try server.configureHTTP1WithoutGateway(channel, isEncrypted: isEncrypted)
                    }
                    try server.configureHTTP1(channel, isEncrypted: isEncrypted)
                }
                try await listen(settings.listenURLs, "clients", settings.httpURLs.isEmpty ? http : nil)
                try await listen(settings.httpURLs, "HTTP clients", servesGRPC: false, http)
                try await listen(settings.metricsURLs, "metrics", servesGRPC: false) {
                    try $0.configureMetrics($1, isEncrypted: isEncrypted)
                }
            }
        } catch {
            for server in servers { await server.stop(grace: .zero) }
            throw error
        }
        return EtcdListeners(
            settings, servers, settings.tracing.map { SpanRecorder($0, notice: notice) }, etcd, notice)
    }

    private init(
        _ settings: EtcdFrontend, _ servers: [GRPCServer], _ tracer: SpanRecorder?,
        _ etcd: ServerSlot<EtcdServer>, _ notice: @escaping @Sendable (String) -> Void
    ) {
        self.notice = notice
        self.settings = settings
        self.servers = servers
        self.tracer = tracer
        self.etcd = etcd
    }

    private static func bind(
        _ urls: [ServerURL], _ audience: String, _ loops: any EventLoopGroup, _ options: GRPCServer.Options,
        _ etcd: ServerSlot<EtcdServer>, _ encrypt: Encryption?,
        _ configure: HTTPSetup?, servesGRPC: Bool
    ) async throws -> GRPCServer {
        var configureHTTP1: (@Sendable (any Channel) throws -> Void)?
        if let configure { configureHTTP1 = { try configure(etcd.server, $0) } }
        var addresses: [SocketAddress] = []
        for url in urls {
            do { addresses.append(try url.address) } catch {
                throw DoorError(audience: audience, url: url, reason: reason(of: error), showsScheme: true)
            }
        }
        do {
            return try await GRPCServer.bind(
                to: addresses, group: loops, options: options, encrypt: encrypt,
                configureHTTP1: configureHTTP1,
                makeService: { servesGRPC ? etcd.server.makeService(for: $0) : HTTPOnlyService() })
        } catch let error as ClientListener.ListenError {
            let index = addresses.firstIndex(of: error.address) ?? 0
            throw DoorError(
                audience: audience, url: urls[index], reason: reason(of: error.cause), showsScheme: true)
        }
    }

    var welcome: Welcome? {
        guard let url = settings.listenURLs.first else { return nil }
        return Welcome(
            clients: "etcd clients", address: settings.listenURLs.map(\.text).joined(separator: ", "),
            example: "etcdctl --endpoints=\(url.text) put greeting hello", isUnnamedInLog: true)
    }

    func summaries(of service: any CoordinationService) -> [ListenerSummary] {
        let hasUsers = (try? service.read(EtcdAdministrators.isAuthenticationEnabled)) ?? false
        let asksForCertificates = settings.encryption?.clientCertificates == .need
        func summary(_ name: String, _ url: ServerURL, servesData: Bool) -> ListenerSummary {
            ListenerSummary(
                name: name,
                address: url.socketPath == nil ? "\(url.text.split(separator: "://")[1])" : url.text,
                encryption: url.isEncrypted ? .on : .off,
                authentication: (url.isEncrypted && asksForCertificates ? [ListenerSummary.certificate] : [])
                    + (servesData && hasUsers ? ["users"] : []), servesData: servesData)
        }
        return settings.listenURLs.map { summary("etcd", $0, servesData: true) }
            + settings.httpURLs.map { summary("etcd-http", $0, servesData: true) }
            + settings.metricsURLs.map { summary("metrics", $0, servesData: false) }
    }

    var listeners: [ClientListener] { servers.map(\.listener) }

    /// As with etcd.
    var waitsForCluster: Bool { true }

    func open(_ service: any CoordinationService, on loop: any EventLoop) async throws {
        let level = LogSwitch(
            level: { [log = settings.logThreshold] in log.level.flag },
            change: { [log = settings.logThreshold] name in
                guard let level = ServerOptions.LogLevel(flag: name) else { return false }
                log.level = level
                return true
            })
        etcd.open(
            EtcdServer(
                service: service, access: settings.access, log: level, tracer: tracer,
                authorizer: settings.authorizer, warn: notice))
        etcd.serverIfOpen?.monitorQuorum(on: loop)
        for server in servers { try await server.accept() }
    }

    /// Accepts nobody any more, tells who is there so, and serves what has arrived; then streams end and connections
    /// close. Returns when all have, or after `limit`.
    func drain(limit: Duration) async {
        await withTaskGroup { group in
            for server in servers { group.addTask { await server.drain(limit: limit) } }
            etcd.serverIfOpen?.drain()
        }
    }

    /// Ends what is still open.
    func close() async {
        await etcd.serverIfOpen?.stop()
        await withTaskGroup { group in
            for server in servers { group.addTask { await server.stop(grace: .milliseconds(200)) } }
        }
        for path in (settings.clientURLs + settings.metricsURLs).compactMap(\.socketPath) { unlink(path) }
    }
}
