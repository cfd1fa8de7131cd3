import CommandSupport

/// Encryption for ZooKeeper's clients, and how they prove who they are.
let zooKeeperSecurityFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-zookeeper-secure", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Addresses to listen on for ZooKeeper clients over TLS, as IP:PORT separated by commas. Requires \
            --zookeeper-key-store. The plaintext port stays open unless --listen-zookeeper is empty.
            """),
    ServerFlag(
        name: "zookeeper-port-unification", section: .zooKeeper, kind: .bool, standard: "false",
        help: """
            Accept both TLS and plaintext connections on the addresses of --listen-zookeeper \
            (client.portUnification).
            """),
    ServerFlag(
        name: "zookeeper-key-store", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Path to the key store (PEM or PKCS #12) with the server's certificate chain and private key for \
            ZooKeeper clients. The file is reloaded when it changes.
            """),
    ServerFlag(
        name: "zookeeper-key-store-password", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Password for --zookeeper-key-store. Prefer the environment variable or the configuration file, \
            because other users can see the command line.
            """),
    ServerFlag(
        name: "zookeeper-trust-store", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Path to the trust store (PEM or PKCS #12) with the CA certificates that verify ZooKeeper \
            clients. The file is reloaded when it changes.
            """),
    ServerFlag(
        name: "zookeeper-trust-store-password", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Password for --zookeeper-trust-store. Prefer the environment variable or the configuration file, \
            because other users can see the command line.
            """),
    ServerFlag(
        name: "zookeeper-client-auth", section: .zooKeeper, kind: .choice(["need", "want", "none"]),
        standard: "need",
        help: """
            Whether a certificate from ZooKeeper's TLS clients is required (need), optional (want) or not \
            requested (none).
            """),
    ServerFlag(
        name: "zookeeper-tls-versions", section: .zooKeeper, kind: .text, standard: "TLSv1.2,TLSv1.3",
        help: "TLS versions for ZooKeeper clients, separated by commas: TLSv1.2, TLSv1.3 or both."),
    ServerFlag(
        name: "zookeeper-cipher-suites", section: .zooKeeper, kind: .text, standard: "",
        help: """
            TLS cipher suites for ZooKeeper clients, as IANA names separated by commas. Empty selects secure \
            defaults. A TLS version with no suite in the list is disabled. Individual TLS 1.3 suites cannot \
            be disabled.
            """),
    ServerFlag(
        name: "zookeeper-x509-super-user", section: .zooKeeper, kind: .text, standard: "",
        help: "Certificate subject, such as CN=admin, of a ZooKeeper superuser, who bypasses all ACLs."),
    ServerFlag(
        name: "zookeeper-login-file", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Path to the JAAS file with the users and passwords for ZooKeeper's SASL (DIGEST-MD5) \
            authentication (java.security.auth.login.config).
            """),
    ServerFlag(
        name: "zookeeper-super-user", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Name of the SASL user in --zookeeper-login-file who is a ZooKeeper superuser and bypasses all \
            ACLs.
            """),
    ServerFlag(
        name: "zookeeper-required-schemes", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Authentication schemes, separated by commas: sasl, x509 or digest. A ZooKeeper client must \
            authenticate with one of them before any other request. The digest scheme accepts any password, \
            so it does not keep clients out.
            """),
]
