import Coordination
import Listening
import TextForms

/// All readings of a server, in the order of `mntr`. What Apache's server counts of its own inside is left out.
struct MonitorPage {
    let readings: [MonitorReading]

    init(_ report: ServerReport, _ desk: OperatorDesk) {
        readings =
            Self.state(report, desk) + Self.quorum(report) + Self.clients(report.clients)
            + [MonitorReading("connection_rejected", .counter(report.refusedConnections))]
            + report.metrics.compactMap(Self.reading)
    }

    var fields: [(name: String, value: JSONValue)] { readings.flatMap(\.fields) }

    /// Of `mntr`.
    var lines: [String] {
        fields.map { field in
            let value = if case .text(let text) = field.value { text } else { field.value.apacheEncoded() }
            return "zk_\(field.name)\t\(value)"
        }
    }

    private static func state(_ report: ServerReport, _ desk: OperatorDesk) -> [MonitorReading] {
        let process = ProcessSample.current
        func sample(_ name: String) -> MonitorReading.Value {
            .gauge(Int64(process.first { $0.name == name }?.value ?? 0))
        }
        return [
            MonitorReading("version", .text(desk.version)),
            MonitorReading("server_state", .text(report.role.rawValue)),
            MonitorReading("ephemerals_count", .gauge(report.store.ephemeralCount)),
            MonitorReading("znode_count", .gauge(report.nodeCount)),
            MonitorReading("approximate_data_size", .gauge(report.store.dataBytes)),
            MonitorReading("global_sessions", .gauge(Int64(report.store.sessionCount))),
            MonitorReading("local_sessions", .gauge(0)),
            MonitorReading("uptime", .gauge(report.now - desk.started)),
            MonitorReading("open_file_descriptor_count", sample("process_open_fds")),
            MonitorReading("max_file_descriptor_count", sample("process_max_fds")),
        ]
    }

    private static func quorum(_ report: ServerReport) -> [MonitorReading] {
        guard report.role != .standalone else { return [] }
        let doing = [ServerReport.Role.leader: "leading", .follower: "following", .observer: "observing"]
        let health: QuorumHealth = QuorumHealth(report.status)
        var readings = [
            MonitorReading("peer_state", .text("\(doing[report.role] ?? "looking") - broadcast")),
            MonitorReading("quorum_size", .gauge(Int64(health.voters))),
            MonitorReading("healthy_voters", .gauge(Int64(health.healthyVoters))),
            MonitorReading("members_without_vote", .gauge(Int64(health.membersWithoutVote))),
            MonitorReading("failure_tolerance", .gauge(Int64(health.failureTolerance))),
        ]
        if report.role == .leader {
            // Who is connected is sent everything that is chosen.
            let connected = report.connectedMembers
            let observers = connected.filter(\.isLearner).count
            readings += [
                MonitorReading("learners", .gauge(Int64(connected.count))),
                MonitorReading(
                    "synced_followers", .gauge(Int64(connected.count(where: report.status.hasVote)))),
                MonitorReading("synced_observers", .gauge(Int64(observers))),
            ]
        }
        return readings
    }

    private static func clients(_ clients: EndpointReport) -> [MonitorReading] {
        let (traffic, latency) = (clients.traffic, clients.traffic.latency)
        return [
            MonitorReading("num_alive_connections", .gauge(Int64(clients.connectionCount))),
            MonitorReading("secure_connections", .gauge(Int64(clients.encryptedCount))),
            MonitorReading("outstanding_tls_handshake", .gauge(Int64(clients.handshakeCount))),
            MonitorReading("unsuccessful_handshake", .counter(traffic.failedHandshakes)),
            MonitorReading("connection_drop_count", .counter(traffic.lostConnections)),
            MonitorReading("sessionless_connections_expired", .counter(traffic.silentStrangers)),
            MonitorReading("large_requests_rejected", .counter(traffic.largeRequests)),
            MonitorReading("outstanding_requests", .gauge(Int64(clients.outstanding))),
            MonitorReading("watch_count", .gauge(Int64(clients.watchCount))),
            MonitorReading("min_latency", .gauge(latency.least)),
            MonitorReading("avg_latency", .ratio(latency.average)),
            MonitorReading("max_latency", .gauge(latency.most)),
            MonitorReading("packets_received", .gauge(traffic.received)),
            MonitorReading("packets_sent", .gauge(traffic.sent)),
            MonitorReading("auth_failed_count", .gauge(traffic.failedAuthentications)),
            MonitorReading("last_client_response_size", .gauge(Int64(traffic.lastAnswerBytes))),
            MonitorReading("min_client_response_size", .gauge(Int64(traffic.leastAnswerBytes))),
            MonitorReading("max_client_response_size", .gauge(Int64(traffic.mostAnswerBytes))),
            MonitorReading("bytes_received_count", .counter(traffic.receivedBytes)),
            MonitorReading("response_bytes", .counter(traffic.sentBytes)),
            MonitorReading("readlatency", .summary(.init(traffic.reads))),
            MonitorReading("updatelatency", .summary(.init(traffic.changes))),
        ]
    }

    /// ZooKeeper's names for what the service measures itself.
    private static let names = [
        "wal_sync_seconds": "fsynctime", "store_sync_seconds": "snapshottime",
        "leader_changes_total": "election_time",
        "checkpoints_sent_total": "snap_count", TreeSpace.expiries: "stale_sessions_expired",
    ]

    static func hasName(_ metric: ServiceMetric) -> Bool { names[metric.name] != nil }

    private static func reading(_ metric: ServiceMetric) -> MonitorReading? {
        guard let name = names[metric.name] else { return nil }
        switch metric.value {
        case .histogram(let bounds, let counts, let count, let sum):
            return MonitorReading(
                name, .summary(.init(bounds: bounds, counts: counts, count: count, sum: sum)))
        // Alerts ask how many elections there were; how long one took nobody has measured.
        case .counter(let count) where name == "election_time":
            return MonitorReading(name, .summary(.init(count: Int64(count))))
        case .counter(let count): return MonitorReading(name, .counter(Int64(count)))
        case .gauge(let value): return MonitorReading(name, .gauge(Int64(value)))
        }
    }
}
