import Coordination
import TextForms

/// The admin server's answers, with the keys that those of Apache's 3.8.0 have.
struct AdminAnswer {
    let report: ServerReport
    let settings: ZooKeeperSettings
    let desk: OperatorDesk

    typealias Fields = [(name: String, value: JSONValue)]

    static func unknown(_ name: String) -> JSONValue {
        failure(of: name, "Unknown command: \(name)")
    }

    static func failure(of command: String, _ reason: String) -> JSONValue {
        .object([("command", .text(command)), ("error", .text(reason))])
    }

    /// `argument` looks up what stands behind the question mark.
    func value(of command: AdminCommand, argument: (String) -> String?) -> JSONValue {
        let name = JSONValue.text(command.rawValue)
        if command.needsService, !report.isServing {
            return .object([("command", name), ("error", .text(WordAnswer.notServing))])
        }
        if let complaint = complaint(about: command, argument) {
            return .object([("error", .text(complaint)), ("command", name)])
        }
        return .object(fields(of: command) + [("command", name), ("error", .null)])
    }

    /// Says what is missing; carries out what sets something.
    private func complaint(about command: AdminCommand, _ argument: (String) -> String?) -> String? {
        switch command {
        case .leader where report.role == .standalone: return "server is not initialized"
        case .setTraceMask:
            let sentence = "setTraceMask requires long traceMask argument"
            guard let text = argument("traceMask") else { return sentence }
            guard let mask = Int64(text) else { return "\(sentence), got \(text)" }
            desk.traceMask = mask
            return nil
        default: return nil
        }
    }

    private func fields(of command: AdminCommand) -> Fields {
        switch command {
        case .configuration: ConfigurationFacts(report, settings, desk).fields
        case .connections: connections(atLength: true)
        case .dirs: directories("datadir_size", "logdir_size")
        case .dump: sessions
        case .environment: environment
        case .systemProperties:
            [("file.separator", .text("/")), ("line.separator", .text("\n")), ("path.separator", .text(":"))]
                + HostFacts.all.filter { $0.name != "host.name" }.map { ($0.name, .text($0.value)) }
        case .getTraceMask, .setTraceMask: [("tracemask", .number(desk.traceMask))]
        // Members compare their stores in another way.
        case .hash: [("digests", .list([]))]
        case .initialConfiguration: [("initial_configuration", .text(desk.installation.initialConfiguration))]
        case .isReadOnly: [("read_only", .flag(report.refusesWrites))]
        // Apache's answer where there is none: what is applied is in a store, not in snapshots.
        case .lastSnapshot: [("zxid", .text("ffffffffffffffff")), ("timestamp", .number(-1))]
        case .monitor: MonitorPage(report, desk).fields
        case .serverStats: statistics
        case .stats:
            statistics + connections(atLength: false)
        case .watches:
            [
                (
                    "session_id_to_watched_paths",
                    .object(report.clients.watches.map { ("\($0.session.rawValue)", Self.paths($0.paths)) })
                )
            ]
        case .watchesByPath:
            [
                (
                    "path_to_session_ids",
                    .object(
                        WatchLists(report.clients.watches).paths.map { path, sessions in
                            (
                                String(decoding: path, as: UTF8.self),
                                .list(sessions.map { .number($0.rawValue) })
                            )
                        })
                )
            ]
        case .watchSummary:
            [
                ("num_connections", .number(Int64(report.clients.watches.count))),
                ("num_paths", .number(Int64(WatchLists(report.clients.watches).pathCount))),
                ("num_total_watches", .number(Int64(WatchLists(report.clients.watches).total))),
            ]
        case .leader, .observers, .votingView, .zabState:
            QuorumView(report, settings, desk).fields(of: command)
        case .connectionStatReset, .statReset, .observerConnectionStatReset, .ruok: []
        }
    }

    private static func paths(_ paths: [[UInt8]]) -> JSONValue {
        .list(paths.map { .text(String(decoding: $0, as: UTF8.self)) })
    }

    private var environment: Fields {
        [("zookeeper.version", .text(desk.version))] + HostFacts.all.map { ($0.name, .text($0.value)) }
    }

    private func directories(_ data: String, _ log: String) -> Fields {
        [(data, .number(report.store.dataDirectoryBytes)), (log, .number(report.store.logDirectoryBytes))]
    }

    private var sessions: Fields {
        // Only who counts the time of sessions says when they end.
        let ends =
            report.countsSessions ? report.sessionExpiry(tickTime: settings.tickTime).ticks : []
        let owners = report.store.sessions.filter { !$0.ephemerals.isEmpty }
        return [
            (
                "expiry_time_to_session_ids",
                .object(ends.map { ("\($0.time)", .list($0.elements.map { .number($0.rawValue) })) })
            ),
            (
                "session_id_to_ephemeral_paths",
                .object(owners.map { ("\($0.id.rawValue)", Self.paths($0.ephemerals)) })
            ),
        ]
    }

    // MARK: Statistics

    private func connections(atLength: Bool) -> Fields {
        [
            ("connections", connections(atLength: atLength, areEncrypted: false)),
            ("secure_connections", connections(atLength: atLength, areEncrypted: true)),
        ]
    }

    private func connections(atLength: Bool, areEncrypted: Bool) -> JSONValue {
        .list(
            report.clients.connections.filter { $0.isEncrypted == areEncrypted }.map { connection in
                let counters = connection.counters
                var fields: Fields = [
                    ("remote_socket_address", .text(connection.address)),
                    ("interest_ops", .number(connection.session == nil ? 0 : 1)),
                    ("outstanding_requests", .number(Int64(connection.outstanding))),
                    ("packets_received", .number(counters.received)),
                    ("packets_sent", .number(counters.sent)),
                ]
                guard atLength, let session = connection.session else { return .object(fields) }
                fields += [
                    ("session_id", .number(session.rawValue)),
                    ("last_operation", .text(connection.lastOperation)),
                    ("established", .number(counters.established)),
                    ("session_timeout", .number(connection.sessionTimeout)),
                    ("last_cxid", .number(Int64(counters.lastXid))),
                    ("last_zxid", .number(counters.lastRevision)),
                    ("last_response_time", .number(counters.lastAnswer)),
                    ("last_latency", .number(counters.lastLatency)),
                    ("min_latency", .number(counters.leastLatency)),
                    ("avg_latency", .number(counters.averageLatency)),
                    ("max_latency", .number(counters.mostLatency)),
                ]
                return .object(fields)
            })
    }

    private var statistics: Fields {
        let (traffic, latency) = (report.clients.traffic, report.clients.traffic.latency)
        func sizes(_ last: Int, _ least: Int, _ most: Int) -> JSONValue {
            .object([
                ("last_buffer_size", .number(Int64(last))), ("min_buffer_size", .number(Int64(least))),
                ("max_buffer_size", .number(Int64(most))),
            ])
        }
        let answers = sizes(traffic.lastAnswerBytes, traffic.leastAnswerBytes, traffic.mostAnswerBytes)
        let server: Fields =
            [
                ("packets_sent", .number(traffic.sent)), ("packets_received", .number(traffic.received)),
                ("fsync_threshold_exceed_count", .number(0)), ("client_response_stats", answers),
                ("provider_null", .flag(false)), ("server_state", .text(report.role.rawValue)),
                ("outstanding_requests", .number(Int64(report.clients.outstanding))),
                ("min_latency", .number(latency.least)), ("avg_latency", .decimal(latency.average)),
                ("max_latency", .number(latency.most)),
            ] + directories("data_dir_size", "log_dir_size") + [
                ("last_processed_zxid", .number(report.store.revision)),
                ("num_alive_client_connections", .number(Int64(report.clients.connectionCount))),
                ("uptime", .number(report.now - desk.started)),
                ("auth_failed_count", .number(traffic.failedAuthentications)),
                ("non_mtlsremote_conn_count", .number(0)), ("non_mtlslocal_conn_count", .number(0)),
            ]
        return [
            ("version", .text(desk.version)), ("read_only", .flag(report.isReadOnly)),
            ("server_stats", .object(server)),
            ("client_response", answers),
            // Proposals of all dialects go the same way, and their sizes are not kept apart.
        ] + (report.role == .leader ? [("proposal_stats", sizes(-1, -1, -1))] : []) + [
            ("node_count", .number(report.nodeCount))
        ]
    }
}
