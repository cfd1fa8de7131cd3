import CommandSupport
import Coordination
import NIOCore
import Runtime
import ServerConfiguration
import TLS
import WriteAheadLog
import ZooKeeperDialect

/// ZooKeeper's clients, and their operators over HTTP.
struct ZooKeeperFrontend: Frontend {
    static var api: APIFlags? {
        APIFlags(
            name: "zookeeper",
            listenFlags: [
                "listen-zookeeper", "listen-zookeeper-secure", "zookeeper-admin-address",
                "zookeeper-metrics-address",
            ])
    }

    var addresses: [ServerURL] = []
    /// Where they are heard over TLS alone, and whether they may speak it at the others too.
    var secureAddresses: [ServerURL] = []
    var unifiesPorts = false
    /// With which certificates; there wherever one of the two is.
    var encryption: TLSSettings?
    /// Whether an address that is taken stops the start: the standard one does not.
    var needsAddresses = false
    /// Where operators are answered over HTTP, and where they have the metrics alone.
    var adminAddresses: [ServerURL] = []
    var metricsAddresses: [ServerURL] = []
    /// As `needsAddresses`, of `adminAddresses`.
    var needsAdminAddresses = true
    /// Nil if the AdminServer has no TLS.
    var adminEncryption: (settings: TLSSettings, isRequired: Bool)?
    var logins: LoginFile?
    /// Nil unless a zoo.cfg protects the connections between servers.
    var quorum: QuorumProtection?
    var server = ZooKeeperSettings()
    var installation = Installation()
    /// What the member begins with, where Apache's server was alone in its place.
    var inheritance: ApacheDirectories?
    /// Where ZooKeeper would keep its data; nil without a zoo.cfg.
    var apacheDirectories: ApacheDirectories?
    /// Rewritten when the members change.
    var dynamicFile: DynamicFile?
    private var info: @Sendable (String) -> Void = { _ in }

    var isWanted: Bool { needsAddresses && !addresses.isEmpty || !secureAddresses.isEmpty }

    init(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError) {
        needsAddresses = values.isGiven("listen-zookeeper")
        if needsAddresses || context.personality != .etcd {
            addresses = try values.socketAddresses("listen-zookeeper")
        }
        adminAddresses = try values.socketAddresses("zookeeper-admin-address")
        metricsAddresses = try values.socketAddresses("zookeeper-metrics-address")
        server.tickTime = try values.integer("zookeeper-tick-time", in: 1...1_000_000, unit: "milliseconds")
        try Self.takeSessionTimeouts(values, &server)
        server.maxClientConnections = values.integer("zookeeper-max-client-connections") ?? 0
        server.maxFrameBytes = try values.integer("zookeeper-max-request-bytes", in: 1_024...1 << 30)
        server.answeredWords = values.list("zookeeper-4lw-whitelist")
        // `zkServer.sh status` depends on this command.
        if !server.answeredWords.isEmpty, !server.answeredWords.contains(where: ["srvr", "*"].contains) {
            server.answeredWords.append("srvr")
        }
        server.enforcesQuotas = values.isTrue("zookeeper-enforce-quota")
        server.allowsReconfiguration = values.isTrue("zookeeper-reconfig")
        server.skipsACLs = values.isTrue("zookeeper-skip-acl")
        if server.skipsACLs {
            context.notices.append(
                "ZooKeeper ACLs are not checked (skipACL): every client can read and change every znode")
        }
        server.servesSnapshots = values.isTrue("zookeeper-admin-snapshot")
        server.servesReadsAlone = values.isTrue("zookeeper-read-only")
        // By this word clients look for a server that can write again.
        if server.servesReadsAlone { server.answeredWords.append("isro") }
        let answer: Int = values.integer("zookeeper-max-answer-bytes") ?? 0
        server.maxAnswerBytes = answer == 0 ? nil : answer
        let mirror = values["zookeeper-mirror"]
        if !mirror.isEmpty { server.mirror = mirror == "off" ? [] : Array(mirror.utf8) }
        installation.release = "synod-\(Versions.synod)"
        try takeSecurity(values, &context)
    }

    mutating func fit(_ options: inout ServerOptions) {
        if requiresCredentials {
            options.securedSpaces.append(.tree)
        } else if server.isSecured {
            options.partlySecuredSpaces.append(.tree)
        }
        server.peersUseTLS = options.advertisePeerURLs.contains { $0.hasPrefix("https://") }
        installation.dataDirectory = options.dataDirectory
        installation.logDirectory = options.logDirectory ?? "\(options.dataDirectory)/log"
        // What a command says of its client comes on top.
        options.limits.commandBytes = max(options.limits.commandBytes, 2 * server.maxFrameBytes)
    }

    mutating func logEvents(to info: @escaping @Sendable (String) -> Void) { self.info = info }

    func inherit(_ options: ServerOptions, notice: (String) -> Void) throws {
        try apacheDirectories?.refuseOutdatedData(options)
        guard let inheritance, !DataDirectory.isClaimed(options.dataDirectory) else { return }
        let taken = try inheritance.restore(options, notice: notice).contents
        info(
            "imported \(taken.entries) znodes up to zxid 0x\(String(taken.revision, radix: 16)) from the Apache "
                + "ZooKeeper data in \(inheritance.data); those files are unchanged and will not be imported again"
        )
    }

    func listen(
        on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws -> any FrontDoor {
        var settings = self
        settings.server.notice = notice
        return try await ZooKeeperListeners.listen(settings, on: loops, notice: notice)
    }

    private static func takeSessionTimeouts(
        _ values: FlagValues, _ settings: inout ZooKeeperSettings
    ) throws(UsageError) {
        func given(_ flag: String) throws(UsageError) -> Int64? {
            let time: Int = try values.number(flag, atMost: UInt32(Int32.max))
            return time == 0 ? nil : Int64(time)
        }
        settings.minSessionTimeout = try given("zookeeper-min-session-timeout")
        settings.maxSessionTimeout = try given("zookeeper-max-session-timeout")
        let (least, most) = (
            settings.minSessionTimeout ?? 2 * settings.tickTime,
            settings.maxSessionTimeout ?? 20 * settings.tickTime
        )
        guard least <= most else {
            throw UsageError(
                message: "--zookeeper-min-session-timeout (\(least)ms) must not be larger than "
                    + "--zookeeper-max-session-timeout (\(most)ms)")
        }
    }
}
