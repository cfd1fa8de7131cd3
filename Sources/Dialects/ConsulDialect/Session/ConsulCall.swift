import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1

/// One request, until it is answered or its client has gone. Lives on its connection's event loop.
final class ConsulCall: ServiceCaller, TurnReader {
    /// What a read has found, and what to wait for where that is not newer than what the client knows.
    struct Finding: Sendable {
        var answer: ConsulAnswer
        /// As the client is told.
        var index: Int64
        /// When what was asked for has changed last. That of something absent is not the index that is told.
        var changed: Int64
        var watched: KeyRange
        var tells = Told.all

        /// Of the read itself, in headers.
        enum Told: Sendable { case all, consistency, contact, index, nothing }
    }

    typealias Read = @Sendable (SeenCatalog, WorkAllowance?) throws -> Finding

    let endpoint: ConsulEndpoint
    let query: QueryParameters
    let method: HTTPMethod
    let path: String
    let body: [UInt8]
    /// What the client shows to say who it is; empty for nothing.
    let secret: String
    /// Whether this process asks for it, by what stands in its files.
    let isOwn: Bool
    /// The node whose agent, which has no data of its own, hands the request on.
    let agent: String?
    private let agentSecret: String
    /// Whether that agent would run a program as a check.
    let agentRunsScripts: Bool
    /// Nil when it is over.
    private var connection: HTTPConnection?
    private var options: ReadOptions?
    private var read: Read?
    private var onOutcome: ((CatalogOutcome) throws -> ConsulAnswer?)?
    /// The answer to a request that is no command.
    private var onDone: (() -> ConsulAnswer)?
    private var inspection: ((SeenCatalog) throws -> ConsulAnswer?)?
    private var watcher: WatcherID?
    private var timer: Scheduled<Void>?
    /// The index that was found first, where the answer has waited.
    private var firstIndex: Int64?
    private var hasWaited = false
    /// Set while an administrative request awaits its outcome.
    var auditEvent: AuditEvent?
    /// Whether an administrator of another API has been authorized for this cluster-wide operation.
    var bypassesACLs: Bool = false
    var origin: ClientOrigin { ClientOrigin(of: connection?.channel, isEncrypted: false) }

    init(
        _ head: HTTPRequestHead, path: String, _ body: [UInt8], on connection: HTTPConnection,
        _ endpoint: ConsulEndpoint
    ) {
        self.connection = connection
        self.endpoint = endpoint
        self.body = body
        method = head.method
        self.path = path
        query = QueryParameters(uri: head.uri)
        secret = Self.secret(query, head.headers)
        isOwn = head.headers.first(name: ConsulServer.markHeader) == endpoint.server.ownMark
        agent = head.headers.first(name: RemoteAgent.nodeHeader).flatMap { $0.isEmpty ? nil : $0 }
        agentRunsScripts = head.headers.first(name: RemoteAgent.scriptsHeader) == "on"
        agentSecret = head.headers.first(name: RemoteAgent.tokenHeader) ?? ""
    }

    private static func secret(_ query: QueryParameters, _ headers: HTTPHeaders) -> String {
        if let token = query.values("token").first, !token.isEmpty { return token }
        if let token = headers.first(name: "x-consul-token"), !token.isEmpty { return token }
        let parts = headers.first(name: "authorization")?.split(separator: " ") ?? []
        return parts.count == 2 && parts[0].lowercased() == "bearer" ? String(parts[1]) : ""
    }

    // MARK: Rights

    /// The catalog as the client sees it in a view.
    private func seen(_ view: any OrderedReader, within allowance: WorkAllowance? = nil) throws
        -> SeenCatalog
    {
        let rights =
            bypassesACLs ? .unlimited : try endpoint.server.access.rights(of: secret, in: CatalogReader(view))
        return SeenCatalog(all: CatalogReader(view, within: allowance), rights: rights)
    }

    /// What stands in the catalog, as this process has applied it.
    func now<R>(_ body: (SeenCatalog) throws -> R) throws(ConsulFault) -> R {
        do { return try endpoint.service.read { try body(try seen($0)) } } catch let fault as ConsulFault {
            throw fault
        } catch {
            endpoint.service.note(failedReading: error)
            throw ConsulFault("the store cannot be read")
        }
    }

    /// Of the client, to change something.
    func rights() throws(ConsulFault) -> AccessRights {
        guard endpoint.server.access.settings.isOn else { return .unlimited }
        return try now(\.rights)
    }

    func begin(_ route: ConsulRoute) { begin(route, after: endpoint.beginnings()[...]) }

    private func begin(_ route: ConsulRoute, after beginnings: ArraySlice<CatalogCommand>) {
        if let first = beginnings.first {
            return submit(first) { [self] _ in
                begin(route, after: beginnings.dropFirst())
                endpoint.flush()
                return nil
            }
        }
        do throws(ConsulFault) {
            guard method != .OPTIONS, route.methods.contains(method.rawValue) else {
                return answerMethod(route)
            }
            for name in ["ns", "partition"] where query.contains(name) {
                let thing = name == "ns" ? "Namespaces are" : "Partitions are"
                throw ConsulFault(
                    .badRequest,
                    "Bad request: Invalid query parameter: \"\(name)\" - \(thing) a Consul Enterprise feature"
                )
            }
            if let agent { try demandAgent(agent) }
            let wanted = query.values("dc").first ?? query.values("datacenter").first
            if let wanted, !wanted.isEmpty, wanted != endpoint.server.settings.datacenter {
                var fault = ConsulFault("No path to datacenter")
                fault.isOfRead = method == .GET && path.hasPrefix("/v1/catalog/")
                throw fault
            }
            try authorize(route)
            try answer(route)
        } catch { fail(error) }
    }

    /// Whoever speaks for a node must be allowed to change it.
    private func demandAgent(_ node: String) throws(ConsulFault) {
        guard !endpoint.service.status.members.contains(where: { $0.name == node }) else {
            throw ConsulFault(.forbidden, "\(node) is a member, for which no other agent speaks")
        }
        let access = endpoint.server.access
        guard access.settings.isOn else { return }
        let rights = try now { try access.rights(of: agentSecret, in: $0.all) }
        try rights.demand(.write, .node, node, ": Missing node:write on \(node)")
    }

    private func answerMethod(_ route: ConsulRoute) {
        let allowed = [("Allow", (["OPTIONS"] + route.methods).joined(separator: ","))]
        guard method != .OPTIONS else { return respond(ConsulAnswer(headers: allowed)) }
        respond(
            ConsulAnswer(
                status: .methodNotAllowed, body: .text("method \(method.rawValue) not allowed"),
                headers: allowed))
    }

    // MARK: Reading

    /// Answers with what `read` finds; it may be called several times, and on another thread.
    ///
    /// - Parameter index: in place of what the client has said, and without asking anybody else.
    func find(beyond index: UInt64? = nil, _ read: @escaping Read) throws(ConsulFault) {
        var options = try ReadOptions(query)
        if let index { options.readHere(beyond: index) }
        self.options = options
        self.read = read
        look(options)
    }

    private func look(_ options: ReadOptions) {
        if options.isStale {
            endpoint.awaitView(self)
        } else {
            endpoint.submit(.linearizableRead, for: self)
        }
    }

    func onView(_ view: any OrderedReader, within allowance: WorkAllowance) {
        if let inspection {
            self.inspection = nil
            return answer { try inspection(try seen(view)) }
        }
        guard let read, !isOver else { return }
        do {
            let finding = try read(try seen(view, within: allowance), allowance)
            try onFinding(finding, at: try LedgerReader(view).revision())
        } catch is WorkAllowance.Spent {
            readInBackground(read)
        } catch { onNoView(error) }
    }

    private func readInBackground(_ read: @escaping Read) {
        let kept = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
        let (service, access, secret) = (endpoint.service, endpoint.server.access, secret)
        let isPretty = query.contains("pretty")
        endpoint.server.reads.submit(for: ObjectIdentifier(self)) {
            let result = Result {
                let view = try service.openView()
                defer { view.close() }
                let reader = CatalogReader(view)
                let seen = SeenCatalog(all: reader, rights: try access.rights(of: secret, in: reader))
                var finding = try read(seen, nil)
                if case .json(let value) = finding.answer.body {
                    finding.answer.body = .raw(value.encoded(isPretty: isPretty))
                    finding.answer.type = "application/json"
                }
                return (finding, try LedgerReader(view).revision())
            }
            kept.eventLoop.execute {
                let call = kept.value
                do {
                    let (finding, revision) = try result.get()
                    try call.onFinding(finding, at: revision)
                } catch { call.onNoView(error) }
                call.endpoint.flush()
            }
        }
    }

    private func onFinding(_ finding: Finding, at revision: @autoclosure () throws -> Int64) throws {
        guard !isOver, let options else { return }
        let isNew = options.index == 0 || finding.changed > 0 && UInt64(finding.changed) > options.index
        guard !isNew, !hasWaited else {
            let index = isNew ? finding.index : firstIndex ?? finding.index
            return respond(finding.answer, readAt: index, finding.tells, isStale: options.isStale)
        }
        firstIndex = firstIndex ?? finding.index
        watcher = endpoint.watch(finding.watched, after: try revision(), for: self)
        guard timer == nil else { return }
        let kept = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
        timer = endpoint.eventLoop.scheduleTask(in: options.waitWithChance) { kept.value.endWait() }
    }

    /// Something has changed that it waits for.
    func onChange() {
        watcher = nil
        if let options, !isOver { look(options) }
    }

    /// The client has waited for as long as it wants to, or the server ends.
    func endWait() {
        guard !isOver, let options else { return }
        hasWaited = true
        // Otherwise it reads already.
        guard let watcher else { return }
        endpoint.cancelWatch(watcher)
        self.watcher = nil
        look(options)
        endpoint.flush()
    }

    func onNoView(_ error: any Error) {
        if let fault = error as? ConsulFault { return fail(fault) }
        endpoint.service.note(failedReading: error)
        fail(ConsulFault("the store cannot be read"))
    }

    /// Looks at what this process has applied.
    ///
    /// - Parameter body: the answer; nil where it has asked for something else first.
    func inspect(_ body: @escaping (SeenCatalog) throws -> ConsulAnswer?) {
        inspection = body
        endpoint.awaitView(self)
    }

    private func answer(_ body: () throws -> ConsulAnswer?) {
        do {
            if let answer = try body() { respond(answer) }
        } catch let fault as ConsulFault { fail(fault) } catch { onNoView(error) }
    }

    // MARK: Changing

    /// - Parameter body: the answer; nil where it has asked for something else first.
    func submit(
        _ command: CatalogCommand, _ body: @escaping (CatalogOutcome) throws -> ConsulAnswer?
    ) {
        onOutcome = body
        endpoint.submit(.command(command.command), for: self)
    }

    /// Asks the member for something that is no command of the catalog.
    func ask(_ request: ServiceRequest, _ answer: @escaping () -> ConsulAnswer) {
        onDone = answer
        endpoint.submit(request, for: self)
    }

    var isOver: Bool { connection == nil }

    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
        switch answer {
        case .success(.ready): endpoint.awaitView(self)
        case .success(.outcome(.refused(let refusal, _) as CatalogOutcome, _)): fail(ConsulFault(refusal))
        case .success(.outcome(let outcome as CatalogOutcome, _)):
            do {
                if let answer = try onOutcome?(outcome) { respond(answer) }
            } catch let fault as ConsulFault {
                fail(fault)
            } catch { fail(ConsulFault("\(error)")) }
        case .success(.done) where onDone != nil: respond(onDone!())
        case .success: fail(ConsulFault("the service has answered something else"))
        case .failure(let error): fail(ConsulFault(error))
        }
    }

    func onStop() { connection?.breakOff() }

    // MARK: Answering

    /// What the client is told of a read: how new it is, and who says so.
    private func respond(
        _ answer: ConsulAnswer, readAt index: Int64, _ told: Finding.Told, isStale: Bool
    ) {
        let status = endpoint.status
        let isLeader = status.leaderID == status.memberID
        let contact = isStale && !isLeader ? status.leaderContact?.nanoseconds ?? 0 : 0
        var answer = answer
        answer.headers.reserveCapacity(8)
        if told == .index { answer.headers.append(("X-Consul-Index", "\(max(1, index))")) }
        if told != .nothing, told != .index {
            answer.headers += [
                ("X-Consul-Knownleader", "\(status.leaderID != 0)"),
                ("X-Consul-Lastcontact", "\(contact / 1_000_000)"),
            ]
        }
        if told == .consistency {
            let consistency = isStale ? "stale" : query.contains("consistent") ? "consistent" : "leader"
            answer.headers.append(("X-Consul-Effective-Consistency", consistency))
        }
        if told == .all || told == .consistency {
            answer.headers += [
                ("X-Consul-Index", "\(max(1, index))"),
                ("X-Consul-Query-Backend", isStreamed ? "streaming" : "blocking-query"),
            ]
        }
        respond(answer)
    }

    /// The call is over, and whoever asks answers on the connection. Nil where the client has gone.
    func takeConnection() -> HTTPConnection? {
        defer { end() }
        return connection
    }

    func respond(_ answer: ConsulAnswer) {
        auditOutcome(answer)
        guard let connection = takeConnection() else { return }
        let headers =
            answer.tellsNoPolicy
            ? answer.headers
            : [("X-Consul-Default-Acl-Policy", endpoint.server.access.settings.policy)] + answer.headers
        switch answer.body {
        case .none: connection.respond(answer.status, [], extra: headers)
        case .json(let value):
            connection.respond(
                answer.status, value.encoded(isPretty: query.contains("pretty")), type: "application/json",
                extra: headers)
        case .text(let text):
            connection.respond(
                answer.status, Array(text.utf8), type: "text/plain; charset=utf-8", extra: headers)
        case .raw(let bytes): connection.respond(answer.status, bytes, type: answer.type, extra: headers)
        }
    }

    func fail(_ fault: ConsulFault) {
        if auditEvent == nil, fault.text == ConsulFault.noToken.text { auditUnknownToken() }
        let more = fault.reason.isEmpty || !query.contains("explain") ? "" : ": " + fault.reason
        var answer = ConsulAnswer(status: fault.status, body: .text(fault.text + more))
        answer.tellsNoPolicy = fault.tellsNoPolicy
        if fault.isOfRead { answer.headers = Self.headersOfFailedRead }
        respond(answer)
    }

    /// So servers from 1.10 on say that an answer about a service was waited for.
    private var isStreamed: Bool { firstIndex != nil && path.hasPrefix("/v1/health/service/") }

    private static let headersOfFailedRead = [
        ("X-Consul-Index", "1"), ("X-Consul-Knownleader", "false"), ("X-Consul-Lastcontact", "0"),
        ("X-Consul-Query-Backend", "blocking-query"),
    ]

    /// The client is gone.
    func abandon() {
        auditOutcome(nil)
        end()
        endpoint.flush()
    }

    private func end() {
        connection = nil
        timer?.cancel()
        if let watcher { endpoint.cancelWatch(watcher) }
        (watcher, read, onOutcome, inspection, onDone) = (nil, nil, nil, nil, nil)
    }
}
