import Coordination

/// What the server says to a four-letter word, letter by letter as Apache's 3.8.0 does where it has the same to say.
struct WordAnswer {
    let report: ServerReport
    let settings: ZooKeeperSettings
    let desk: OperatorDesk
    /// Milliseconds since 1970.
    let wallTime: Int64

    static let notServing = "This ZooKeeper instance is not currently serving requests"

    static func refusal(of word: FourLetterWord) -> String {
        "\(word.rawValue) is not executed because it is not in the whitelist.\n"
    }

    static func scope(of word: FourLetterWord) -> ReportScope {
        switch word {
        case .srvr, .mntr: .tree
        case .stat: [.tree, .connections]
        case .cons: .connections
        case .dump: [.sessions, .connections]
        case .conf: [.directories, .configuration]
        case .dirs: .directories
        case .wchc, .wchp, .wchs: .watches
        case .crst, .envi, .gtmk, .hash, .isro, .ruok, .srst, .stmk: []
        }
    }

    func text(of word: FourLetterWord) -> String {
        switch word {
        case .ruok: return "imok"
        case .envi: return environment
        case .gtmk, .stmk: return "\(desk.traceMask)"
        case .isro: return !report.isServing ? "null" : report.refusesWrites ? "ro" : "rw"
        case .hash: return report.isServing ? "" : Self.notServing
        default: break
        }
        guard report.isServing else { return Self.notServing + "\n" }
        return switch word {
        case .srvr: summary(withClients: false)
        case .stat: summary(withClients: true)
        case .cons: lines(report.clients.connections.map(Self.longLine)) + "\n"
        case .conf: configuration
        case .dirs:
            "datadir_size: \(report.store.dataDirectoryBytes)\nlogdir_size: \(report.store.logDirectoryBytes)\n"
        case .dump: sessions
        case .wchs: WatchLists(report.clients.watches).summary
        case .wchc: WatchLists(report.clients.watches).bySession
        case .wchp: WatchLists(report.clients.watches).byPath
        case .mntr: lines(MonitorPage(report, desk).lines)
        case .srst: "Server stats reset.\n"
        case .crst: "Connection stats reset.\n"
        case .ruok, .envi, .gtmk, .stmk, .isro, .hash: ""
        }
    }

    private func lines(_ lines: [String]) -> String { lines.map { $0 + "\n" }.joined() }

    // MARK: srvr, stat, cons

    private func summary(withClients: Bool) -> String {
        let (clients, latency) = (report.clients, report.clients.traffic.latency)
        var text = "Zookeeper version: \(desk.version)\n"
        if withClients {
            text += "Clients:\n\(lines(clients.connections.map { " /" + Self.shortLine($0) }))\n"
        }
        text += """
            Latency min/avg/max: \(latency.least)/\(JavaForms.decimal(latency.average))/\(latency.most)
            Received: \(clients.traffic.received)
            Sent: \(clients.traffic.sent)
            Connections: \(clients.connectionCount)
            Outstanding: \(clients.outstanding)
            Zxid: \(JavaForms.hex(report.store.revision))
            Mode: \(report.role.rawValue)
            Node count: \(report.nodeCount)

            """
        // Proposals of all dialects go the same way, and their sizes are not kept apart.
        if report.role == .leader { text += "Proposal sizes last/min/max: -1/-1/-1\n" }
        return text
    }

    private static func counts(_ connection: ConnectionReport) -> String {
        let counters = connection.counters
        return "queued=\(connection.outstanding),recved=\(counters.received),sent=\(counters.sent)"
    }

    /// The number in brackets says whether the server waits for more of the client.
    private static func shortLine(_ connection: ConnectionReport) -> String {
        "\(connection.address)[\(connection.session == nil ? 0 : 1)](\(counts(connection)))"
    }

    private static func longLine(_ connection: ConnectionReport) -> String {
        guard let session = connection.session else { return " /" + shortLine(connection) }
        let counters = connection.counters
        let xid = counters.lastXid >= 0 ? ",lcxid=\(JavaForms.hex(Int64(counters.lastXid)))" : ""
        return " /\(connection.address)[1](\(counts(connection)),sid=\(JavaForms.hex(session)),"
            + "lop=\(connection.lastOperation),est=\(counters.established),to=\(connection.sessionTimeout)\(xid),"
            + "lzxid=\(JavaForms.hex(counters.lastRevision)),lresp=\(counters.lastAnswer),"
            + "llat=\(counters.lastLatency),minlat=\(counters.leastLatency),avglat=\(counters.averageLatency),"
            + "maxlat=\(counters.mostLatency))"
    }

    // MARK: conf, envi, dump

    private var configuration: String {
        let facts = ConfigurationFacts(report, settings, desk)
        var text = lines(facts.words.map { "\($0.name)=\($0.value)" })
        if report.role != .standalone {
            text +=
                "membership: \n"
                + String(
                    decoding: ClusterConfiguration(
                        report.status, report.store.configuration, file: settings.servers
                    ).text, as: UTF8.self)
        }
        return text
    }

    private var environment: String {
        "Environment:\nzookeeper.version=\(desk.version)\n"
            + lines(HostFacts.all.map { "\($0.name)=\($0.value)" })
    }

    private var sessions: String {
        var text = "SessionTracker dump:\n"
        if !report.countsSessions {
            text += "Global Sessions(\(report.store.sessions.count)):\n"
            text += lines(report.store.sessions.map { "\(JavaForms.hex($0.id))\t\($0.milliseconds)ms" })
        } else {
            text += expiry("Session", report.sessionExpiry(tickTime: settings.tickTime)) { JavaForms.hex($0) }
        }
        let owners = report.store.sessions.filter { !$0.ephemerals.isEmpty }
        text += "ephemeral nodes dump:\nSessions with Ephemerals (\(owners.count)):\n"
        for owner in owners {
            text += JavaForms.hex(owner.id) + ":\n"
            text += lines(owner.ephemerals.map { "\t" + String(decoding: $0, as: UTF8.self) })
        }
        text += "Connections dump:\n"
        return text
            + expiry("Connections", report.connectionExpiry(tickTime: settings.tickTime)) {
                "ip: /\($0.address) sessionId: \(JavaForms.hex($0.session?.rawValue ?? 0))"
            }
    }

    private func expiry<Element>(
        _ title: String, _ expiry: ExpiryTicks<Element>, _ line: (Element) -> String
    ) -> String {
        var text = "\(title) Sets (\(expiry.ticks.count))/(\(expiry.count)):\n"
        for tick in expiry.ticks {
            let date = JavaForms.date(wallTime + tick.time - report.now)
            text +=
                "\(tick.elements.count) expire at \(date):\n" + lines(tick.elements.map { "\t" + line($0) })
        }
        return text
    }
}

extension ConnectionReport {
    var lastOperation: String {
        switch counters.lastOpcode {
        case nil: "NA"
        case ConnectionCounters.sessionOpening: "SESS"
        case let opcode?: Opcode(rawValue: opcode)?.shortName ?? "NA"
        }
    }
}
