import Coordination
import Endpoints
import GRPC
import HTTP

/// The metrics page, in Prometheus's text format, under the names that etcd's dashboards and alerts read.
enum MetricsPage {
    static func render(_ service: any CoordinationService, _ counters: [CallCounters]) -> String {
        var page = MetricsText(help: MetricNames.help)
        let status = service.status
        server(&page, status, service.limits)
        store(&page, status)
        for metric in service.metrics {
            page.metric(metric, as: MetricNames.service[metric.name]?.name)
            if let name: String = MetricNames.secondNames[metric.name] { page.metric(metric, as: name) }
        }
        calls(&page, counters)
        page.process()
        return page.text
    }

    // MARK: What the service says of itself

    private static func server(_ page: inout MetricsText, _ status: ServiceStatus, _ limits: ServiceLimits) {
        page.gauge("etcd_server_has_leader", status.leaderID != 0 ? 1 : 0)
        page.gauge(
            "etcd_server_is_leader", status.leaderID != 0 && status.leaderID == status.memberID ? 1 : 0)
        page.gauge("etcd_server_is_learner", status.isLearner ? 1 : 0)
        page.gauge("etcd_server_id", 1, [("server_id", String(status.memberID, radix: 16))])
        page.gauge("etcd_server_version", 1, [("server_version", EtcdServer.version)])
        page.gauge("etcd_cluster_version", 1, [("cluster_version", EtcdServer.apiVersion)])
        for member in status.members {
            page.gauge(
                "etcd_network_known_peers", 1,
                [("Local", String(status.memberID, radix: 16)), ("Remote", String(member.id, radix: 16))])
        }
        page.counter("etcd_server_proposals_committed_total", Double(status.chosenSlot))
        page.counter("etcd_server_proposals_applied_total", Double(status.appliedSlot))
        page.gauge("etcd_server_quota_backend_bytes", Double(max(0, limits.quotaBytes)))
    }

    private static func store(_ page: inout MetricsText, _ status: ServiceStatus) {
        page.gauge("etcd_mvcc_db_total_size_in_bytes", Double(status.storeBytes))
        page.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", Double(status.storeBytesInUse))
        page.gauge("etcd_debugging_mvcc_current_revision", Double(status.revision))
        page.gauge("etcd_debugging_mvcc_compact_revision", Double(status.compactRevision))
    }

    // MARK: What the dialect counts

    private static func calls(_ page: inout MetricsText, _ counters: [CallCounters]) {
        // Failures are read first, so that each of them is in the totals as well.
        var failedRanges: CallCounters.Totals = CallCounters.Totals()
        for counters in counters { counters.addFailedRanges(to: &failedRanges) }
        let totals = MethodTable.all.map { description in
            var totals = CallCounters.Totals()
            for counters in counters { counters.addTotals(of: description.method, to: &totals) }
            return (description: description, totals: totals)
        }
        func labels(_ description: MethodDescription) -> MetricsText.Labels {
            [
                ("grpc_method", description.name), ("grpc_service", description.service),
                ("grpc_type", description.kind.rawValue),
            ]
        }
        for (description, totals) in totals {
            page.counter("grpc_server_started_total", Double(totals.started), labels(description))
        }
        for (description, totals) in totals {
            for (code, count) in totals.handled.enumerated() where code == 0 || count > 0 {
                let name = GRPCStatus.Code(rawValue: code)!.goName
                page.counter(
                    "grpc_server_handled_total", Double(count), [("grpc_code", name)] + labels(description))
            }
        }
        for (description, totals) in totals {
            page.counter("grpc_server_msg_received_total", Double(totals.received), labels(description))
        }
        for (description, totals) in totals {
            page.counter("grpc_server_msg_sent_total", Double(totals.sent), labels(description))
        }
        for (description, totals) in totals where totals.timed > 0 {
            page.histogram(
                "grpc_server_handling_seconds", bounds: CallCounters.bounds, counts: totals.cumulative,
                count: totals.timed, sum: totals.seconds, labels(description))
        }
        func total(_ method: EtcdMethod) -> CallCounters.Totals { totals[method.rawValue].totals }
        page.counter("etcd_mvcc_range_total", Double(total(.range).started + total(.rangeStream).started))
        rangeTimes(&page, all: total(.range), failed: failedRanges)
        let defragmentations: CallCounters.Totals = total(.defragment)
        page.gauge(
            "etcd_disk_defrag_inflight",
            defragmentations.started > defragmentations.handled.reduce(0, +) ? 1 : 0)
        let watches = total(.watch)
        page.gauge(
            "etcd_debugging_mvcc_watch_stream_total",
            Double(watches.started) - Double(watches.handled.reduce(0, +)))
        func sum(_ value: (CallCounters) -> UInt64) -> Double { Double(counters.map(value).reduce(0, &+)) }
        page.counter("etcd_network_client_grpc_received_bytes_total", sum(\.receivedBytes))
        page.counter("etcd_network_client_grpc_sent_bytes_total", sum(\.sentBytes))
        page.gauge("etcd_debugging_mvcc_watcher_total", sum(\.watchers))
        page.counter("etcd_server_health_success", sum(\.healthSuccesses))
        page.counter("etcd_server_health_failures", sum(\.healthFailures))
        let unary = totals.filter { $0.description.kind == .unary }.map(\.totals.started).reduce(0, +)
        let streams = totals.filter { $0.description.kind != .unary }.map(\.totals.started).reduce(0, +)
        page.counter(
            "etcd_server_client_requests_total", Double(unary),
            [("client_api_version", "unknown"), ("type", "unary")])
        page.counter(
            "etcd_server_client_requests_total", Double(streams),
            [("client_api_version", "unknown"), ("type", "stream")])
    }

    private static func rangeTimes(
        _ page: inout MetricsText, all: CallCounters.Totals, failed: CallCounters.Totals
    ) {
        func difference(_ total: UInt64, _ part: UInt64) -> UInt64 { total - min(total, part) }
        page.histogram(
            "etcd_server_range_duration_seconds", bounds: CallCounters.bounds,
            counts: zip(all.cumulative, failed.cumulative).map(difference),
            count: difference(all.timed, failed.timed), sum: max(0, all.seconds - failed.seconds),
            [("success", "true")])
        page.histogram(
            "etcd_server_range_duration_seconds", bounds: CallCounters.bounds, counts: failed.cumulative,
            count: failed.timed, sum: failed.seconds, [("success", "false")])
    }
}

extension GRPCStatus.Code {
    /// As grpc-go spells it.
    var goName: String {
        switch self {
        case .ok: "OK"
        case .cancelled: "Canceled"
        case .unknown: "Unknown"
        case .invalidArgument: "InvalidArgument"
        case .deadlineExceeded: "DeadlineExceeded"
        case .notFound: "NotFound"
        case .alreadyExists: "AlreadyExists"
        case .permissionDenied: "PermissionDenied"
        case .resourceExhausted: "ResourceExhausted"
        case .failedPrecondition: "FailedPrecondition"
        case .aborted: "Aborted"
        case .outOfRange: "OutOfRange"
        case .unimplemented: "Unimplemented"
        case .internalError: "Internal"
        case .unavailable: "Unavailable"
        case .dataLoss: "DataLoss"
        case .unauthenticated: "Unauthenticated"
        }
    }
}
