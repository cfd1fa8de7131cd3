import Coordination
import Endpoints
import GRPC
import HTTP
import Listening
import NIOCore
import NIOPosix
import Synchronization
import TLS

/// From which level on the process writes its log, which operators may change while it runs.
package struct LogSwitch: Sendable {
    let level: @Sendable () -> String
    /// False when there is no such level.
    let change: @Sendable (String) -> Bool

    package init(
        level: @escaping @Sendable () -> String = { "info" },
        change: @escaping @Sendable (String) -> Bool = { $0 == "info" }
    ) {
        self.level = level
        self.change = change
    }
}

/// The etcd v3 API over a coordination service: gRPC and, on the same port, HTTP/1.1 with the JSON gateway and
/// the operators' pages.
///
/// A process makes one of it and gives `makeService` and `configureHTTP1` to its `GRPCServer`. Connections of
/// the same event loop share an endpoint.
package final class EtcdServer: Sendable {
    /// The version of etcd whose behaviour is offered. Clients decide by it what they may ask for, and some
    /// read it as three integers.
    package static let version = "3.7.1"
    /// The major and minor version, on which the members of an etcd cluster agree.
    package static let apiVersion: String = "3.7"
    static let clusterVersion: String = apiVersion + ".0"

    let service: any CoordinationService
    /// For what would keep an event loop too long.
    let reads: ReadPool
    let pageCounts: PageCounts = PageCounts()
    let access: AccessSettings
    let log: LogSwitch
    let authorizer: ClusterAuthorizer
    let tracer: SpanRecorder?
    /// Writes a warning to the server log.
    let warn: @Sendable (String) -> Void
    let tokens: TokenKeeper
    let passwords: PasswordDesk
    private static var concurrentReads: Int { 4 }
    private let endpoints = EndpointTable<EtcdEndpoint>()
    let quorum: QuorumMonitor
    private let quorumTimer: Mutex<RepeatedTask?> = Mutex(nil)

    /// - Parameter background: runs large reads, hashes and snapshots; the process's own pool unless given.
    package init(
        service: any CoordinationService, access: AccessSettings = AccessSettings(),
        log: LogSwitch = LogSwitch(),
        tracer: SpanRecorder? = nil, authorizer: ClusterAuthorizer = ClusterAuthorizer(),
        background: NIOThreadPool = .singleton, warn: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.service = service
        self.access = access
        self.log = log
        self.authorizer = authorizer
        self.tracer = tracer
        self.warn = warn
        tokens = TokenKeeper(access.tokens)
        passwords = PasswordDesk(cost: access.passwordCost, background)
        reads = ReadPool(background, limit: Self.concurrentReads)
        quorum = QuorumMonitor(service.limits)
    }

    /// Begins to end the streams that require a leader whenever this member has no contact with a quorum.
    package func monitorQuorum(on eventLoop: any EventLoop) {
        let interval: TimeAmount = QuorumMonitor.tickInterval
        let timer: RepeatedTask = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) {
            [endpoints] _ in endpoints.each { $0.checkQuorum() }
        }
        quorumTimer.withLock { $0 = timer }
    }

    /// What serves the calls of a connection; called on its event loop.
    package func makeService(for connection: any GRPCConnection) -> any GRPCService {
        let name =
            access.takesCertificates
            ? connection.clientCertificate.flatMap(CertificateSubject.commonName) : nil
        let origin = ClientOrigin(of: connection.channel, isEncrypted: connection.clientCertificate != nil)
        return EtcdService(
            endpoint: endpoint(on: connection.eventLoop), certificateName: name, origin: origin)
    }

    /// Adds what serves HTTP/1.1 to a channel that has NIO's codecs; called on its event loop.
    package func configureHTTP1(_ channel: any Channel, isEncrypted: Bool = false) throws {
        try addPages(to: channel, .all, isEncrypted)
    }

    /// As `configureHTTP1`, without the JSON gateway.
    package func configureHTTP1WithoutGateway(_ channel: any Channel, isEncrypted: Bool) throws {
        try addPages(to: channel, .pages, isEncrypted)
    }

    /// As `configureHTTP1`, for a listener that serves the operators' pages and no calls.
    package func configureMetrics(_ channel: any Channel, isEncrypted: Bool = false) throws {
        try addPages(to: channel, .operators, isEncrypted)
    }

    private func addPages(
        to channel: any Channel, _ offer: GatewayRequests.Offer, _ isEncrypted: Bool
    ) throws {
        let endpoint = endpoint(on: channel.eventLoop)
        let origin = ClientOrigin(of: channel, isEncrypted: isEncrypted)
        try channel.pipeline.syncOperations.addHandler(
            HTTPConnection(.init(background: reads)) {
                GatewayRequests(on: $0, endpoint: endpoint, offer: offer, origin: origin)
            })
    }

    /// Ends streams, once the calls that can be answered are: the process is about to stop, and its `GRPCServer`
    /// drains. What comes meanwhile is served.
    package func drain() { endpoints.each { $0.drain() } }

    /// Ends the calls that are open and closes the doors to the service; returns when it is done.
    package func stop() async {
        quorumTimer.withLock { $0?.cancel() }
        await endpoints.eachInTurn { $0.close() }
        await tracer?.finish()
    }

    func endpoint(on eventLoop: any EventLoop) -> EtcdEndpoint {
        endpoints.endpoint(on: eventLoop) { EtcdEndpoint(server: self, eventLoop: eventLoop) }
    }

    /// What all endpoints have counted.
    var allCounters: [CallCounters] { endpoints.all.map(\.counters) }
}
