import CommandSupport

extension ZooKey {
    /// What is about encryption, and about how clients prove who they are.
    static let security: [(names: [String], key: ZooKey)] = [
        (
            [
                "secureClientPort", "secureClientPortAddress", "client.portUnification",
                "ssl.keyStore.location", "ssl.keyStore.password", "ssl.keyStore.passwordPath",
                "ssl.keyStore.type", "ssl.trustStore.location", "ssl.trustStore.password",
                "ssl.trustStore.passwordPath", "ssl.trustStore.type", "ssl.clientAuth", "ssl.protocol",
                "ssl.enabledProtocols", "ssl.ciphersuites", "X509AuthenticationProvider.superUser",
                "superUser", "java.security.auth.login.config", "sessionRequireClientSASLAuth",
                "enforce.auth.enabled", "enforce.auth.schemes", "quorum.auth.learnerRequireSasl",
                "quorum.auth.serverRequireSasl",
            ], .used
        ),
        (
            ["ssl.crl", "ssl.ocsp"],
            .refused(
                unless: ["false"],
                because:
                    "revocation is not checked online, so revoked certificates would be accepted; remove the key, and name a "
                    + "revocation list in SYNOD_CLIENT_CRL_FILE")
        ),
        (
            ["ssl.clientHostnameVerification"],
            .refused(
                unless: ["false"],
                because: "client host names are not verified against certificates; remove the key")
        ),
        (
            ["ssl.context.supplier.class"],
            .refused(
                unless: [],
                because:
                    "Java classes cannot be loaded; use ssl.keyStore.location and ssl.trustStore.location")
        ),
        (["ssl.authProvider"], .refused(unless: ["x509"], because: "only x509 is supported; remove the key")),
        (
            ["requireClientAuthScheme"],
            .noted(
                unless: [""],
                because:
                    "ZooKeeper ignores it too; set sessionRequireClientSASLAuth=true to keep anonymous clients out"
            )
        ),
        (
            ["metricsProvider.httpsPort", "metricsProvider.ssl."],
            .refused(unless: [""], because: "metrics are served without TLS; remove the key")
        ),
        (
            ["authProvider."],
            .refused(
                unless: [
                    "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
                    "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                    "org.apache.zookeeper.server.auth.DigestAuthenticationProvider",
                    "org.apache.zookeeper.server.auth.IPAuthenticationProvider",
                ],
                because: "only the ip, digest, x509 and sasl providers are supported; remove the key")
        ),
        (
            ["allowSaslFailedClients"],
            .noted(unless: ["false"], because: "clients that fail SASL authentication are always rejected")
        ),
        (
            [
                "ssl.hostnameVerification", "ssl.handshakeDetectionTimeoutMillis", "ssl.quorum.",
                "ssl.sslProvider", "ssl.allowReverseDnsLookup", "ssl.client.enable",
            ],
            .idle(because: "it applies only to outgoing or peer connections")
        ),
        (["log.", "root.logger", "console."], .idle(because: "it configures JVM logging")),
        (
            ["ssl."],
            .refused(unless: ["", "false"], because: "this TLS setting is unknown; correct or remove it")
        ),
    ]

    /// The security key that an unknown key was probably meant to be; nil for a known or unrelated key.
    ///
    /// A key that has the `zookeeper.` prefix of a system property counts as mistyped too.
    static func securityKey(mistypedAs name: String) -> String? {
        guard !names.contains(name) else { return nil }
        let bare = name.hasPrefix("zookeeper.") ? String(name.dropFirst("zookeeper.".count)) : name
        let others = [
            "4lw.commands.whitelist", "admin.enableServer", "admin.forceHttps", "admin.needClientAuth",
            "admin.serverAddress", "clientPortAddress", "maxClientCnxns", "quorum.auth.enableSasl",
            "sslQuorum",
        ]
        return (security.flatMap(\.names) + others).first { !$0.hasSuffix(".") && Typo.isTypo(bare, of: $0) }
    }
}
