/// What the admin server can be asked under `/commands/`, by Apache's names.
enum AdminCommand: String, CaseIterable {
    case configuration
    case connectionStatReset = "connection_stat_reset"
    case connections
    case dirs
    case dump
    case environment
    case getTraceMask = "get_trace_mask"
    case hash
    case initialConfiguration = "initial_configuration"
    case isReadOnly = "is_read_only"
    case lastSnapshot = "last_snapshot"
    case leader
    case monitor
    case observerConnectionStatReset = "observer_connection_stat_reset"
    case observers
    case ruok
    case serverStats = "server_stats"
    case setTraceMask = "set_trace_mask"
    case statReset = "stat_reset"
    case stats
    case systemProperties = "system_properties"
    case votingView = "voting_view"
    case watchSummary = "watch_summary"
    case watches
    case watchesByPath = "watches_by_path"
    case zabState = "zabstate"

    /// Shorter names, most of them four letters.
    private static let others: [String: AdminCommand] = [
        "conf": .configuration, "config": .configuration, "cons": .connections, "crst": .connectionStatReset,
        "env": .environment, "envi": .environment, "gtmk": .getTraceMask, "icfg": .initialConfiguration,
        "isro": .isReadOnly, "lsnp": .lastSnapshot, "lead": .leader, "mntr": .monitor,
        "orst": .observerConnectionStatReset, "obsr": .observers, "srvr": .serverStats, "stmk": .setTraceMask,
        "srst": .statReset, "stat": .stats, "sysp": .systemProperties, "wchs": .watchSummary,
        "wchc": .watches,
        "wchp": .watchesByPath,
    ]

    init?(name: String) {
        guard let command = AdminCommand(rawValue: name) ?? Self.others[name] else { return nil }
        self = command
    }

    /// Whether there is nothing to say while no leader is known.
    var needsService: Bool {
        switch self {
        case .environment, .getTraceMask, .setTraceMask, .systemProperties, .zabState: false
        default: true
        }
    }

    var scope: ReportScope {
        switch self {
        case .configuration, .dirs: .directories
        case .connections: .connections
        case .dump: .sessions
        case .monitor, .zabState: .tree
        case .serverStats: [.tree, .directories]
        case .stats: [.tree, .directories, .connections]
        case .watches, .watchesByPath, .watchSummary: .watches
        default: []
        }
    }
}
