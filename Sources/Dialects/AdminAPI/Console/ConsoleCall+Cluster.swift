import Coordination
import Endpoints
import NIOCore

extension ConsoleCall {
    /// What every client can find out. It asks no other member.
    func health() -> AdminJSON {
        let status: ServiceStatus = server.service.status
        return [
            "member": status.members.first { $0.id == status.memberID }?.label,
            "hasQuorum": server.mayHaveQuorum, "readOnly": status.isReadOnly,
            "revision": Int(status.revision), "alarms": status.alarms.map(\.kind.adminName),
        ]
    }

    func overview() async -> AdminJSON {
        let survey: ClusterSurvey = await server.survey()
        return survey.json.merging(["findings": survey.findings])
    }

    /// Counters of this member, from which the page computes rates, and the duration of one linearizable read.
    func metrics() async -> AdminJSON {
        let start: NIODeadline = .now()
        var readMicroseconds: Int?
        if server.mayHaveQuorum, (try? await server.call(.linearizableRead)) != nil {
            readMicroseconds = Int((NIODeadline.now() - start).nanoseconds / 1000)
        }
        var (requests, usage): ([AdminJSON.Field], [AdminJSON.Field]) = ([], [])
        var syncs: AdminJSON = .null
        for metric in server.service.metrics {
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
            "unixMilliseconds": Int(ClientTraffic.unixMilliseconds), "requests": AdminJSON.object(requests),
            "usageBytes": AdminJSON.object(usage), "walSyncs": syncs, "readMicroseconds": readMicroseconds,
        ]
    }

    /// Also where no API is secured, only an administrator passes the ACLs of znodes and Chubby nodes.
    func undoCall() throws(AdminFailure) -> UndoCall {
        UndoCall(
            arguments: arguments, key: arguments["key"] == nil ? nil : try bytes("key"),
            viewer: viewer.isAdministrator ? nil : viewer)
    }

    func undo() async throws -> AdminJSON {
        let counted: ClientAPI? = ClientAPI(rawValue: try api.rawValue)
        guard
            viewer.mayAdminister
                || counted.map({ server.traffic.admits(on: $0, isWrite: true, key: [], from: viewer.label) })
                    == true
        else { throw AdminFailure(status: 429, "the rate limit of this client is exceeded; try again") }
        return try await audited("undo" + arguments.summary) { try await server.undo(try undoCall()) }
    }

    func audited(_ action: String, _ body: () async throws -> AdminJSON) async throws -> AdminJSON {
        let event = AuditEvent(api: "console", action: action, by: viewer.label)
        do {
            let response: AdminJSON = try await body()
            server.audit.succeeded(event)
            return response
        } catch {
            server.audit.failed(event, because: AdminFailure(error).message)
            throw error
        }
    }
}

extension AdminServer {
    /// False if a request that needs a quorum would only wait for its timeout.
    var mayHaveQuorum: Bool {
        let status: ServiceStatus = service.status
        let health = QuorumHealth(status)
        return status.leaderID != 0 && health.healthyVoters > health.voters / 2
    }
}
