import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1
import Synchronization

/// One request, until it is answered or its client has gone. Lives on its connection's event loop.
///
/// A route's handler, and a closure passed to `inspect` or `find`, runs within a `RequestBudget`. If the
/// budget of the event loop runs out, it runs again from its start on the `RequestPool`. So a handler acts
/// only through `respond`, `submit`, `ask`, `find` and `inspect`: these record the action, and the event loop
/// performs it after the handler has returned. Any other side effect must come after the handler's last read.
final class ConsulCall: ServiceCaller, TurnReader {
    /// One run of a handler.
    private final class Attempt {
        /// Nil if each read opens a view of its own.
        let view: (any OrderedReader)?
        let budget: RequestBudget
        var actions: [() -> Void] = []

        init(_ view: (any OrderedReader)?, _ budget: RequestBudget) {
            (self.view, self.budget) = (view, budget)
        }
    }

    /// The work that a handler may do on the event loop.
    private static let handlerUnits: Int = 256
    /// A request whose target or body is longer than this is parsed on the pool.
    private static let maxEventLoopBytes: (target: Int, body: Int) = (4 << 10, 16 << 10)
    /// Handlers compare each `tag` and `node-meta` parameter with each row.
    static let maxQueryParameters: Int = 256

    let endpoint: ConsulEndpoint
    let query: QueryParameters
    let method: HTTPMethod
    let path: String
    let body: [UInt8]
    /// What the client shows to say who it is; empty for nothing.
    let secret: String
    /// As `secret`, but empty if the client sent none and got the default token of its client agent.
    let presentedSecret: String
    /// Whether this process asks for it, by what stands in its files.
    let isOwn: Bool
    let enterpriseFault: ConsulFault?
    /// The node whose agent, which has no data of its own, hands the request on.
    let agent: String?
    let agentSecret: String
    /// The nonce of the `ClusterFormation` that the agent keeps to.
    let agentCluster: UInt64?
    /// Whether that agent has to show its token with every request.
    let isAgentUnverified: Bool
    /// Whether that agent would run a program as a check.
    let agentRunsScripts: Bool
    /// Nil when it is over.
    private var connection: HTTPConnection?
    /// Takes the place of `connection` for a request that has arrived in another protocol.
    var receiver: (channel: any Channel, respond: (ConsulAnswer) -> Void)?
    private var options: ReadOptions?
    private var read: Read?
    /// Finds the indexes of `read` without its body, for a query that can do that cheaply.
    private var readIndexes: ((SeenCatalog) throws -> Finding)?
    private var sharedRead: SharedRead?
    private var onOutcome: ((CatalogOutcome) throws -> ConsulAnswer?)?
    /// The answer to a request that is no command.
    private var onDone: (() -> ConsulAnswer)?
    var inspection: ((SeenCatalog) throws -> ConsulAnswer?)?
    private var watcher: WatcherID?
    private var timer: Scheduled<Void>?
    /// The index that was found first, where the answer has waited.
    private var firstIndex: Int64?
    private var hasWaited = false
    private var awaitsLinearizableRead: Bool = false
    private var submittedAt: NIODeadline?
    /// The key of a `/v1/kv/` request, if it is not valid UTF-8.
    var binaryKey: [UInt8]?
    /// Set while a handler runs. Only the thread that runs the handler uses it.
    private var attempt: Attempt?
    /// Whether the request is known to be too costly for the event loop.
    private var usesPool: Bool
    private var poolScope: RequestPool.Scope = .all
    private let isAbandoned: Atomic<Bool> = Atomic(false)
    /// Set while an administrative request awaits its outcome.
    var auditEvent: AuditEvent?
    /// Whether an administrator of another API has been authorized for this cluster-wide operation.
    var bypassesACLs: Bool = false
    /// Whether the request is about the agent's services and checks, and has the agent's recovery token.
    var hasRecoveryToken: Bool = false
    /// The address of the connection, for `ClientTraffic`.
    var anonymousClient: ClientLabel = ClientOrigin.unknown.label
    /// The accessor ID of the request's token, once a write has been authorized with it.
    var accessor: String = ""
    var origin: ClientOrigin {
        ClientOrigin(of: connection?.channel ?? receiver?.channel, isEncrypted: false)
    }

    init(
        _ head: HTTPRequestHead, path: String, _ body: [UInt8], on connection: HTTPConnection?,
        _ endpoint: ConsulEndpoint
    ) {
        self.connection = connection
        self.endpoint = endpoint
        self.body = body
        usesPool =
            head.uri.utf8.count > Self.maxEventLoopBytes.target || body.count > Self.maxEventLoopBytes.body
        method = head.method
        self.path = path
        query = QueryParameters(uri: head.uri)
        secret = Self.secret(query, head.headers)
        presentedSecret = head.headers.contains(name: RemoteAgent.defaultTokenHeader) ? "" : secret
        isOwn = head.headers.first(name: ConsulServer.markHeader) == endpoint.server.ownMark
        agent = head.headers.first(name: RemoteAgent.nodeHeader).flatMap { $0.isEmpty ? nil : $0 }
        agentRunsScripts = head.headers.first(name: RemoteAgent.scriptsHeader) == "on"
        isAgentUnverified = agent != nil && head.headers.contains(name: RemoteAgent.unverifiedHeader)
        agentCluster =
            agent == nil
            ? nil : head.headers.first(name: RemoteAgent.clusterHeader).flatMap { UInt64($0, radix: 16) }
        agentSecret = head.headers.first(name: RemoteAgent.tokenHeader) ?? ""
        enterpriseFault = head.headers.enterpriseFault
    }

    static func secret(_ query: QueryParameters, _ headers: HTTPHeaders) -> String {
        if let token = query.values("token").first, !token.isEmpty { return token }
        if let token = headers.first(name: "x-consul-token"), !token.isEmpty { return token }
        let parts = headers.first(name: "authorization")?.split(separator: " ") ?? []
        return parts.count == 2 && parts[0].lowercased() == "bearer" ? String(parts[1]) : ""
    }

    // MARK: Rights

    /// The catalog as the client sees it in a view.
    private func seen(_ view: any OrderedReader, within budget: RequestBudget) throws -> SeenCatalog {
        var seen = try SeenCatalog(
            view, for: bypassesACLs || hasRecoveryToken ? nil : secret, endpoint.server.access, within: budget
        )
        if hasRecoveryToken { seen.rights = .agentRecovery }
        // A write has one handler at a time, so no other thread uses the property.
        if method != .GET, !seen.rights.isUnlimited { accessor = seen.rights.accessor }
        return seen
    }

    /// What stands in the catalog, as this process has applied it.
    func now<R>(_ body: (SeenCatalog) throws -> R) throws(ConsulFault) -> R {
        let budget = attempt?.budget ?? .unlimited
        do {
            if let view = attempt?.view { return try body(try seen(view, within: budget)) }
            return try endpoint.service.read { try body(try seen($0, within: budget)) }
        } catch let fault as ConsulFault {
            throw fault
        } catch is WorkAllowance.Spent {
            throw Self.overBudget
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

    // MARK: Running handlers

    /// Ends a handler whose budget has run out. No client sees it, because `RequestBudget.enforce` replaces
    /// it.
    private static let overBudget: ConsulFault = ConsulFault("the request has exceeded its budget")

    /// Charges for work that a handler does outside of a view of the store.
    func charge(units: Int) throws(ConsulFault) {
        do { try attempt?.budget.charge(units: units) } catch { throw Self.overBudget }
    }

    func dispatch(_ route: ConsulRoute) throws(ConsulFault) {
        if case .key = route, query.contains("keys") { poolScope = .discardingValues }
        if case .operators(.snapshot) = route { poolScope = .unlimited }
        sharedRead = SharedRead(route, of: self, acceptsGzip: connection?.acceptsGzip == true)
        guard !route.needsEventLoop else { return try answer(route) }
        if method != .GET, route.readsBeforeWriting {
            return inspectLinearizably { [self] _ in
                try answer(route)
                return nil
            }
        }
        run(in: nil, within: WorkAllowance(units: Self.handlerUnits)) { [self] in try answer(route) }
    }

    private func run(
        in view: (any OrderedReader)?, within allowance: WorkAllowance, _ handler: @escaping () throws -> Void
    ) {
        if !usesPool {
            do {
                let actions = try actions(of: handler, Attempt(view, RequestBudget(onEventLoop: allowance)))
                for action in actions { action() }
                return
            } catch is WorkAllowance.Spent {} catch { return onNoView(error) }
        }
        runOnPool { [self] in
            try actions(of: handler, Attempt($0, $1))
        } then: {
            for action in $0 { action() }
        }
    }

    private func actions(of handler: () throws -> Void, _ attempt: Attempt) throws -> [() -> Void] {
        self.attempt = attempt
        defer { self.attempt = nil }
        try attempt.budget.enforce(handler)
        return attempt.actions
    }

    /// Runs `job` on a worker thread and `finish` on the event loop.
    ///
    /// While the job runs, the event loop may end the call, which changes only properties that no job reads.
    /// The compiler cannot see this, hence `nonisolated(unsafe)`.
    private func runOnPool<Value>(
        _ job: @escaping (any OrderedReader, RequestBudget) throws -> Value,
        then finish: @escaping (Value) throws -> Void
    ) {
        usesPool = true
        nonisolated(unsafe) let (call, job, finish) = (self, job, finish)
        let (eventLoop, isRead) = (endpoint.eventLoop, method == .GET)
        endpoint.server.pool.run(
            in: isRead ? .reads : .writes, scope: poolScope, isAdmitted: firstIndex != nil,
            deliveringTo: eventLoop
        ) {
            view, budget -> Value in
            // A write takes effect even if its client does not wait for the response.
            guard isRead else { return try job(view, budget) }
            if call.isAbandoned.load(ordering: .relaxed) { throw RequestPool.disconnected }
            budget.isCancelled = { call.isAbandoned.load(ordering: .relaxed) }
            return try job(view, budget)
        } completion: { outcome in
            nonisolated(unsafe) let outcome = outcome
            eventLoop.execute {
                do { try finish(try outcome.get()) } catch { call.onNoView(error) }
                call.endpoint.flush()
            }
        }
    }

    /// Performs an action at once, or records it if a handler is running.
    func perform(_ action: @escaping () -> Void) {
        if let attempt { attempt.actions.append(action) } else { action() }
    }

    /// Checks the size of a response and encodes it, so that the budget and the current thread bear the cost.
    private func encoded(_ answer: ConsulAnswer, within budget: RequestBudget) throws -> ConsulAnswer {
        try budget.check(answer, isPretty: isPretty)
        guard case .json(let value) = answer.body else { return answer }
        var answer = answer
        (answer.body, answer.type) = (.raw(value.encoded(isPretty: isPretty)), "application/json")
        return answer
    }

    // MARK: Reading

    /// Answers with what `read` finds; it may be called several times, and on another thread.
    ///
    /// - Parameter index: in place of what the client has said, and without asking anybody else.
    func find(beyond index: UInt64? = nil, _ read: @escaping Read) throws(ConsulFault) {
        var options = try ReadOptions(query)
        if let index { options.readHere(beyond: index) }
        perform { [self, options] in
            guard !isOver else { return }
            self.options = options
            self.read = read
            look(options)
        }
    }

    /// As `find`, for a query about one service. A blocking query that has to wait makes no response meanwhile.
    func find(about service: String, _ answer: @escaping @Sendable (SeenCatalog) throws -> ConsulAnswer)
        throws(ConsulFault)
    {
        perform { [self] in readIndexes = { try Self.finding(ConsulAnswer(), about: service, in: $0) } }
        try find { (reader: SeenCatalog, _: WorkAllowance?) in
            try Self.finding(try answer(reader), about: service, in: reader)
        }
    }

    /// Marks a request whose failure cannot have changed the client's data: a linearizable read, or the creation of
    /// the initial state.
    static let readTag: Int = 1

    private func look(_ options: ReadOptions) {
        sharedRead?.restart()
        if options.isStale, !endpoint.isAwaitingData {
            endpoint.awaitView(self)
        } else {
            awaitsLinearizableRead = true
            endpoint.noteLinearizableRead(of: self)
            endpoint.submit(.linearizableRead, for: self, tag: Self.readTag)
        }
    }

    var isBlockingQuery: Bool { options?.index ?? 0 > 0 }

    /// Fails a query that waits for a quorum or for a change, unless it is `stale`. A lock's holder takes the silence of
    /// its blocking query to mean that it still has the lock.
    func onQuorumLost() {
        guard !isOver, awaitsLinearizableRead || watcher != nil && options?.isStale == false else { return }
        fail(.noLeader)
    }

    func onView(_ view: any OrderedReader, within allowance: WorkAllowance) {
        if let inspection {
            self.inspection = nil
            return run(in: view, within: allowance) { [self] in
                if let answer = try now(inspection) { respond(answer) }
            }
        }
        guard var read, !isOver else { return }
        do {
            if let readIndexes, !hasWaited, let index: UInt64 = options?.index, index > 0 {
                let finding: Finding = try readIndexes(
                    try seen(view, within: RequestBudget(onEventLoop: allowance)))
                guard finding.isNewer(than: index) else {
                    return try onFinding(finding, at: try LedgerReader(view).revision())
                }
            }
            switch try sharedRead?.next(
                for: self, read, in: try seen(view, within: RequestBudget(onEventLoop: allowance)),
                index: options?.index ?? 0, hasWaited: hasWaited)
            {
            case .use(let finding, let revision): return try onFinding(finding, at: revision)
            case .wait: return
            case .evaluate(let sharing): read = sharing
            case nil: break
            }
        } catch is WorkAllowance.Spent { usesPool = true } catch { return onNoView(error) }
        guard !usesPool else { return readInBackground(read) }
        do {
            let budget = RequestBudget(onEventLoop: allowance)
            let finding = try budget.enforce { try read(try seen(view, within: budget), allowance) }
            try budget.check(finding.answer, isPretty: query.contains("pretty"))
            try onFinding(finding, at: try LedgerReader(view).revision())
        } catch is WorkAllowance.Spent {
            readInBackground(read)
        } catch { onNoView(error) }
    }

    private func readInBackground(_ read: @escaping Read) {
        runOnPool { [self] view, budget -> (finding: Finding, revision: Int64) in
            var finding = try read(try seen(view, within: budget), nil)
            finding.answer = try encoded(finding.answer, within: budget)
            return (finding, try LedgerReader(view).revision())
        } then: { [self] found in
            try onFinding(found.finding, at: found.revision)
        }
    }

    private func onFinding(_ finding: Finding, at revision: @autoclosure () throws -> Int64) throws {
        guard !isOver, let options else { return }
        let isNew = options.index == 0 || finding.isNewer(than: options.index)
        guard !isNew, !hasWaited else {
            guard finding.hasBody else { return endpoint.awaitView(self) }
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
        sharedRead?.abandonEvaluation()
        if let fault = error as? ConsulFault { return fail(fault) }
        endpoint.service.note(failedReading: error)
        fail(ConsulFault("the store cannot be read"))
    }

    // MARK: Changing

    /// - Parameter body: the answer; nil where it has asked for something else first.
    func submit(
        _ command: CatalogCommand, tag: Int = 0, _ body: @escaping (CatalogOutcome) throws -> ConsulAnswer?
    ) {
        let request = tag == Self.readTag ? .command(command.command) : request(for: command)
        perform { [self] in
            if !isOver { onOutcome = relinkingChecks(after: command, then: body) }
            if tag != Self.readTag { submittedAt = .now() }
            endpoint.submit(request, for: self, tag: tag)
        }
    }

    /// Calls `body` for each step of the outcome.
    func submit(_ restore: SessionRestore, _ body: @escaping (CatalogOutcome) throws -> ConsulAnswer?) {
        let request: ServiceRequest = request(for: restore)
        perform { [self] in
            if !isOver { onOutcome = body }
            endpoint.submit(request, for: self)
        }
    }

    /// Asks the member for something that is no command of the catalog.
    func ask(_ request: ServiceRequest, _ answer: @escaping () -> ConsulAnswer) {
        perform { [self] in
            if !isOver { onDone = answer }
            endpoint.submit(request, for: self)
        }
    }

    var isOver: Bool { connection == nil && receiver == nil }

    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
        awaitsLinearizableRead = false
        if let start: NIODeadline = submittedAt.take() {
            let isKey: Bool = path.hasPrefix("/v1/kv/") || path.hasPrefix(FencedPath.prefix)
            endpoint.server.writeLatencies.record(.now() - start, isKey: isKey)
        }
        switch answer {
        case .success(.ready): endpoint.awaitView(self)
        case .success(.outcome(.refused(let refusal, _) as CatalogOutcome, _)): fail(ConsulFault(refusal))
        case .success(.outcome(let outcome as CatalogOutcome, _)):
            do {
                if let answer = try onOutcome?(outcome) { respond(answer) }
            } catch let fault as ConsulFault {
                fail(fault)
            } catch { fail(ConsulFault("\(error)")) }
        case .success(.outcome(let outcome as SessionRestore.Outcome, let slot)):
            for step in outcome.steps { receive(.success(.outcome(step, slot: slot)), tag: tag) }
        case .success(.done) where onDone != nil: respond(onDone!())
        case .success: fail(ConsulFault("internal error: unexpected result"))
        case .failure(let error) where tag == Self.readTag:
            let hasLeader: Bool = endpoint.service.status.leaderID != 0 && !endpoint.server.quorum.isLost
            fail(ConsulFault(ofRead: error, hasLeader: hasLeader))
        case .failure(let error): fail(ConsulFault(error))
        }
    }

    func onStop() {
        connection?.breakOff()
        receiver?.channel.close(promise: nil)
    }

    // MARK: Answering

    /// One year in nanoseconds, for data whose age is unknown. It is below the default `max_stale` of HashiCorp's agents,
    /// so that their DNS keeps working without a leader.
    private static let unknownAge: UInt64 = 31_536_000_000_000_000

    /// What the client is told of a read: how new it is, and who says so.
    private func respond(
        _ answer: ConsulAnswer, readAt index: Int64, _ told: Finding.Told, isStale: Bool
    ) {
        let status = endpoint.status
        let isLeader = status.leaderID == status.memberID
        let contact = isStale && !isLeader ? status.leaderContact?.nanoseconds ?? Self.unknownAge : 0
        var answer = answer
        answer.headers.reserveCapacity(8)
        if told == .index { answer.headers.append(("X-Consul-Index", "\(max(1, index))")) }
        if told != .nothing, told != .index {
            answer.headers.append(("X-Consul-Knownleader", String(status.leaderID != 0)))
            answer.headers.append(("X-Consul-Lastcontact", String(contact / 1_000_000)))
        }
        if told == .consistency {
            let consistency = isStale ? "stale" : query.contains("consistent") ? "consistent" : "leader"
            answer.headers.append(("X-Consul-Effective-Consistency", consistency))
        }
        if told == .all || told == .consistency {
            answer.headers.append(("X-Consul-Index", String(max(1, index))))
            answer.headers.append(("X-Consul-Query-Backend", isStreamed ? "streaming" : "blocking-query"))
        }
        respond(answer)
    }

    /// The call is over, and whoever asks answers on the connection. Nil where the client has gone.
    func takeConnection() -> HTTPConnection? {
        defer { end() }
        return connection
    }

    func respond(_ answer: ConsulAnswer) {
        if let attempt {
            // The budget remembers a response that is too large, and the attempt fails when the handler
            // returns.
            guard let answer = try? encoded(answer, within: attempt.budget) else { return }
            return attempt.actions.append { [self] in respond(answer) }
        }
        auditOutcome(answer)
        if let receiver {
            end()
            return receiver.respond(answer)
        }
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
        case .pieces(let pieces):
            connection.respond(answer.status, pieces: pieces, type: answer.type, extra: headers)
        case .shared(let body):
            connection.respond(answer.status, shared: body, type: answer.type, extra: headers)
        }
    }

    func fail(_ fault: ConsulFault) {
        if attempt == nil, auditEvent == nil, fault.text == ConsulFault.noToken.text { auditUnknownToken() }
        if attempt == nil { auditIfDenied(fault) }
        var more = fault.reason.isEmpty || !query.contains("explain") ? "" : ": " + fault.reason
        if fault.text == ConsulFault.noLeader.text, path == "/v1/snapshot", options?.isStale == false {
            more += ". Use another server, or save the data that this one has with -stale (?stale over HTTP)"
        }
        var answer = ConsulAnswer(status: fault.status, body: .text(fault.text + more))
        answer.tellsNoPolicy = fault.tellsNoPolicy
        if fault.isOfRead { answer.headers = Self.headersOfFailedRead }
        if agent != nil, fault.text == ConsulFault.noLeader.text {
            answer.headers.append((RemoteAgent.noQuorumHeader, "true"))
        }
        respond(answer)
    }

    /// Consul 1.10 and later stream every blocking query about a service, even one that need not wait.
    private var isStreamed: Bool { (options?.index ?? 0) > 0 && path.hasPrefix("/v1/health/service/") }

    private static let headersOfFailedRead = [
        ("X-Consul-Index", "1"), ("X-Consul-Knownleader", "false"), ("X-Consul-Lastcontact", "0"),
        ("X-Consul-Query-Backend", "blocking-query"),
    ]

    /// The client is gone.
    func abandon() {
        isAbandoned.store(true, ordering: .relaxed)
        auditOutcome(nil)
        end()
        endpoint.flush()
    }

    private func end() {
        (connection, receiver) = (nil, nil)
        timer?.cancel()
        if let watcher { endpoint.cancelWatch(watcher) }
        (watcher, read, onOutcome, inspection, onDone) = (nil, nil, nil, nil, nil)
    }
}
