import Coordination
import Endpoints
import TextForms

extension ConsoleCall {
    /// What every client can find out. It asks no other member.
    func health() -> JSONValue {
        let status: ServiceStatus = server.service.status
        return [
            "member": status.members.first { $0.id == status.memberID }?.label,
            "hasQuorum": server.mayHaveQuorum, "readOnly": status.isReadOnly,
            "revision": Int(status.revision), "alarms": status.alarms.map(\.kind.adminName),
        ]
    }

    func overview() async -> JSONValue {
        let survey: ClusterSurvey = await server.survey()
        return survey.json.merging(["findings": survey.findings])
    }

    func metrics() throws -> JSONValue {
        console.metrics.json(after: try arguments.integer("after", in: 0...Int.max) ?? 0)
    }

    /// Also where no API is secured, only an administrator passes the ACLs of znodes and Chubby nodes.
    func undoCall() throws(AdminFailure) -> UndoCall {
        UndoCall(
            arguments: arguments, key: arguments["key"] == nil ? nil : try bytes("key"),
            viewer: viewer.isAdministrator ? nil : viewer)
    }

    func undo() async throws -> JSONValue {
        let counted: ClientAPI? = ClientAPI(rawValue: try api.rawValue)
        guard
            viewer.mayAdminister
                || counted.map({ server.traffic.admits(on: $0, isWrite: true, key: [], from: viewer.label) })
                    == true
        else { throw AdminFailure(status: 429, "the rate limit of this client is exceeded; try again") }
        return try await audited("undo" + arguments.summary) { try await server.undo(try undoCall()) }
    }

    func audited(_ action: String, _ body: () async throws -> JSONValue) async throws -> JSONValue {
        let event = AuditEvent(api: "console", action: action, by: viewer.label)
        do {
            let response: JSONValue = try await body()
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
