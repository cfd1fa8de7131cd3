import Coordination
import TextForms

/// With what the server runs, as operators know it from the file that Apache's servers are started with.
struct ConfigurationFacts {
    /// By the names of that file, in the order in which `conf` has them.
    let words: [(name: String, value: String)]
    /// The same in part, for the admin server.
    let fields: [(name: String, value: JSONValue)]

    init(_ report: ServerReport, _ settings: ZooKeeperSettings, _ desk: OperatorDesk) {
        let (installation, store) = (desk.installation, report.store)
        let (least, most) = (settings.sessionTimeout(wanted: 0), settings.sessionTimeout(wanted: .max))
        let number =
            report.role == .standalone ? 0 : MemberNumbers(report.status.members)[report.status.memberID] ?? 0
        let backlog = 1024
        func port(_ number: Int) -> String { number == 0 ? "-1" : "\(number)" }
        var words = [
            ("clientPort", port(installation.clientPort)),
            ("secureClientPort", port(installation.secureClientPort)),
            ("dataDir", installation.dataDirectory), ("dataDirSize", "\(store.dataDirectoryBytes)"),
            ("dataLogDir", installation.logDirectory), ("dataLogSize", "\(store.logDirectoryBytes)"),
            ("tickTime", "\(settings.tickTime)"), ("maxClientCnxns", "\(settings.maxClientConnections)"),
            ("minSessionTimeout", "\(least)"), ("maxSessionTimeout", "\(most)"),
            ("clientPortListenBacklog", "\(backlog)"), ("serverId", "\(number)"),
        ]
        if report.role != .standalone {
            let servers = ClusterConfiguration(report.status, store.configuration, file: settings.servers)
                .servers
            let address = servers.first { $0.number == Int64(number) }?.addresses.first
            words += [
                ("initLimit", "\(installation.initLimit)"), ("syncLimit", "\(installation.syncLimit)"),
                ("electionAlg", "3"), ("electionPort", "\(address?.electionPort ?? 0)"),
                ("quorumPort", "\(address?.port ?? 0)"),
                ("peerType", report.role == .observer ? "1" : "0"),
            ]
        }
        self.words = words.map { (name: $0.0, value: $0.1) }
        fields = [
            ("client_port", .number(Int64(installation.clientPort))),
            ("data_dir", .text(installation.dataDirectory)),
            ("data_log_dir", .text(installation.logDirectory)), ("tick_time", .number(settings.tickTime)),
            ("max_client_cnxns", .number(Int64(settings.maxClientConnections))),
            ("min_session_timeout", .number(least)), ("max_session_timeout", .number(most)),
            ("server_id", .number(Int64(number))), ("client_port_listen_backlog", .number(Int64(backlog))),
        ]
    }
}
