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
            Path to the key store (PEM, PKCS #12 or JKS) with the server's certificate chain and private key \
            for ZooKeeper clients. The file is reloaded when it changes.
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
            Path to the trust store (PEM, PKCS #12 or JKS) with the CA certificates that verify ZooKeeper \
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
            Path to the JAAS file for ZooKeeper's SASL authentication, with a Kerberos keytab or with \
            DIGEST-MD5 users (java.security.auth.login.config).
            """),
    ServerFlag(
        name: "zookeeper-login-section", section: .zooKeeper, kind: .text, standard: "Server",
        help: "Section of --zookeeper-login-file that authenticates clients (sasl.serverconfig)."),
    ServerFlag(
        name: "zookeeper-kerberos-rules", section: .zooKeeper, kind: .text, standard: "DEFAULT",
        help: "Rules that map Kerberos principals to short names (security.auth_to_local)."),
    ServerFlag(
        name: "zookeeper-kerberos-remove-host", section: .zooKeeper, kind: .bool, standard: "false",
        help: "Omit the host from a Kerberos client's ID in ACLs (kerberos.removeHostFromPrincipal)."),
    ServerFlag(
        name: "zookeeper-kerberos-remove-realm", section: .zooKeeper, kind: .bool, standard: "false",
        help: "Omit the realm from a Kerberos client's ID in ACLs (kerberos.removeRealmFromPrincipal)."),
    ServerFlag(
        name: "zookeeper-digest-algorithm", section: .zooKeeper, kind: .text, standard: "SHA-1",
        help: "Hash function of ZooKeeper's digest ACLs, such as SHA-256 or SHA3-256."),
    ServerFlag(
        name: "zookeeper-super-user", section: .zooKeeper, kind: .text, standard: "",
        help: "SASL IDs of the ZooKeeper superusers, who bypass all ACLs, separated by commas."),
    ServerFlag(
        name: "zookeeper-required-schemes", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Authentication schemes, separated by commas: sasl, x509 or digest. A ZooKeeper client must \
            authenticate with one of them before any other request. The digest scheme accepts any password, \
            so it does not keep clients out.
            """),
]
