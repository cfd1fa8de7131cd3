import Coordination
import Endpoints
import HTTP
import Listening
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TextForms

/// The other end of one connection to the admin API.
struct AdminClient: Sendable {
    let origin: ClientOrigin
    /// The listener has verified the client's certificate, which makes it an administrator.
    let hasTrustedCertificate: Bool
}

/// The admin API of one member: JSON over HTTP/1.1, independent of the client APIs that the member serves.
///
///     request ─► `AdminRoute` ─► `ClusterAuthorizer` ─► handler ─► `MemberRequest` to any member ─► audit log
package final class AdminServer: Sendable {
    package enum Listener: Sendable {
        /// Closes the connections of all users but root and the server's own.
        case localSocket
        case network(requiresCertificates: Bool)
    }

    private static let maxPendingLogins: Int = 16

    let service: any CoordinationService
    let host: any AdminHost
    let downloads = ReadPool(.singleton, limit: 2)
    let standbyReads = ReadPool(.singleton, limit: 1)
    private let authorizer: ClusterAuthorizer
    /// One scan of the store and one password hash run at a time, so that they cannot crowd out client requests.
    private let scans = ReadPool(.singleton, limit: 1)
    private let logins = ReadPool(.singleton, limit: 1)
    private let pendingLogins: Atomic<Int> = Atomic(0)
    let runningUndos: Atomic<Int> = Atomic(0)

    package init(service: any CoordinationService, host: any AdminHost, authorizer: ClusterAuthorizer) {
        (self.service, self.host, self.authorizer) = (service, host, authorizer)
    }

    var traffic: ClientTraffic { authorizer.traffic }
    var audit: AuditLog { authorizer.audit }
    var isAnyAPISecured: Bool { authorizer.isAnyAPISecured(service) }

    /// Adds the handlers to an accepted connection. Call it on the connection's event loop.
    package func configure(_ channel: any Channel, of listener: Listener) throws {
        let origin = ClientOrigin(of: channel, isEncrypted: false)
        var hasTrustedCertificate: Bool = false
        switch listener {
        case .localSocket:
            guard origin.localAdministrator != nil else { throw ChannelError.ioOnClosedChannel }
        case .network(let requiresCertificates): hasTrustedCertificate = requiresCertificates
        }
        let client = AdminClient(origin: origin, hasTrustedCertificate: hasTrustedCertificate)
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
        try channel.pipeline.syncOperations.addHandler(
            HTTPConnection(
                HTTPConnection.Rules(patience: .seconds(30), servesOne: true, background: downloads)
            ) {
                AdminConnection(self, $0, client, on: channel.eventLoop)
            })
    }

    /// Returns nil if the client has asked for a backup and may have it.
    func serve(_ head: HTTPRequestHead, body: [UInt8] = [], from client: AdminClient) async throws
        -> JSONValue?
    {
        let route: AdminRoute = try AdminRoute.find(head)
        var arguments = try AdminArguments(uri: head.uri, allowing: route.parameters)
        (arguments.body, arguments.clientAddress) = (body, client.origin.address)
        if route.path == "standby/promoted" {
            try deferRefusalWithoutLeader(head.headers.first(name: "authorization"))
        }
        var event = AuditEvent(
            api: "admin", action: route.path + arguments.summary, address: client.origin.address)
        do {
            if route.operation == .replication {
                arguments.standbySecret = try authorizeStandby(head.headers.first(name: "authorization"))
                event.caller = "the standby cluster"
            } else {
                event.caller = try await authorize(route.operation, head, client)
            }
            arguments.isFromLocalSocket = client.origin.localAdministrator != nil
            arguments.client = client.origin.label.naming(
                (event.caller == AuditEvent.anonymous ? "admin" : "admin:\(event.caller)").utf8)
            let response: JSONValue? = try await route.handler?(self, arguments)
            if route.isAudited { authorizer.audit.succeeded(event) }
            return response
        } catch {
            let failure = AdminFailure(error)
            if route.isAudited || failure.status == 403 {
                authorizer.audit.failed(event, because: failure.message)
            }
            throw failure
        }
    }

    // MARK: Authorization

    /// Returns the caller, as the audit log names it.
    private func authorize(_ operation: ClusterOperation, _ head: HTTPRequestHead, _ client: AdminClient)
        async throws -> String
    {
        if let user = client.origin.localAdministrator { return "local user \(user)" }
        if client.hasTrustedCertificate { return "a client with a trusted certificate" }
        let header: String = head.headers.first(name: "authorization") ?? ""
        let decision: ClusterAuthorizer.Decision
        if header.hasPrefix("Basic ") {
            decision = try await logIn(
                String(header.dropFirst("Basic ".count)), for: operation, client.origin)
        } else {
            decision = authorizer.authorize(
                operation, on: "admin", standing: .unprivileged,
                secret: String(header.trimmingPrefix("Bearer ")),
                from: client.origin, service)
        }
        switch decision {
        case .leftToAPI: return AuditEvent.anonymous
        case .granted(let administrator): return administrator
        case .refused(let reason): throw AdminFailure(status: 403, "permission denied: \(reason)")
        }
    }

    private func logIn(_ encoded: String, for operation: ClusterOperation, _ origin: ClientOrigin)
        async throws
        -> ClusterAuthorizer.Decision
    {
        guard let bytes: [UInt8] = try? Base64.decode(encoded),
            let colon: Int = bytes.firstIndex(of: UInt8(ascii: ":"))
        else { throw AdminFailure.invalid("the Authorization header does not hold NAME:PASSWORD in base64") }
        return try await checkPassword { [authorizer, service] in
            authorizer.authorize(
                operation, name: String(decoding: bytes[..<colon], as: UTF8.self),
                password: String(decoding: bytes[(colon + 1)...], as: UTF8.self), from: origin, service)
        }
    }

    func checkPassword<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value
    {
        let pending: Int = pendingLogins.add(1, ordering: .relaxed).newValue
        defer { pendingLogins.subtract(1, ordering: .relaxed) }
        guard pending <= Self.maxPendingLogins else {
            throw AdminFailure(status: 429, "too many logins are in progress; try again")
        }
        return try await run(in: logins, body)
    }

    // MARK: The service

    @discardableResult
    func call(_ request: ServiceRequest) async throws -> ServiceAnswer {
        try await call(all: [request])[0].get()
    }

    /// Submits the requests together, and returns their results in the same order.
    func call(all requests: [ServiceRequest]) async -> [Result<ServiceAnswer, ServiceError>] {
        guard !requests.isEmpty else { return [] }
        let (answers, continuation) = AsyncStream.makeStream(
            of: (Int, Result<ServiceAnswer, ServiceError>).self)
        let port: any ServicePort = service.openPort { (deliveries: [ServiceDelivery]) in
            for case .answer(let token, let result) in deliveries {
                continuation.yield((Int(token) - 1, result))
            }
        }
        defer { port.close() }
        for (index, request) in requests.enumerated() { port.submit(request, token: UInt64(index + 1)) }
        port.flush()
        // A task of its own, so that a cancelled caller still learns whether its writes have taken effect.
        return await Task {
            var results: [Result<ServiceAnswer, ServiceError>] = requests.map { _ in .failure(.stopped) }
            for await (index, result) in answers.prefix(requests.count) { results[index] = result }
            return results
        }.value
    }

    /// Runs a long read of this member's store on a thread of its own.
    func scan<Value: Sendable>(
        in pool: ReadPool? = nil, _ body: @escaping @Sendable (any OrderedReader) throws -> Value
    ) async throws
        -> Value
    {
        try await runScan(in: pool) { [service] in
            let view: any OrderedView = try service.openView()
            defer { view.close() }
            return try body(view)
        }
    }

    /// The same for a view that the caller holds.
    func runScan<Value: Sendable>(in pool: ReadPool? = nil, _ body: @escaping @Sendable () throws -> Value)
        async throws
        -> Value
    {
        do { return try await run(in: pool ?? scans, body) } catch let error as StoreError {
            service.note(failedReading: error)
            throw error
        }
    }

    private func run<Value: Sendable>(in pool: ReadPool, _ body: @escaping @Sendable () throws -> Value)
        async throws -> Value
    {
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Value, any Error>) in
            pool.submit(for: ObjectIdentifier(self)) { continuation.resume(with: Result(catching: body)) }
        }
    }
}
