import CommandSupport

/// Certificates, users, and who may ask. What asks for protection that there is not is refused.
let securityFlags: [ServerFlag] = [
    ServerFlag(
        name: "peer-cert-file", section: .security, kind: .text, standard: "",
        help: """
            Path to this member's TLS certificate (PEM) for peer connections. The file is reloaded when it \
            changes.
            """),
    ServerFlag(
        name: "peer-key-file", section: .security, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --peer-cert-file."),
    ServerFlag(
        name: "peer-client-cert-auth", section: .security, kind: .bool, standard: "false",
        help: """
            Require a client certificate on incoming peer connections. It needs --peer-trusted-ca-file.
            """),
    ServerFlag(
        name: "peer-client-cert-file", section: .security, kind: .text, standard: "",
        help: """
            Path to the client certificate (PEM) for outgoing peer connections. By default, --peer-cert-file \
            is used.
            """),
    ServerFlag(
        name: "peer-client-key-file", section: .security, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --peer-client-cert-file."),
    ServerFlag(
        name: "peer-trusted-ca-file", section: .security, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify other members. If set, incoming peer connections \
            must present a certificate.
            """),
    ServerFlag(
        name: "peer-cert-allowed-cn", section: .security, kind: .text, standard: "",
        help: "Allowed common names (CN) of peer certificates, separated by commas."),
    ServerFlag(
        name: "peer-cert-allowed-hostname", section: .security, kind: .text, standard: "",
        help: """
            Allowed host names, separated by commas. The certificate of an incoming peer connection must be \
            valid for one of them.
            """),
    ServerFlag(
        name: "peer-secret-file", section: .security, kind: .text, standard: "",
        help: """
            Path to a file with a secret of at least 16 characters that all members share. Peer connections then \
            use TLS without certificate files, and only servers that have the secret or were added by an \
            administrator can join. With https peer URLs, every peer must have the secret.
            """),
    ServerFlag(
        name: "peer-auto-tls", section: .security, kind: .bool, standard: "false",
        help: """
            Use a self-signed certificate, generated at each start, for https peer URLs. This encrypts peer \
            traffic but does not authenticate members.
            """),
    ServerFlag(
        name: "peer-tls-transition", section: .security, kind: .bool, standard: "false",
        help: """
            Also accept and make peer connections without TLS or with unverified certificates, so that TLS can \
            be turned on by a rolling restart. Members are not authenticated until you remove this flag.
            """),
    ServerFlag(
        name: "peer-crl-file", section: .security, kind: .text, standard: "",
        help:
            "Path to certificate revocation lists (CRLs) for peer certificates. They apply on every TLS port."
    ),
    ServerFlag(
        name: "self-signed-cert-validity", section: .security, kind: .unsigned, standard: "1",
        help: "Validity in years of the certificates that --auto-tls and --peer-auto-tls generate."),
    ServerFlag(
        name: "peer-skip-client-san-verification", section: .security, kind: .bool, standard: "false",
        help: """
            Do not check a connecting peer's address against the subject alternative names (SAN) of its \
            certificate.
            """,
        standing: .accepted(because: "Synod never makes this check"),
        aliases: ["experimental-peer-skip-client-san-verification"]),
    ServerFlag(
        name: "cipher-suites", section: .security, kind: .text, standard: "",
        help: """
            TLS 1.2 cipher suites for peer, admin, console, etcd, Consul and Chubby connections, \
            separated by commas. Empty selects secure defaults. TLS 1.3 suites are not configurable.
            """),
    ServerFlag(
        name: "tls-min-version", section: .security, kind: .choice(["TLS1.2", "TLS1.3"]), standard: "TLS1.2",
        help:
            "Minimum TLS version for peer, admin, console, etcd, Consul and Chubby connections: TLS1.2 or TLS1.3."
    ),
    ServerFlag(
        name: "tls-max-version", section: .security, kind: .choice(["", "TLS1.2", "TLS1.3"]), standard: "",
        help: """
            Maximum TLS version for peer, admin, console, etcd, Consul and Chubby connections: \
            TLS1.2 or TLS1.3. Empty means TLS1.3.
            """),
]
