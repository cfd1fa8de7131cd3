import Automata
import CommandSupport
import Coordination
import Endpoints
import EtcdDialect
import GRPC
import NIOCore
import Runtime
import ServerConfiguration
import TLS

/// etcd's clients: gRPC, JSON and pages.
struct EtcdFrontend: Frontend {
    static var api: APIFlags? {
        APIFlags(name: "etcd", listenFlags: ["listen-client-urls", "listen-client-http-urls"])
    }

    var listenURLs: [ServerURL]
    /// If there are any, they serve HTTP, and `listenURLs` serve only gRPC.
    var httpURLs: [ServerURL]
    var servesGateway: Bool
    var reusesPorts: Bool
    /// Answered there: `/metrics` and `/health`.
    var metricsURLs: [ServerURL]
    /// What the cluster is told of where clients reach this member.
    var advertisedURLs: [String]
    /// For those URLs that say `https`.
    var encryption: TLSSettings?
    var access = AccessSettings()
    var authorizer: ClusterAuthorizer = ClusterAuthorizer()
    /// Nil: no trace is kept of anything.
    var tracing: SpanRecorder.Settings?
    var grpc = GRPCSettings()
    /// Changes while the server runs.
    private(set) var logThreshold = LogThreshold(.info)

    private var transactionOperations: Int
    private var requestBytes: Int
    private var concurrentStreams: UInt32
    private var progressInterval: TimeSpan

    /// All URLs that serve data.
    var clientURLs: [ServerURL] { listenURLs + httpURLs }
    var isWanted: Bool { !clientURLs.isEmpty }

    init(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError) {
        listenURLs = try values.addresses("listen-client-urls")
        metricsURLs = try values.addresses("listen-metrics-urls")
        httpURLs = try values.addresses("listen-client-http-urls")
        servesGateway = values.isTrue("enable-grpc-gateway")
        reusesPorts = values.isTrue("socket-reuse-port")
        try Self.refuseSharedAddress(listenURLs, httpURLs)
        let isAdvertised = values.isGiven("advertise-client-urls")
        if values.isGiven("listen-client-urls"), !isAdvertised, !listenURLs.isEmpty {
            throw UsageError(
                message: "--advertise-client-urls is required when --listen-client-urls is set explicitly")
        }
        // Who is heard nowhere tells nobody where.
        advertisedURLs =
            listenURLs.isEmpty && !isAdvertised
            ? [] : try values.advertised("advertise-client-urls").map(\.text)
        transactionOperations = try values.number("max-txn-ops")
        requestBytes = try values.number("max-request-bytes")
        concurrentStreams = UInt32(try values.number("max-concurrent-streams"))
        progressInterval = Self.progressInterval(values, &context.notices)
        // A message is larger than the request in it; etcd grants the same.
        grpc.maxMessageBytes = requestBytes + (512 << 10)
        grpc.concurrentStreams = concurrentStreams == .max ? nil : concurrentStreams
        grpc.minimumPingInterval = values.positiveDuration("grpc-keepalive-min-time")
        grpc.keepaliveInterval = values.positiveDuration("grpc-keepalive-interval")
        grpc.keepaliveTimeout = values.positiveDuration("grpc-keepalive-timeout") ?? grpc.keepaliveTimeout
        tracing = try Self.tracing(values)
        try takeSecurity(values, &context)
    }

    mutating func fit(_ options: inout ServerOptions) {
        options.advertiseClientURLs = advertisedURLs
        options.reusesPeerPort = reusesPorts
        options.limits.transactionOperations = transactionOperations
        options.limits.requestBytes = requestBytes
        options.limits.concurrentStreams = concurrentStreams
        options.limits.watchProgressInterval = progressInterval
        // What a command says of its client comes on top.
        options.limits.commandBytes = max(options.limits.commandBytes, 2 * requestBytes)
        logThreshold = options.logThreshold
        if access.requiresCertificates { options.securedSpaces.append(.keyValue) }
        encryption?.madeIdentityFolder = "\(options.dataDirectory)/fixtures/client"
    }

    func inherit(_ options: ServerOptions, notice: (String) -> Void) throws {
        try EtcdDirectory.refuse(data: options.dataDirectory, log: options.logDirectory)
    }

    func listen(
        on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws -> any FrontDoor {
        try await EtcdListeners.listen(self, on: loops, notice: notice)
    }

    /// With `--socket-reuse-port` both would bind, and each connection would reach one of them at random.
    private static func refuseSharedAddress(_ grpc: [ServerURL], _ http: [ServerURL]) throws(UsageError) {
        for url: ServerURL in http where url.port != 0 || url.socketPath != nil {
            guard
                grpc.contains(where: {
                    ($0.host, $0.port, $0.socketPath) == (url.host, url.port, url.socketPath)
                })
            else { continue }
            throw UsageError(
                message:
                    "--listen-client-urls and --listen-client-http-urls both have the address of \(url.text); "
                    + "give HTTP a port of its own, or remove --listen-client-http-urls")
        }
    }

    /// Zero and less are the default, and what is too short is as short as may be: as etcd has it.
    private static func progressInterval(_ values: FlagValues, _ notices: inout [String]) -> TimeSpan {
        let flag = "watch-progress-notify-interval"
        guard let nanoseconds: UInt64 = values.positiveTimeSpan(flag)?.nanoseconds else {
            return .seconds(600)
        }
        if nanoseconds < 100_000_000 {
            notices.append("--\(flag)=\(values[flag]) is below the minimum; using 100ms")
            return .milliseconds(100)
        }
        return .milliseconds(.init(nanoseconds / 1_000_000))
    }

    private static func tracing(_ values: FlagValues) throws(UsageError) -> SpanRecorder.Settings? {
        guard values.isTrue("enable-distributed-tracing") else { return nil }
        var settings = SpanRecorder.Settings()
        let address = values["distributed-tracing-address"]
        guard let colon = address.lastIndex(of: ":"),
            let port = UInt16(address[address.index(after: colon)...]), port > 0
        else { throw UsageError(message: "--distributed-tracing-address=\(address): expected host:port") }
        settings.host = address[..<colon].filter { $0 != "[" && $0 != "]" }
        settings.port = Int(port)
        settings.service = values["distributed-tracing-service-name"]
        settings.instance = values["distributed-tracing-instance-id"]
        settings.samplesPerMillion = try values.integer(
            "distributed-tracing-sampling-rate", in: 0...1_000_000)
        return settings
    }
}
