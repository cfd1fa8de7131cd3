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
        "admin.enableServer", "admin.forceHttps", "admin.needClientAuth", "admin.portUnification",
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
                "quorumListenOnAllIPs", "admin.enableServer", "admin.serverAddress", "admin.serverPort",
                "metricsProvider.className", "metricsProvider.httpHost", "metricsProvider.httpPort",
            ], .used
        ),
        // What would be less than it says.
        (
            ["sslQuorum", "admin.forceHttps", "admin.needClientAuth"],
            .refused(
                unless: ["false"], because: "\(noInnerTLS), and what was meant to be encrypted would not be")
        ),
        (
            ["quorum.auth.enableSasl"],
            .refused(
                unless: ["false"],
                because: "members do not authenticate each other yet: let a network do that")
        ),
        (
            ["DigestAuthenticationProvider.digestAlg"],
            .refused(
                unless: ["SHA1"], because: "digests are made with SHA-1, and none of another kind would fit")
        ),
        (
            ["group.", "weight.", "oraclePath"],
            .refused(
                unless: [],
                because: "a quorum is a majority of the members here, which is not what this asks for")
        ),
        // What somebody may miss.
        (["skipACL"], .noted(unless: ["no"], because: "access lists always count")),
        (["audit.enable"], .noted(unless: ["false"], because: "there is no log of who has done what")),
        (["maxCnxns"], .noted(unless: ["0"], because: "only connections of one address have a limit")),
        (["admin.commandURL"], .noted(unless: ["/commands"], because: "commands are under /commands")),
        // What is otherwise, or is not needed.
        (
            [
                "autopurge.", "snapshot.", "preAllocSize", "snapSizeLimitInKb", "commitLogCount",
                "txnLogSizeLimitInKb",
            ],
            .idle(because: "the log is trimmed by itself, and there are no files that pile up")
        ),
        (
            [
                "forceSync", "flushDelay", "maxWriteQueuePollTime", "maxBatchSize",
                "fsync.warningthresholdms", "syncEnabled",
            ],
            .idle(because: "what is acknowledged is always durable, and one sync is for all that waits")
        ),
        (
            [
                "connectToLearnerMasterLimit", "electionAlg", "electionPortBindRetry", "cnxTimeout",
                "leaderServes",
                "observerMasterPort", "multiAddress.", "quorum.", "digest.enabled",
                "learner.", "leader.", "tcpKeepAlive",
            ], .idle(because: "members agree and elect in another way")
        ),
        (
            [
                "localSessionsEnabled", "localSessionsUpgradingEnabled", "extendedTypesEnabled",
                "emulate353TTLNodes",
                "znode.container.", "kerberos.", "jaasLoginRenew", "portUnification",
                "sslQuorumReloadCertFiles",
            ], .idle(because: "it goes with something that is always there, or never")
        ),
        (
            [
                "clientPortListenBacklog", "globalOutstandingLimit", "maxResponseCacheSize",
                "maxGetChildrenResponseCacheSize", "largeRequestMaxBytes", "largeRequestThreshold",
                "requestThrottleLimit",
                "watchManagerName", "nio.", "netty.", "serverCnxnFactory", "warningthresholdms", "jvm.",
                "admin.", "metricsProvider.", "version",
            ], .idle(because: "it is about the inside of Apache's server")
        ),
    ]
}
