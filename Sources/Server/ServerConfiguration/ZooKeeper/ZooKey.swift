/// What becomes of a key of zoo.cfg that is more than a number or a name to be taken over.
enum ZooKey {
    case used
    /// Passed over, as nothing that an operator relies on depends on it.
    case idle(because: String)
    /// The same, with a notice unless the value is one of these: somebody may have relied on it.
    case noted(unless: [String], because: String)
    /// To ignore it would be unsafe, unless the value is one of these.
    case refused(unless: [String], because: String)

    /// Nil for a key that nobody knows. Where a name here ends with a point, all that begin with it are meant.
    static func named(_ name: String) -> ZooKey? {
        if let (_, key) = all.first(where: { $0.names.contains(name) }) { return key }
        return all.first { $0.names.contains { $0.hasSuffix(".") && name.hasPrefix($0) } }?.key
    }

    static var names: [String] { all.flatMap(\.names) }

    static let all = security + others

    /// Keys that are true or false. Java takes every other word for false, so that `yes` would switch a protection off.
    static let truthValues: Set<String> = [
        "admin.enableServer", "admin.snapshot.enabled", "admin.forceHttps", "admin.needClientAuth",
        "admin.portUnification",
        "allowSaslFailedClients",
        "audit.enable", "client.portUnification", "digest.enabled", "emulate353TTLNodes",
        "enforce.auth.enabled",
        "enforceQuota", "extendedTypesEnabled", "localSessionsEnabled", "localSessionsUpgradingEnabled",
        "multiAddress.enabled", "portUnification", "quorum.auth.enableSasl", "quorum.auth.learnerRequireSasl",
        "quorum.auth.serverRequireSasl", "quorumListenOnAllIPs", "readonlymode.enabled", "reconfigEnabled",
        "sessionRequireClientSASLAuth", "ssl.clientHostnameVerification", "ssl.crl",
        "ssl.hostnameVerification", "ssl.ocsp",
        "sslQuorum", "sslQuorumReloadCertFiles", "standaloneEnabled", "syncEnabled", "tcpKeepAlive",
    ]

    private static let others: [(names: [String], key: ZooKey)] = [
        (
            [
                "clientPort", "clientPortAddress", "dataDir", "dataLogDir", "tickTime", "initLimit",
                "syncLimit",
                "minSessionTimeout", "maxSessionTimeout", "maxClientCnxns", "snapCount", "jute.maxbuffer",
                "enforceQuota", "peerType", "standaloneEnabled", "readonlymode.enabled", "reconfigEnabled",
                "4lw.commands.whitelist", "DigestAuthenticationProvider.superDigest", "dynamicConfigFile",
                "server.",
                "skipACL", "quorumListenOnAllIPs", "admin.enableServer", "admin.serverAddress",
                "admin.snapshot.enabled",
                "admin.serverPort",
                "metricsProvider.className", "metricsProvider.httpHost", "metricsProvider.httpPort",
            ], .used
        ),
        (
            [
                "sslQuorum", "portUnification", "admin.forceHttps", "admin.needClientAuth",
                "admin.portUnification",
                "quorum.auth.enableSasl", "quorum.auth.kerberos.servicePrincipal",
                "quorum.auth.learner.saslLoginContext",
                "quorum.auth.server.saslLoginContext", "kerberos.removeHostFromPrincipal",
                "kerberos.removeRealmFromPrincipal",
                "security.auth_to_local", "sasl.serverconfig", "superUser.", "java.security.krb5.conf",
                "DigestAuthenticationProvider.digestAlg",
            ] + ZooConfiguration.quorumTLSKeys, .used
        ),
        // What would be less than it says.
        (
            ["group.", "weight.", "oraclePath"],
            .refused(
                unless: [],
                because: "only majority quorums are supported; remove the key")
        ),
        // What somebody may miss.
        (
            ["java.security.krb5.realm", "java.security.krb5.kdc"],
            .noted(unless: [""], because: "set it in krb5.conf")
        ),
        (
            ["quorum.auth.learner.loginContext", "quorum.auth.server.loginContext"],
            .noted(unless: ["QuorumLearner", "QuorumServer"], because: "the key ends in saslLoginContext")
        ),
        (
            ["kerberos.canonicalizeHostNames"],
            .noted(unless: ["false"], because: "use the principals' host names in the server.N lines")
        ),
        (["fips-mode"], .noted(unless: ["false"], because: "Synod has no FIPS mode")),
        (
            ["admin.restore.enabled"],
            .noted(unless: ["false"], because: "restore a snapshot with synod restore")
        ),
        (["audit.enable"], .noted(unless: ["false"], because: "use --audit-log=FILE or SYNOD_AUDIT_LOG")),
        (
            ["maxCnxns"],
            .noted(unless: ["0"], because: "use maxClientCnxns or --max-connections to limit connections")
        ),
        (
            ["admin.commandURL"],
            .noted(unless: ["/commands"], because: "the AdminServer always serves commands under /commands")
        ),
        // What is otherwise, or is not needed.
        (
            ["clientCnxnSocket", "client.secure", "sasl.client", "sasl.client.", "sasl.clientconfig"],
            .idle(because: "it configures clients")
        ),
        (
            [
                "autopurge.", "snapshot.", "preAllocSize", "snapSizeLimitInKb", "commitLogCount",
                "txnLogSizeLimitInKb",
            ],
            .idle(because: "the WAL is trimmed automatically")
        ),
        (
            [
                "forceSync", "flushDelay", "maxWriteQueuePollTime", "maxBatchSize",
                "fsync.warningthresholdms", "syncEnabled",
            ],
            .idle(because: "writes are batched and always fsynced before they are acknowledged")
        ),
        (
            [
                "connectToLearnerMasterLimit", "electionAlg", "electionPortBindRetry", "cnxTimeout",
                "leaderServes",
                "observerMasterPort", "multiAddress.", "quorum.", "digest.enabled",
                "learner.", "leader.", "tcpKeepAlive",
            ], .idle(because: "replication and leader election use Multi-Paxos, not Zab")
        ),
        (
            [
                "localSessionsEnabled", "localSessionsUpgradingEnabled", "extendedTypesEnabled",
                "emulate353TTLNodes",
                "znode.container.", "jaasLoginRenew", "client.certReload",
                "sslQuorumReloadCertFiles",
            ], .idle(because: "the feature is either always enabled or not supported")
        ),
        (
            [
                "clientPortListenBacklog", "globalOutstandingLimit", "maxResponseCacheSize",
                "maxGetChildrenResponseCacheSize", "largeRequestMaxBytes", "largeRequestThreshold",
                "requestThrottleLimit",
                "watchManagerName", "nio.", "netty.", "serverCnxnFactory", "warningthresholdms", "jvm.",
                "jmx.",
                "admin.", "metricsProvider.", "version",
            ], .idle(because: "it tunes the internals of Apache ZooKeeper")
        ),
    ]
}
