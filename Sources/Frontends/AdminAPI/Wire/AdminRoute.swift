import Coordination
import Endpoints
import NIOHTTP1
import TextForms

/// One route of the admin API. `all` is the only list of them, and every row is authorized and logged in the same way.
struct AdminRoute: Sendable {
    typealias Handler = @Sendable (AdminServer, AdminArguments) async throws -> JSONValue

    static let prefix: String = "/admin/v1/"

    let method: HTTPMethod
    let path: String
    let operation: ClusterOperation
    let parameters: [String]
    /// Nil for the backup, which is a stream.
    let handler: Handler?

    private init(
        _ method: HTTPMethod, _ path: String, _ operation: ClusterOperation, _ parameters: [String] = [],
        _ handler: Handler?
    ) {
        (self.method, self.path, self.operation) = (method, path, operation)
        (self.parameters, self.handler) = (parameters, handler)
    }

    /// Reports are not audited, and neither are the requests that a standby or a fence agent repeats all the time.
    var isAudited: Bool {
        operation != .inspection && operation != .history
            && !["standby/log", "standby/acknowledge", "standby/release", "migration/record"].contains(path)
    }

    /// All other routes take their parameters in the query.
    var maxBodyBytes: Int { path == "migration/report" ? FenceReport.maxTailBytes + 1 << 16 : 0 }

    static let all: [AdminRoute] = [
        AdminRoute(.GET, "status", .inspection) { server, _ in await server.survey().json },
        AdminRoute(.GET, "doctor", .inspection) { server, _ in
            let survey: ClusterSurvey = await server.survey()
            return AdminFindings(
                findings: survey.findings, notes: survey.notes
            ).json
        },
        AdminRoute(.GET, "usage", .inspection, ["api", "prefix", "depth", "limit"]) {
            try await $0.usage($1)
        },
        AdminRoute(.GET, "locks", .inspection, ["api", "prefix", "limit"]) { try await $0.locks($1) },
        AdminRoute(.GET, "top", .inspection, ["seconds", "limit"]) { try await $0.top($1) },
        AdminRoute(.GET, "history", .history, ["api", "key", "prefix", "before", "limit"]) {
            try await $0.history($1)
        },
        AdminRoute(.GET, "undo/preview", .history, AdminServer.undoParameters) {
            try await $0.previewUndo(UndoCall($1))
        },
        AdminRoute(.POST, "undo", .undo, AdminServer.undoParameters + ["previewed"]) {
            try await $0.undo(UndoCall($1))
        },
        AdminRoute(.GET, "backup", .backup, ["stale"], nil),
        AdminRoute(.POST, "members/add", .membership, ["peer-urls", "learner"]) {
            try await $0.addMember($1)
        },
        AdminRoute(.POST, "members/update", .membership, ["member", "peer-urls"]) {
            try await $0.updateMember($1)
        },
        AdminRoute(.POST, "members/promote", .membership, ["member"]) { try await $0.promoteMember($1) },
        AdminRoute(.POST, "members/remove", .membership, ["member"]) { try await $0.removeMember($1) },
        AdminRoute(.POST, "leader/transfer", .leadership, ["member"]) { try await $0.transferLeadership($1) },
        AdminRoute(.GET, "recover/preview", .inspection) { server, _ in try await server.planRecovery().json
        },
        AdminRoute(.POST, "recover", .membership, ["token"]) { try await $0.recover($1) },
        AdminRoute(.GET, "settings", .inspection) { server, _ in try server.listSettings() },
        AdminRoute(.POST, "settings/set", .membership, ["name", "value"]) { try await $0.setSetting($1) },
        AdminRoute(.POST, "settings/reset", .membership, ["name"]) { try await $0.resetSetting($1) },
        AdminRoute(.POST, "alarms/clear", .alarm, ["alarm"]) { try await $0.clearAlarms($1) },
        AdminRoute(.POST, "compact", .compaction, ["revision"]) { try await $0.compact($1) },
        AdminRoute(.POST, "defrag", .defragmentation, ["member"]) {
            try await $0.perform(.defragment, on: $0.member(named: $1.required("member")))
        },
        AdminRoute(.POST, "log-level", .logLevel, ["member", "level"]) {
            try await $0.perform(
                .setLogLevel($1.required("level")), on: $0.member(named: $1.required("member")))
        },
        AdminRoute(.GET, "migration", .inspection) { server, _ in try server.migrationStatus().message.json },
        AdminRoute(.POST, "migration/start", .migration, MigrationSource.parameters) {
            try await $0.startMigration($1)
        },
        AdminRoute(.POST, "migration/verify", .migration, ["timeout"]) {
            try await $0.requestOfMigration($1, isCutover: false)
        },
        AdminRoute(.POST, "migration/cutover", .migration, ["timeout", "force", "keep-revisions", "dead"]) {
            try await $0.requestOfMigration($1, isCutover: true)
        },
        AdminRoute(.POST, "migration/abort", .migration) { server, _ in try await server.abortMigration() },
        AdminRoute(.GET, "migration/check", .migration, MigrationSource.parameters + ["dead"]) {
            try await $0.checkMigration($1)
        },
        AdminRoute(.POST, "migration/retire", .migration) { server, _ in try await server.retireSource() },
        AdminRoute(.GET, "migration/record", .migration) { server, _ in try server.recordForAgents() },
        AdminRoute(.POST, "migration/report", .migration) { try await $0.noteFenceReport($1) },
        AdminRoute(.POST, "standby/attach", .backup, ["limit-bytes"]) { try await $0.attachStandby($1) },
        AdminRoute(.GET, "standby/log", .replication, ["after", "wait"]) { try await $0.standbyLog($1) },
        AdminRoute(.GET, "standby/digests", .replication) { server, _ in try await server.standbyDigests() },
        AdminRoute(.POST, "standby/acknowledge", .replication, ["number"]) {
            try await $0.changeStandby(.acknowledge, $1)
        },
        AdminRoute(.POST, "standby/fence", .replication, ["number"]) {
            try await $0.changeStandby(.fence, $1)
        },
        AdminRoute(.POST, "standby/release", .replication, ["number"]) {
            try await $0.changeStandby(.release, $1)
        },
        AdminRoute(.POST, "standby/detach", .replication) { try await $0.changeStandby(.detach, $1) },
        AdminRoute(.POST, "standby/promoted", .replication) { try await $0.stopForPromotedStandby($1) },
    ]

    static func find(_ head: HTTPRequestHead) throws(AdminFailure) -> AdminRoute {
        let path: Substring = head.uri.prefix { $0 != "?" }
        guard let route: AdminRoute = all.first(where: { prefix + $0.path == path }) else {
            let paths: String = all.map(\.path).joined(separator: ", ")
            throw AdminFailure(status: 404, "no such route; the routes below \(prefix) are \(paths)")
        }
        guard route.method == head.method else {
            throw AdminFailure(status: 405, "use \(route.method.rawValue) for \(path)")
        }
        return route
    }
}
