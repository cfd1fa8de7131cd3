import Automata
import CommandSupport
import ConsulAgent
import Coordination
import Endpoints
import Listening
import Runtime
import ScheduledBackups
import ServerConfiguration
import TLS
import TextForms

/// The settings of one server, checked to fit together. The rules and most of the sentences are etcd's.
struct ServeSettings: Sendable {
    var server: ServerOptions
    /// One for each family of clients.
    private(set) var frontends: [any Frontend] = []
    /// Of connections between members: those that others make, and those that this one makes.
    var peerEncryption: (listening: TLSSettings, dialling: TLSSettings)?
    /// Whether `peerEncryption` comes from `--peer-secret-file`.
    var hasPeerSecret: Bool = false
    /// Whether a new member first asks if the others have a cluster already, and joins that.
    var joinsWhatRuns = false
    /// Asked when the member has been removed: whether the process starts over and waits to be added again.
    var rejoinsAfterRemoval: (@Sendable () -> Bool)?
    /// Of a server that runs from Consul's configuration. A new one joins a running cluster without being added first.
    var membership: ServerMembership?
    /// Sentences for the log.
    var notices: [String]
    var logOutputs: [String]
    var logForm: LogForm
    var resourceLimits: ResourceLimits.Settings = ResourceLimits.Settings()
    var admin: AdminSettings = AdminSettings()
    var console: ConsoleSettings = ConsoleSettings()
    var backups: BackupSchedule?
    var history: HistorySettings = HistorySettings()
    var rateLimits: [RateLimit] = []

    /// - Parameters:
    ///   - personality: decides what is used when no data directory and no form of log is named.
    ///   - hasData: whether a data directory belongs to a member already. What describes a first start need not
    ///     fit together then, since it is passed over.
    ///   - read: reads a file, or throws a sentence that says why it cannot.
    ///   - records: who is asked for the first members where a domain lists them.
    ///   - families: the families of clients, whose flags `values` has.
    init(
        _ values: FlagValues, personality: Personality = .synod, hasData: (String) -> Bool = { _ in false },
        read: @escaping (String) throws(UsageError) -> String = ProcessInput.contents,
        records: ServiceRecords = .init(), families: [any Frontend.Type] = allFrontends
    ) throws(UsageError) {
        var values = values
        let chosen = try values.selectAPIs(among: families.compactMap { $0.api })
        var context = FrontendContext(personality: personality, read: read, notices: values.notices)
        var heard: [any Frontend] = []
        for family in families { heard.append(try family.init(values, &context)) }
        notices = context.notices
        let name = values["name"]
        var directory = values["data-dir"]
        if !values.isGiven("data-dir") || directory.isEmpty {
            directory = "\(name).\(personality.directorySuffix)"
        }
        server = ServerOptions(dataDirectory: directory)
        server.name = name
        server.logDirectory = values.nonemptyText("wal-dir")
        server.clusterState = values["initial-cluster-state"] == "new" ? .new : .existing
        server.clusterToken = values["initial-cluster-token"]
        server.synchronises = !values.isTrue("unsafe-no-fsync")
        server.walSegmentBytes = try values.integer("unsafe-wal-segment-bytes", in: 8192...64 << 20)
        logOutputs = values.list("log-outputs")
        if logOutputs.isEmpty { logOutputs = ["default"] }
        if logOutputs.count > 1, logOutputs.contains("default") {
            throw UsageError(message: "--log-outputs: multiple outputs with \"default\" are not supported")
        }
        logForm =
            values.isGiven("log-format")
            ? LogForm(rawValue: values["log-format"]) ?? .json : personality.logForm
        let isDebugged = values.isTrue("debug")
        server.logThreshold = LogThreshold(
            isDebugged ? .debug : ServerOptions.LogLevel(flag: values["log-level"]) ?? .fatal)

        for frontend in heard where !frontend.isWanted {
            guard let api = type(of: frontend).api, chosen.contains(api.name) else { continue }
            throw UsageError(message: "--apis includes \(api.name), but --\(api.listenFlags[0]) is empty")
        }
        guard heard.contains(where: \.isWanted) else {
            throw UsageError(message: "--listen-client-urls must name at least one URL")
        }
        try takeMembership(values, isRestart: hasData(directory), records)
        try takeJoin(values)
        try takeTimes(values)
        try takeLimits(values)
        let keepsRevisions: Bool? = values.givenBool("keep-revisions")
        if server.forcesNewCluster, keepsRevisions != true {
            server.revisionJump = RevisionJump(toClockAt: 0)
        } else if !server.forcesNewCluster, keepsRevisions == true {
            notices.append("--keep-revisions has no effect without --force-new-cluster")
        }
        resourceLimits = try ResourceLimits.Settings(flags: { values[$0] })
        admin = try AdminSettings(values)
        let changeable = try ChangeableSettings(values, server: server)
        (admin.changeable, server.control.autopilot) = (changeable, changeable.autopilot)
        console = try ConsoleSettings(values, personality: personality)
        if console.addresses.isEmpty, !values.isTrue("consul-ui") {
            notices += ["console-read-only", "console-hosts"].filter(values.isGiven).map {
                "--\($0) has no effect without --listen-console or --consul-ui"
            }
        }
        backups = try BackupSchedule(values)
        history = try HistorySettings(values, quotaBytes: server.limits.quotaBytes)
        server.historyRetention = history.retention
        server.prefixQuotas = try TenantLimits.prefixQuotas(values)
        rateLimits = try TenantLimits.rateLimits(values, notices: &notices)
        // Only etcd's operators know the alarm, and expect to disarm it themselves.
        if !values.isGiven("auto-disarm-nospace") {
            server.disarmsNoSpace = !heard.contains { $0 is EtcdFrontend && $0.isWanted }
        }
        server.autoCompaction = try Self.compaction(
            mode: values["auto-compaction-mode"], retention: values["auto-compaction-retention"])
        for index in heard.indices { heard[index].fit(&server) }
        frontends = heard
    }

    /// Changes the settings of one family of clients.
    mutating func adjust<F: Frontend>(_ family: F.Type, _ change: (inout F) -> Void) {
        for index in frontends.indices {
            guard var frontend = frontends[index] as? F else { continue }
            change(&frontend)
            frontends[index] = frontend
        }
    }

    private mutating func takeMembership(
        _ values: FlagValues, isRestart: Bool, _ records: ServiceRecords
    ) throws(UsageError) {
        let listening = try values.addresses("listen-peer-urls")
        try takePeerSecurity(values, listening)
        if let url = listening.first(where: { $0.socketPath != nil }) {
            throw UsageError(
                message: "--listen-peer-urls: expected an http:// or https:// URL, found \(url.text)"
            )
        }
        if listening.isEmpty { throw UsageError(message: "--listen-peer-urls must name at least one URL") }
        server.listenPeerURLs = listening.map(\.text)

        var initialCluster = values.isGiven("initial-cluster") ? values["initial-cluster"] : ""
        server.discoversMembers = !values["discovery-srv"].isEmpty
        let isDiscovered = server.discoversMembers && !isRestart
        if isDiscovered {
            guard initialCluster.isEmpty else {
                throw UsageError(
                    message:
                        "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\" and "
                        + "\"discovery-srv\"")
            }
            initialCluster = try DiscoveredMembers(
                domain: values["discovery-srv"], suffix: values["discovery-srv-name"]
            ).initialCluster(
                own: server.name, at: try values.advertised("initial-advertise-peer-urls"), records)
        }
        // `etcdctl member add` prints those without a name that were added and have not started.
        var members = try Self.members(
            initialCluster, mayBeNameless: server.clusterState == .existing || isRestart)
        for name in values.list("initial-cluster-learners") {
            guard let index = members.firstIndex(where: { $0.name == name }) else {
                throw UsageError(
                    message: "--initial-cluster-learners: --initial-cluster has no member named \"\(name)\"")
            }
            members[index].isLearner = true
        }
        let own = members.first { $0.name == server.name }
        if !members.isEmpty, own == nil, !isRestart {
            throw UsageError(
                message: "couldn't find local name \"\(server.name)\" in the initial cluster configuration")
        }
        // Without a word about it, peers are told what the others were told about this member, or what it
        // listens on unless that is every address.
        if isDiscovered, let own {
            // The others know it by the text that the domain has.
            server.advertisePeerURLs = own.peerURLs
        } else if values.isGiven("initial-advertise-peer-urls") {
            server.advertisePeerURLs = try values.advertised("initial-advertise-peer-urls").map(
                \.text)
        } else if let own {
            server.advertisePeerURLs = own.peerURLs
        } else if listening.allSatisfy({ $0.host != "0.0.0.0" && $0.host != "::" }) {
            server.advertisePeerURLs = server.listenPeerURLs
        }
        if let own, own.peerURLs != server.advertisePeerURLs.sorted(), !isRestart {
            throw UsageError(
                message:
                    "--initial-cluster has \(own.name)=\(own.peerURLs.joined(separator: ",")) but missing from "
                    + "--initial-advertise-peer-urls=\(server.advertisePeerURLs.joined(separator: ","))")
        }
        server.initialCluster =
            members.isEmpty
            ? [.init(name: server.name, peerURLs: server.advertisePeerURLs.sorted())] : members
    }

    /// `a=url,b=url,a=url` in the order of the names, the URLs of each in the order of their text. Each URL without a name is
    /// that of another member.
    private static func members(
        _ text: String, mayBeNameless: Bool
    ) throws(UsageError) -> [ServerOptions.InitialMember] {
        var members: [ServerOptions.InitialMember] = []
        for pair in SettingList.items(text) {
            guard let equals = pair.firstIndex(of: "="), equals != pair.startIndex || mayBeNameless else {
                throw UsageError(message: "--initial-cluster: empty name in \"\(pair)\" (expected name=url)")
            }
            let member = String(pair[..<equals])
            let url = try ServerURL(String(pair[pair.index(after: equals)...])).text
            if members.contains(where: { $0.peerURLs.contains(url) }) {
                throw UsageError(message: "--initial-cluster has the URL \(url) twice")
            }
            if !member.isEmpty, let index = members.firstIndex(where: { $0.name == member }) {
                members[index].peerURLs.append(url)
            } else {
                members.append(.init(name: member, peerURLs: [url]))
            }
        }
        for index in members.indices { members[index].peerURLs.sort() }
        return members.sorted { $0.name < $1.name }
    }

    private mutating func takeTimes(_ values: FlagValues) throws(UsageError) {
        let heartbeat = try values.number("heartbeat-interval")
        let election = try values.number("election-timeout")
        if heartbeat == 0 { throw UsageError(message: "--heartbeat-interval must be >0 (set to 0ms)") }
        if election == 0 { throw UsageError(message: "--election-timeout must be >0 (set to 0ms)") }
        if heartbeat * 5 > election {
            throw UsageError(
                message: "--election-timeout[\(election)ms] should be at least as 5 times as "
                    + "--heartbeat-interval[\(heartbeat)ms]")
        }
        if election > 50_000 {
            throw UsageError(
                message: "--election-timeout[\(election)ms] is too long, and should be set less than 50000ms")
        }
        server.heartbeatInterval = .milliseconds(.init(heartbeat))
        server.electionTimeout = .milliseconds(.init(election))
        server.limits.electionTimeout = server.electionTimeout
        // etcd's rules: a request may take five seconds and two elections; a lease at least one and a half
        // elections, in whole seconds.
        server.limits.requestTimeout = .milliseconds(.init(5_000 + 2 * election))
        server.limits.minimumLeaseSeconds = Int64((3 * election + 1_999) / 2_000)
        let drift = try values.number("lease-reads-clock-drift")
        guard drift < 1_000_000 else {
            throw UsageError(message: "--lease-reads-clock-drift must be below 1000000 parts per million")
        }
        server.leaseReadsClockDriftPPM = drift == 0 ? nil : UInt64(drift)
    }

    private mutating func takeLimits(_ values: FlagValues) throws(UsageError) {
        server.checkpointEntries = try values.number("snapshot-count")
        server.forcesNewCluster = values.isTrue("force-new-cluster")
        server.comparesAtStart = values.isTrue("initial-corrupt-check")
        let comparisons =
            ["corrupt-check-time"]
            + (values.isTrue("compact-hash-check-enabled") ? ["compact-hash-check-time"] : [])
        server.comparisonInterval = comparisons.compactMap(values.positiveTimeSpan).min()
        let scrub: TimeSpan = try values.timeSpan("scrub-interval")
        server.scrubInterval = scrub.nanoseconds == 0 ? nil : scrub
        if server.checkpointEntries == 0 {
            throw UsageError(message: "--snapshot-count must be >0 (set to 0)")
        }
        server.catchUpEntries = try values.number("snapshot-catchup-entries")
        server.memoryBytes = ProcessResources.memoryBytes
        let followerLog: Int = values.integer("max-follower-log-bytes") ?? .max
        server.followerLogBytes =
            followerLog > 0 ? followerLog : min(server.memoryBytes / 8, 4 << 30)
        let quota: Int = values.integer("quota-backend-bytes") ?? 0
        server.limits.quotaBytes = quota == 0 ? 2 << 30 : max(quota, 0)
        server.restoresVotes = values.bool("auto-restore-votes") != false
        server.disarmsNoSpace = values.isTrue("auto-disarm-nospace")
        server.apiQuotaBytes = try TenantLimits.apiQuotas(values)
    }

    private static func compaction(
        mode: String, retention: String
    ) throws(UsageError) -> ServerOptions.AutoCompaction {
        if mode == "revision" {
            guard let revisions = Int64(retention), revisions >= 0 else {
                throw UsageError(
                    message: "--auto-compaction-retention=\(retention): expected a number of revisions")
            }
            return revisions == 0 ? .off : .revision(revisions)
        }
        let nanoseconds =
            if let hours = Int64(retention) {
                (0...100_000).contains(hours) ? hours * 3_600_000_000_000 : nil
            } else {
                SettingDuration.nanoseconds(retention)
            }
        guard let nanoseconds, nanoseconds >= 0 else {
            throw UsageError(
                message: "--auto-compaction-retention=\(retention): expected hours or a duration")
        }
        return nanoseconds == 0 ? .off : .periodic(.milliseconds(.init(max(1, nanoseconds / 1_000_000))))
    }
}
