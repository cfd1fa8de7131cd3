import CommandSupport

extension ServerFlag.Section {
    static let auth = Self(title: "etcd authentication")
}

/// What concerns etcd's clients alone, by etcd's names.
let etcdFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-client-urls", section: .member, kind: .urls, standard: "http://localhost:2379",
        help: """
            URLs to listen on for etcd clients, separated by commas. They serve gRPC, the JSON gateway, \
            health checks and /metrics. Use unix://PATH for a Unix socket. Empty turns the listener off. If \
            you set any URL, set --advertise-client-urls too.
            """,
        emptyMeansNone: true),
    ServerFlag(
        name: "listen-client-http-urls", section: .member, kind: .urls, standard: "",
        help: """
            URLs that serve etcd's JSON gateway, health checks, /metrics and synod backup, but no gRPC, \
            separated by commas. If you set any, --listen-client-urls serves only gRPC.
            """),
    ServerFlag(
        name: "max-txn-ops", section: .member, kind: .unsigned, standard: "128",
        help: "Maximum number of operations in an etcd transaction."),
    ServerFlag(
        name: "max-request-bytes", section: .member, kind: .size, standard: "1572864",
        help: "Maximum size of an etcd request, in bytes."),
    ServerFlag(
        name: "max-concurrent-streams", section: .member, kind: .unsigned, standard: "4294967295",
        help: "Maximum number of concurrent gRPC streams on one etcd client connection."),
    ServerFlag(
        name: "grpc-keepalive-min-time", section: .member, kind: .duration, standard: "5s",
        help: "Minimum interval that an etcd client must leave between keepalive pings. 0 means no minimum."),
    ServerFlag(
        name: "grpc-keepalive-interval", section: .member, kind: .duration, standard: "2h",
        help: "Idle time after which the server pings an etcd client. 0 turns these pings off."),
    ServerFlag(
        name: "grpc-keepalive-timeout", section: .member, kind: .duration, standard: "20s",
        help: """
            Time to wait for an etcd client's response to a keepalive ping before closing the connection.
            """),
    ServerFlag(
        name: "enable-grpc-gateway", section: .member, kind: .bool, standard: "true",
        help: "Serve etcd's JSON gateway under /v3. Health checks, /metrics and /version do not depend on it."
    ),
    ServerFlag(
        name: "enable-v2", section: .member, kind: .bool, standard: "false",
        help: "Serve etcd's v2 API.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "experimental-enable-v2v3", section: .member, kind: .text, standard: "",
        help: "Key prefix under which the v2 API is emulated on the v3 store.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "advertise-client-urls", section: .cluster, kind: .urls, standard: "http://localhost:2379",
        help: """
            URLs at which etcd clients reach this member, separated by commas. They appear in the member \
            list.
            """),
    ServerFlag(
        name: "cert-file", section: .security, kind: .text, standard: "",
        help: """
            Path to the TLS certificate (PEM) for etcd's https client and metrics URLs. The file is reloaded \
            when it changes.
            """),
    ServerFlag(
        name: "key-file", section: .security, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --cert-file."),
    ServerFlag(
        name: "client-cert-auth", section: .security, kind: .bool, standard: "false",
        help: """
            Require a certificate from etcd clients on https URLs, and use its common name as the etcd user \
            name. It needs --trusted-ca-file.
            """),
    ServerFlag(
        name: "client-cert-file", section: .security, kind: .text, standard: "",
        help: "Path to the client certificate that etcd uses to connect to itself.",
        standing: .accepted(because: neverCallsItself)),
    ServerFlag(
        name: "client-key-file", section: .security, kind: .text, standard: "",
        help: "Path to the private key for --client-cert-file.",
        standing: .accepted(because: neverCallsItself)),
    ServerFlag(
        name: "client-crl-file", section: .security, kind: .text, standard: "",
        help: "Path to certificate revocation lists (CRLs) for clients. They apply on every TLS port."),
    ServerFlag(
        name: "client-cert-allowed-hostname", section: .security, kind: .text, standard: "",
        help: """
            Allowed host names, separated by commas. An etcd client's certificate must be valid for one of \
            them.
            """),
    ServerFlag(
        name: "trusted-ca-file", section: .security, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify etcd clients. If set, clients of https URLs must \
            present a certificate.
            """),
    ServerFlag(
        name: "auto-tls", section: .security, kind: .bool, standard: "false",
        help: """
            Use a self-signed certificate for etcd's https client URLs. The certificate is generated and \
            kept in DATA-DIR/fixtures/client.
            """),
    ServerFlag(
        name: "cors", section: .security, kind: .text, standard: "",
        help: """
            Origins whose web pages may use the etcd API (CORS), separated by commas. * allows all origins. \
            Requests from other web pages are refused.
            """),
    ServerFlag(
        name: "host-whitelist", section: .security, kind: .text, standard: "",
        help: """
            Further DNS names, separated by commas, that plaintext HTTP requests to a loopback address may have \
            in their Host header, on every port. IP addresses, localhost and the server's own names always \
            work. If set, etcd's ports check the header on all addresses, and * allows all names there.
            """),
    ServerFlag(
        name: "auth-token", section: .auth, kind: .text, standard: "simple",
        help: """
            Type of etcd authentication tokens: simple, or jwt with options, as in \
            jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m. Use the same value on every member.
            """),
    ServerFlag(
        name: "auth-token-ttl", section: .auth, kind: .unsigned, standard: "300",
        help: "Time in seconds after which an unused simple token expires."),
    ServerFlag(
        name: "bcrypt-cost", section: .auth, kind: .unsigned, standard: "10",
        help: """
            Cost of the bcrypt hashes of etcd passwords, from 4 to 31. Each step doubles the hashing time.
            """),
    ServerFlag(
        name: "watch-progress-notify-interval", section: .features, kind: .duration, standard: "10m",
        help: """
            Interval between progress notifications for idle etcd watches that request them. The minimum is \
            100ms, and 0 selects the default.
            """,
        aliases: ["experimental-watch-progress-notify-interval"]),
    ServerFlag(
        name: "enable-distributed-tracing", section: .features, kind: .bool, standard: "false",
        help: "Export traces of etcd requests to an OpenTelemetry collector.",
        aliases: ["experimental-enable-distributed-tracing"]),
    ServerFlag(
        name: "distributed-tracing-address", section: .features, kind: .text, standard: "localhost:4317",
        help: """
            Address (HOST:PORT) of the OpenTelemetry collector. Traces are sent with OTLP over gRPC, without \
            TLS.
            """,
        aliases: ["experimental-distributed-tracing-address"]),
    ServerFlag(
        name: "distributed-tracing-service-name", section: .features, kind: .text, standard: "etcd",
        help: "Service name in exported traces.",
        aliases: ["experimental-distributed-tracing-service-name"]),
    ServerFlag(
        name: "distributed-tracing-instance-id", section: .features, kind: .text, standard: "",
        help: "Instance ID that identifies this member in exported traces.",
        aliases: ["experimental-distributed-tracing-instance-id"]),
    ServerFlag(
        name: "distributed-tracing-sampling-rate", section: .features, kind: .integer, standard: "0",
        help: """
            Number of requests to trace per million. A request with a traceparent header follows the \
            client's sampling decision instead.
            """,
        aliases: ["experimental-distributed-tracing-sampling-rate"]),
    ServerFlag(
        name: "listen-metrics-urls", section: .observation, kind: .urls, standard: "",
        help: "Additional URLs that serve /metrics and the health checks but no data, separated by commas."),
    ServerFlag(
        name: "metrics", section: .observation, kind: .choice(["basic", "extensive"]), standard: "basic",
        help: "Level of detail of the metrics: basic or extensive.",
        standing: .accepted(because: "Synod always exports all metrics")),
    ServerFlag(
        name: "enable-pprof", section: .observation, kind: .bool, standard: "false",
        help: "Serve Go runtime profiles at /debug/pprof.",
        standing: .accepted(because: "Synod is not a Go program and has no pprof endpoint")),
]

private let neverCallsItself = "Synod never connects to its own client port"
