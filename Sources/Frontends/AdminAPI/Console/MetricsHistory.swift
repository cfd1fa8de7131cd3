import Coordination
import Endpoints
import NIOCore
import Synchronization
import TextForms

/// The last hour of this member's metrics and of the leaders that it has seen. It is kept in memory only.
final class MetricsHistory: Sendable {
    private static let sampleSeconds: Int = 5
    /// Of each list. The oldest entry makes way for a new one.
    private static let capacity: Int = 3600 / sampleSeconds + 1

    private let samples: Mutex<[JSONValue]> = Mutex([])
    private let leaders: Mutex<[JSONValue]> = Mutex([])

    /// The samples after a time in Unix milliseconds, and all leader changes.
    func json(after time: Int) -> JSONValue {
        [
            "unixMilliseconds": Int(ClientTraffic.unixMilliseconds), "sampleSeconds": Self.sampleSeconds,
            "samples": samples.withLock { $0 }.filter { $0[field: "unixMilliseconds"].integer ?? 0 > time },
            "leaders": leaders.withLock { $0 },
        ]
    }

    /// Runs until its task is cancelled.
    func recordSamples(of server: AdminServer) async throws {
        while true {
            let counters: JSONValue = Self.counters(server.service.metrics)
            let start: NIODeadline = .now()
            var readMicroseconds: Int?
            if server.mayHaveQuorum, (try? await server.call(.linearizableRead)) != nil {
                readMicroseconds = Int((NIODeadline.now() - start).nanoseconds / 1000)
            }
            let sample: JSONValue = counters.merging(["readMicroseconds": readMicroseconds])
            samples.withLock { Self.append(sample, to: &$0) }
            try await Task.sleep(for: .seconds(Self.sampleSeconds))
        }
    }

    /// Runs until its task is cancelled. It has a task of its own, because a sample's read can wait for an election.
    func recordLeaders(of service: any CoordinationService) async throws {
        var last: (id: UInt64, round: UInt64) = (0, 0)
        while true {
            let status: ServiceStatus = service.status
            let leader: ServiceMember? = status.members.first { $0.id == status.leaderID }
            // The round shows a leadership that was lost and regained between two checks.
            let current: (id: UInt64, round: UInt64) = leader.map { ($0.id, status.ballotRound) } ?? (0, 0)
            if current != last, leader?.name != "" {
                last = current
                let change: JSONValue = [
                    "unixMilliseconds": Int(ClientTraffic.unixMilliseconds), "leader": leader?.name,
                ]
                leaders.withLock { Self.append(change, to: &$0) }
            }
            try await Task.sleep(for: .seconds(1))
        }
    }

    private static func append(_ entry: JSONValue, to list: inout [JSONValue]) {
        if list.count == capacity { list.removeFirst() }
        list.append(entry)
    }

    /// The page computes rates from them.
    private static func counters(_ metrics: [ServiceMetric]) -> JSONValue {
        var (requests, usage): ([JSONValue.Member], [JSONValue.Member]) = ([], [])
        var syncs: JSONValue = .null
        for metric in metrics {
            let api: String = metric.labels.first?.value ?? ""
            switch (metric.name, metric.value) {
            case ("client_requests_total", .counter(let value)):
                requests.append(.init(name: api, value: Int(value).json))
            case ("storage_usage_bytes", .gauge(let value)):
                usage.append(.init(name: api, value: Int(value).json))
            case ("wal_sync_seconds", .histogram(_, _, let count, let sum)):
                syncs = ["count": Int(count), "microseconds": Int(sum * 1e6)]
            default: break
            }
        }
        return [
            "unixMilliseconds": Int(ClientTraffic.unixMilliseconds), "requests": JSONValue.members(requests),
            "usageBytes": JSONValue.members(usage), "walSyncs": syncs,
        ]
    }
}
