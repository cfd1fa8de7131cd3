import Endpoints
import NIOHTTP1
import TextForms

/// One route of the console. `all` is the only list of them. They serve the console's own pages, and may change in any release.
struct ConsoleRoute: Sendable {
    typealias Handler = @Sendable (ConsoleCall) async throws -> JSONValue

    enum Audience: Sendable {
        case anybody
        /// The handler shows or changes only what the viewer's rights allow.
        case viewers
        case administrators
    }

    let method: HTTPMethod
    let path: String
    let audience: Audience
    let parameters: [String]
    let handler: Handler

    private init(
        _ method: HTTPMethod, _ path: String, _ audience: Audience, _ parameters: [String] = [],
        _ handler: @escaping Handler
    ) {
        (self.method, self.path, self.audience, self.parameters, self.handler) = (
            method, path, audience, parameters, handler
        )
    }

    static let all: [ConsoleRoute] = [
        ConsoleRoute(.GET, "session", .anybody) { try $0.session() },
        ConsoleRoute(.POST, "login", .anybody, ["api", "name"]) { try await $0.logIn() },
        ConsoleRoute(.POST, "logout", .anybody) { $0.logOut() },
        ConsoleRoute(.GET, "health", .viewers) { $0.health() },
        ConsoleRoute(.GET, "overview", .administrators) { await $0.overview() },
        ConsoleRoute(.GET, "metrics", .administrators, ["after"]) { try $0.metrics() },
        ConsoleRoute(.GET, "keys", .viewers, ["api", "directory", "after"]) { try await $0.keys() },
        ConsoleRoute(.GET, "search", .viewers, ["api", "directory", "text"]) { try await $0.search() },
        ConsoleRoute(.GET, "count", .viewers, ["api", "directory"]) { try await $0.count() },
        ConsoleRoute(.GET, "export", .viewers, ["api", "directory"]) { try await $0.export() },
        ConsoleRoute(.GET, "key", .viewers, ["api", "key", "known"]) { try await $0.key() },
        ConsoleRoute(.GET, "history", .viewers, ["api", "key", "before", "limit"]) { try await $0.history() },
        ConsoleRoute(.POST, "put", .viewers, ["api", "key", "version", "is-directory", "flags", "acl"]) {
            try await $0.put()
        },
        ConsoleRoute(.POST, "copy", .viewers, ["api", "key", "version", "to", "rename"]) {
            try await $0.copy()
        },
        ConsoleRoute(.POST, "delete", .viewers, ["api", "key", "version"]) { try await $0.delete() },
        ConsoleRoute(.POST, "delete-tree", .viewers, ["api", "directory", "count"]) {
            try await $0.deleteTree()
        },
        ConsoleRoute(.GET, "undo/preview", .viewers, AdminServer.undoParameters) {
            try await $0.server.previewUndo(try $0.undoCall())
        },
        ConsoleRoute(.POST, "undo", .viewers, AdminServer.undoParameters + ["previewed"]) {
            try await $0.undo()
        },
        ConsoleRoute(.GET, "timeline", .viewers, ["api", "prefix", "principal", "after", "before"]) {
            try await $0.timeline()
        },
        ConsoleRoute(.GET, "revision", .viewers, ["api", "revision", "offset"]) { try await $0.revision() },
        ConsoleRoute(.GET, "services", .viewers, ConsoleCall.catalogParameters) {
            try await $0.catalog(CatalogPages.services)
        },
        ConsoleRoute(.GET, "nodes", .viewers, ConsoleCall.catalogParameters) {
            try await $0.catalog(CatalogPages.nodes)
        },
        ConsoleRoute(.GET, "service", .viewers, ConsoleCall.catalogParameters) {
            try await $0.catalog(CatalogPages.instances)
        },
        ConsoleRoute(.GET, "node", .viewers, ConsoleCall.catalogParameters) {
            try await $0.catalog(CatalogPages.node)
        },
        ConsoleRoute(.GET, "checks", .viewers, ConsoleCall.catalogParameters) {
            try await $0.catalog(CatalogPages.checks)
        },
        ConsoleRoute(.GET, "acl", .viewers, ["kind", "offset"]) { try await $0.accessDocuments() },
        ConsoleRoute(.GET, "acl/secret", .administrators, ["accessor"]) { try await $0.tokenSecret() },
        ConsoleRoute(.GET, "locks", .viewers, ["api", "prefix"]) { try await $0.locks() },
        ConsoleRoute(.GET, "sessions", .viewers, ["api", "offset"]) { try await $0.clientSessions() },
        ConsoleRoute(.GET, "end-session/preview", .administrators, ["api", "id"]) {
            try await $0.previewSessionEnd()
        },
        ConsoleRoute(.POST, "end-session", .administrators, ["api", "id", "at-once"]) {
            try await $0.endSession()
        },
    ]

    static func find(_ request: WebRequest) throws(AdminFailure) -> ConsoleRoute {
        guard let route: ConsoleRoute = all.first(where: { "api/" + $0.path == request.path }) else {
            throw AdminFailure(status: 404, "no such route")
        }
        guard route.method == request.head.method else {
            throw AdminFailure(status: 405, "use \(route.method.rawValue) for \(route.path)")
        }
        return route
    }

    func authorize(_ viewer: Viewer, isReadOnly: Bool) throws(AdminFailure) {
        guard audience != .anybody else { return }
        guard !viewer.needsLogin else { throw AdminFailure(status: 401, "log in first") }
        guard method == .GET || !isReadOnly else { throw .denied("this console is read-only") }
        guard audience == .viewers || viewer.mayAdminister else {
            throw .denied("this needs an administrator of a secured API")
        }
    }
}

extension AdminFailure {
    static func denied(_ reason: String) -> AdminFailure {
        AdminFailure(status: 403, "permission denied: \(reason)")
    }
}
