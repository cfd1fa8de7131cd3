import CommandSupport

extension ServerFlag.Section {
    static let auth = Self(title: "Auth")
}

/// What concerns etcd's clients alone, by etcd's names.
let etcdFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-client-urls", section: .member, kind: .urls, standard: "http://localhost:2379",
        help: "List of URLs to listen on for client traffic: gRPC, JSON, /health, /metrics. "
            + "unix://NAME is a socket file.", emptyMeansNone: true),
    ServerFlag(
        name: "listen-client-http-urls", section: .member, kind: .urls, standard: "",
        help: "List of URLs to listen on for client traffic over HTTP only.",
        standing: .refused(
            unless: [""], because: "one port serves gRPC and HTTP; a port for HTTP alone is \(later)")),
    ServerFlag(
        name: "max-txn-ops", section: .member, kind: .unsigned, standard: "128",
        help: "Maximum number of operations in a transaction."),
    ServerFlag(
        name: "max-request-bytes", section: .member, kind: .unsigned, standard: "1572864",
        help: "Maximum size of a client request in bytes."),
    ServerFlag(
        name: "max-concurrent-streams", section: .member, kind: .unsigned, standard: "4294967295",
        help: "Maximum number of streams that a client may have open at a time on one connection."),
    ServerFlag(
        name: "grpc-keepalive-min-time", section: .member, kind: .duration, standard: "5s",
        help: "Minimum interval that a client should wait before pinging the server (0: none)."),
    ServerFlag(
        name: "grpc-keepalive-interval", section: .member, kind: .duration, standard: "2h",
        help: "Silence of a client after which the server pings it (0: never)."),
    ServerFlag(
        name: "grpc-keepalive-timeout", section: .member, kind: .duration, standard: "20s",
        help: "Wait for the answer to such a ping before the connection is closed."),
    ServerFlag(
        name: "enable-grpc-gateway", section: .member, kind: .bool, standard: "true",
        help: "Serve the JSON gateway.",
        standing: .refused(unless: ["true"], because: "the gateway cannot be switched off yet")),
    ServerFlag(
        name: "enable-v2", section: .member, kind: .bool, standard: "false",
        help: "Accept requests of etcd's second API.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "experimental-enable-v2v3", section: .member, kind: .text, standard: "",
        help: "Prefix under which the second API is served from the third.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "advertise-client-urls", section: .cluster, kind: .urls, standard: "http://localhost:2379",
        help: "List of this member's client URLs to tell clients."),
    ServerFlag(
        name: "cert-file", section: .security, kind: .text, standard: "",
        help:
            "Path to the server's certificate, for clients that come over TLS. Files are read anew when they change."
    ),
    ServerFlag(
        name: "key-file", section: .security, kind: .text, standard: "", help: "Path to the server's key."),
    ServerFlag(
        name: "client-cert-auth", section: .security, kind: .bool, standard: "false",
        help: "Ask clients for certificates; the common name in one is that of a user."),
    ServerFlag(
        name: "client-cert-file", section: .security, kind: .text, standard: "",
        help: "Certificate with which the server calls itself when clients must have one.",
        standing: .accepted(because: neverCallsItself)),
    ServerFlag(
        name: "client-key-file", section: .security, kind: .text, standard: "",
        help: "Key of that certificate.", standing: .accepted(because: neverCallsItself)),
    ServerFlag(
        name: "client-crl-file", section: .security, kind: .text, standard: "",
        help: "Path to a list of revoked client certificates."),
    ServerFlag(
        name: "client-cert-allowed-hostname", section: .security, kind: .text, standard: "",
        help: "Host names of which a client's certificate must have one, separated by commas."),
    ServerFlag(
        name: "trusted-ca-file", section: .security, kind: .text, standard: "",
        help: "Path to the authorities that sign client certificates; clients must have one then."),
    ServerFlag(
        name: "auto-tls", section: .security, kind: .bool, standard: "false",
        help: "Encrypt with a certificate that the server makes itself and keeps in DATA-DIR/fixtures/client."
    ),
    ServerFlag(
        name: "cors", section: .security, kind: .text, standard: "*",
        help: "Origins of pages in browsers that may read answers, separated by commas; * for all."),
    ServerFlag(
        name: "host-whitelist", section: .security, kind: .text, standard: "*",
        help: "Host names that HTTP requests in the clear may be for, separated by commas; * for all."),
    ServerFlag(
        name: "auth-token", section: .auth, kind: .text, standard: "simple",
        help:
            "By which tokens users are known again: simple, or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m. "
            + "All members must have the same."),
    ServerFlag(
        name: "auth-token-ttl", section: .auth, kind: .unsigned, standard: "300",
        help: "Seconds without use after which a simple token counts no more."),
    ServerFlag(
        name: "bcrypt-cost", section: .auth, kind: .unsigned, standard: "10",
        help: "Cost of hashing a password, from 4 to 31; each is twice the one before."),
    ServerFlag(
        name: "watch-progress-notify-interval", section: .features, kind: .duration, standard: "10m",
        help: "Time between progress notices to a quiet watcher; 100ms where less is given, 10m for 0.",
        aliases: ["experimental-watch-progress-notify-interval"]),
    ServerFlag(
        name: "enable-distributed-tracing", section: .features, kind: .bool, standard: "false",
        help: "Send spans of the calls of etcd's clients to an OpenTelemetry collector.",
        aliases: ["experimental-enable-distributed-tracing"]),
    ServerFlag(
        name: "distributed-tracing-address", section: .features, kind: .text, standard: "localhost:4317",
        help: "Where it listens for OTLP over gRPC, without encryption.",
        aliases: ["experimental-distributed-tracing-address"]),
    ServerFlag(
        name: "distributed-tracing-service-name", section: .features, kind: .text, standard: "etcd",
        help: "Name of the service in traces.",
        aliases: ["experimental-distributed-tracing-service-name"]),
    ServerFlag(
        name: "distributed-tracing-instance-id", section: .features, kind: .text, standard: "",
        help: "Name of this member in traces.",
        aliases: ["experimental-distributed-tracing-instance-id"]),
    ServerFlag(
        name: "distributed-tracing-sampling-rate", section: .features, kind: .integer, standard: "0",
        help:
            "Of a million calls how many are sampled, where the client says nothing of a trace (traceparent).",
        aliases: ["experimental-distributed-tracing-sampling-rate"]),
    ServerFlag(
        name: "listen-metrics-urls", section: .observation, kind: .urls, standard: "",
        help: "List of further URLs to answer /metrics and /health on."),
    ServerFlag(
        name: "metrics", section: .observation, kind: .choice(["basic", "extensive"]), standard: "basic",
        help: "Level of detail of the metrics.", standing: .accepted(because: "there is one level of detail")),
    ServerFlag(
        name: "enable-pprof", section: .observation, kind: .bool, standard: "false",
        help: "Serve profiles of the Go runtime.", standing: .accepted(because: "there is no Go runtime")),
]

private let neverCallsItself = "the server never calls itself"
