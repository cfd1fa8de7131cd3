import Endpoints
import NIOHTTP1

/// One route of the admin API. `all` is the only list of them, and every row is authorized and logged in the same way.
struct AdminRoute: Sendable {
    typealias Handler = @Sendable (AdminServer, AdminArguments) async throws -> AdminJSON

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

    static let all: [AdminRoute] = [
        AdminRoute(.GET, "status", .inspection) { server, _ in await server.survey().json },
        AdminRoute(.GET, "doctor", .inspection) { server, _ in ["findings": await server.survey().findings] },
        AdminRoute(.GET, "usage", .inspection, ["api", "prefix", "depth", "limit"]) {
            try await $0.usage($1)
        },
        AdminRoute(.GET, "locks", .inspection, ["api", "prefix", "limit"]) { try await $0.locks($1) },
        AdminRoute(.GET, "top", .inspection, ["seconds", "limit"]) { try await $0.top($1) },
        AdminRoute(.GET, "history", .inspection, ["api", "key", "prefix", "before", "limit"]) {
            try await $0.history($1)
        },
        AdminRoute(.GET, "undo/preview", .inspection, AdminServer.undoParameters) {
            try await $0.previewUndo($1)
        },
        AdminRoute(.POST, "undo", .undo, AdminServer.undoParameters + ["previewed"]) {
            try await $0.undo($1)
        },
        AdminRoute(.GET, "backup", .backup, [], nil),
        AdminRoute(.POST, "members/add", .membership, ["peer-urls", "learner"]) {
            try await $0.addMember($1)
        },
        AdminRoute(.POST, "members/update", .membership, ["member", "peer-urls"]) {
            try await $0.updateMember($1)
        },
        AdminRoute(.POST, "members/promote", .membership, ["member"]) { try await $0.promoteMember($1) },
        AdminRoute(.POST, "members/remove", .membership, ["member"]) { try await $0.removeMember($1) },
        AdminRoute(.POST, "leader/transfer", .leadership, ["member"]) { try await $0.transferLeadership($1) },
        AdminRoute(.POST, "alarms/clear", .alarm, ["alarm"]) { try await $0.clearAlarms($1) },
        AdminRoute(.POST, "compact", .compaction, ["revision"]) { try await $0.compact($1) },
        AdminRoute(.POST, "defrag", .defragmentation, ["member"]) {
            try await $0.perform(.defragment, on: $0.member(named: $1.required("member")))
        },
        AdminRoute(.POST, "log-level", .logLevel, ["member", "level"]) {
            try await $0.perform(
                .setLogLevel($1.required("level")), on: $0.member(named: $1.required("member")))
        },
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
