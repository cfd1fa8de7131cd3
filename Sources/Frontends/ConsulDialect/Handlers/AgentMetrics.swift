import Coordination
import Glibc
import HTTP

/// The server's instruments, under the names that Consul's dashboards read.
enum AgentMetrics {
    struct Reading {
        enum Value {
            case gauge(Double)
            case counter(Double)
            /// In milliseconds.
            case times(count: Double, sum: Double)
        }

        let name: String
        let value: Value
    }

    /// Nil for a metric that Consul has no name for, as most are.
    private static func consulName(of metric: String) -> String? {
        switch metric {
        case "entries_applied_total": "consul.raft.apply"
        case "wal_sync_seconds": "consul.raft.boltdb.storeLogs"
        case "store_commit_seconds": "consul.raft.fsm.apply"
        case "leader_changes_total": "consul.raft.state.leader"
        case "proposals_pending": "consul.raft.pending"
        case "proposals_failed_total": "consul.client.rpc.failed"
        case "watchers": "consul.rpc.queries_blocking"
        case "active_peers": "consul.members.peers"
        default: nil
        }
    }

    static func readings(of pool: RequestPool.Counters) -> [Reading] {
        [
            Reading(name: "consul.pool.queued", value: .gauge(Double(pool.queued))),
            Reading(name: "consul.pool.started", value: .counter(Double(pool.started))),
            Reading(name: "consul.pool.refused.queue_full", value: .counter(Double(pool.refusedQueueFull))),
            Reading(name: "consul.pool.refused.work", value: .counter(Double(pool.refusedWork))),
            Reading(name: "consul.pool.refused.bytes", value: .counter(Double(pool.refusedBytes))),
        ]
    }

    static func readings(
        of service: any CoordinationService, totals: IndexContents.Totals, autopilot: AutopilotReport
    ) -> [Reading] {
        let status = service.status
        let leads = status.leaderID != 0 && status.leaderID == status.memberID
        var readings = [
            Reading(name: "consul.server.isLeader", value: .gauge(leads ? 1 : 0)),
            Reading(name: "consul.autopilot.healthy", value: .gauge(autopilot.isHealthy ? 1 : 0)),
            Reading(
                name: "consul.autopilot.failure_tolerance", value: .gauge(Double(autopilot.failureTolerance))),
            Reading(name: "consul.members.servers", value: .gauge(Double(status.members.count))),
            Reading(name: "consul.raft.last_index", value: .gauge(Double(status.chosenSlot))),
            Reading(name: "consul.raft.applied_index", value: .gauge(Double(status.appliedSlot))),
        ]
        if let contact = status.leaderContact {
            readings.append(
                Reading(
                    name: "consul.raft.leader.lastContact", value: .gauge(Double(contact.nanoseconds) / 1e6)))
        }
        readings += [
            Reading(name: "consul.state.nodes", value: .gauge(Double(totals.nodes))),
            Reading(name: "consul.state.service_instances", value: .gauge(Double(totals.serviceInstances))),
            Reading(name: "consul.session_ttl.active", value: .gauge(Double(totals.sessions))),
        ]
        let metrics: [ServiceMetric] = service.coreMetrics
        for index: Int in metrics.indices {
            guard let name = consulName(of: metrics[index].name) else { continue }
            let value: Reading.Value =
                switch metrics[index].value {
                case .counter(let value): .counter(value)
                case .gauge(let value): .gauge(value)
                case .histogram(_, _, let count, let sum): .times(count: Double(count), sum: sum * 1000)
                }
            readings.append(Reading(name: name, value: value))
        }
        return readings
    }

    static func answer(_ readings: [Reading], to query: QueryParameters) -> ConsulAnswer {
        guard query.values("format").first != "prometheus" else {
            return ConsulAnswer(body: .raw(Array(page(readings).utf8)))
        }
        let writer: JSONWriter = JSONWriter()
        writer.metrics(readings, at: Timestamp.now)
        let body: JSONWriter = query.contains("pretty") ? writer.indented(by: "    ") : writer
        return ConsulAnswer(body: .raw(body.bytes), type: "application/json")
    }

    static func page(_ readings: [Reading]) -> String {
        var text = MetricsText()
        for reading in readings {
            let name = reading.name.replacing(".", with: "_")
            switch reading.value {
            case .gauge(let value): text.gauge(name, value)
            case .counter(let value): text.counter(name, value)
            case .times(let count, let sum): text.summary(name, quantiles: [], count: count, sum: sum)
            }
        }
        text.process()
        return text.text
    }
}
