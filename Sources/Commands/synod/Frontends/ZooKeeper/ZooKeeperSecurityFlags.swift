import CommandSupport

/// Encryption for ZooKeeper's clients, and how they prove who they are.
let zooKeeperSecurityFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-zookeeper-secure", section: .zooKeeper, kind: .text, standard: "",
        help: "Addresses for ZooKeeper's clients over TLS, HOST:PORT, separated by commas."),
    ServerFlag(
        name: "zookeeper-port-unification", section: .zooKeeper, kind: .bool, standard: "false",
        help: "Serve clients that begin with TLS on the addresses of --listen-zookeeper too."),
    ServerFlag(
        name: "zookeeper-key-store", section: .zooKeeper, kind: .text, standard: "",
        help:
            "File with the server's certificate, those that vouch for it, and its key, as PEM or PKCS #12. It is read anew "
            + "when it changes, as the next one is."),
    ServerFlag(
        name: "zookeeper-key-store-password", section: .zooKeeper, kind: .text, standard: "",
        help: "Its password. Others see a command line, and not the environment."),
    ServerFlag(
        name: "zookeeper-trust-store", section: .zooKeeper, kind: .text, standard: "",
        help: "File with the certificates of those who sign the clients'."),
    ServerFlag(
        name: "zookeeper-trust-store-password", section: .zooKeeper, kind: .text, standard: "",
        help: "Its password."),
    ServerFlag(
        name: "zookeeper-client-auth", section: .zooKeeper, kind: .choice(["need", "want", "none"]),
        standard: "need",
        help: "Whether a client over TLS must have a certificate, may have one, or is not asked."),
    ServerFlag(
        name: "zookeeper-tls-versions", section: .zooKeeper, kind: .text, standard: "TLSv1.2,TLSv1.3",
        help: "Versions of TLS that are spoken, without gaps."),
    ServerFlag(
        name: "zookeeper-cipher-suites", section: .zooKeeper, kind: .text, standard: "",
        help: "Cipher suites before TLS 1.3, by their standard names; empty for those that are thought safe."),
    ServerFlag(
        name: "zookeeper-x509-super-user", section: .zooKeeper, kind: .text, standard: "",
        help: "Name in the certificate of whom no access list binds, as whoAmI shows it."),
    ServerFlag(
        name: "zookeeper-login-file", section: .zooKeeper, kind: .text, standard: "",
        help:
            "File with the users who may prove by SASL (DIGEST-MD5) who they are, in the form that Java has for it "
            + "(java.security.auth.login.config)."),
    ServerFlag(
        name: "zookeeper-super-user", section: .zooKeeper, kind: .text, standard: "",
        help: "One of them, whom no access list binds."),
    ServerFlag(
        name: "zookeeper-required-schemes", section: .zooKeeper, kind: .text, standard: "",
        help:
            "Schemes of which a client must have used one before it may ask for anything: sasl, x509, digest, separated by "
            + "commas."),
]
