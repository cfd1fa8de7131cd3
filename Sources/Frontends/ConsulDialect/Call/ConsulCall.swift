import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1
import Synchronization

/// The life cycle of one request, until it has its response or its client has gone. Lives on its connection's event loop.
///
/// `RequestAdmission` checks the request, and `RequestRouter` passes it to a handler. The handler responds, starts a query,
/// or submits a command and waits for the outcome.
///
/// A call responds at most once. The closures that it stores may refer to it, so `end` drops them.
final class ConsulCall: ServiceCaller, TurnReader {
    /// Where the response goes.
    enum Destination {
        case http(HTTPConnection)
        case rpc(any Channel, respond: (ConsulAnswer) -> Void)
    }

    /// Returns the response, or nil if it has started another step that will respond.
    typealias OutcomeHandler = (CatalogOutcome) throws -> ConsulAnswer?

    /// Marks a request whose failure cannot have changed the client's data: a linearizable read, or the creation of
    /// the initial state.
    static let readTag: Int = 1

    let endpoint: ConsulEndpoint
    let request: ConsulRequest
    var caller: Caller
    /// Nil when the call is over.
    private var destination: Destination?
    /// Tells the pool that the client has gone.
    let isAbandoned = Atomic(false)
    /// The state of `HandlerRunner`.
    var execution: HandlerRunner.State
    /// The state of `QueryRunner`.
    var blockingQuery = BlockingQuery()
    /// The state of `WritePreconditions`.
    var preconditions = WritePreconditions.State()
    /// The index in the operator's file that resets the ACL bootstrap. Reading the file deletes it.
    var bootstrapReset: UInt64?
    /// The state of `CallAudit`. Set while an administrative request awaits its outcome.
    var auditEvent: AuditEvent?
    /// Set while the call waits for a view on behalf of `CallerStore`.
    var inspection: CallerStore.Inspection?
    private var onOutcome: OutcomeHandler?
    /// Makes the response to a request that is not a command.
    private var onDone: (() -> ConsulAnswer)?
    private var submittedAt: NIODeadline?

    init(
        _ request: ConsulRequest, headers: HTTPHeaders, from address: ClientLabel,
        respondingTo destination: Destination, _ endpoint: ConsulEndpoint
    ) {
        self.endpoint = endpoint
        self.request = request
        self.destination = destination
        caller = Caller(headers, request.query, from: address, at: endpoint.server)
        execution = HandlerRunner.State(usesPool: request.isLarge)
    }

    var isOver: Bool { destination == nil }

    var origin: ClientOrigin {
        let channel: (any Channel)? =
            switch destination {
            case .http(let connection)?: connection.channel
            case .rpc(let channel, _)?: channel
            case nil: nil
            }
        return ClientOrigin(of: channel, isEncrypted: false)
    }

    /// Nil for an RPC, and when the call is over.
    var connection: HTTPConnection? {
        if case .http(let connection)? = destination { connection } else { nil }
    }

    private var runner: HandlerRunner { HandlerRunner(call: self) }
    private var audit: CallAudit { CallAudit(call: self) }
    private var checks: WritePreconditions { WritePreconditions(call: self) }
    private var traffic: ClientTraffic { endpoint.server.settings.authorizer.traffic }

    func begin(_ route: ConsulRoute) {
        checks.begin(route)
        RequestAdmission(call: self).begin(route)
    }

    // MARK: Submitting

    /// - Parameter preconditions: in addition to the rows that the request's checks have read.
    func submit(
        _ command: CatalogCommand, tag: Int = 0, requiring preconditions: [Precondition] = [],
        _ body: @escaping OutcomeHandler
    ) {
        guard
            let entry: Command = tag == Self.readTag
                ? command.command : checks.attach(to: command.command, preconditions)
        else { return }
        // The initial state and renewals do not count as the client's writes.
        let isCounted: Bool = if case .renewSession = command { false } else { tag != Self.readTag }
        let write: ServiceRequest =
            isCounted ? traffic.request(for: entry, from: caller.label(at: endpoint.server)) : .command(entry)
        runner.perform { [self] in
            if !isOver { onOutcome = CheckRelinker(call: self).relinkingChecks(after: command, then: body) }
            if tag != Self.readTag { submittedAt = .now() }
            endpoint.submit(write, for: self, tag: tag)
        }
    }

    /// Calls `body` for each step of the outcome.
    func submit(_ restore: SessionRestore, _ body: @escaping OutcomeHandler) {
        guard let entry: Command = checks.attach(to: restore.command) else { return }
        let write: ServiceRequest = traffic.request(for: entry, from: caller.label(at: endpoint.server))
        runner.perform { [self] in
            if !isOver { onOutcome = body }
            endpoint.submit(write, for: self)
        }
    }

    /// Asks the member for an operation that is not a command of Consul's state machine.
    func ask(_ operation: ServiceRequest, _ answer: @escaping () -> ConsulAnswer) {
        guard !checks.catchUpIfBehind() else { return }
        runner.perform { [self] in
            if !isOver { onDone = answer }
            endpoint.submit(operation, for: self)
        }
    }

    // MARK: Events

    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
        blockingQuery.awaitsLinearizableRead = false
        if let start: NIODeadline = submittedAt.take() {
            let isKey: Bool = request.path.hasPrefix("/v1/kv/") || request.path.hasPrefix(FencedPath.prefix)
            endpoint.server.writeLatencies.record(.now() - start, isKey: isKey)
        }
        guard !checks.repeatsRequest(after: answer, tag: tag) else { return }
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
        case .failure(let error) where tag == Self.readTag || tag == WritePreconditions.catchUpTag:
            let hasLeader: Bool = endpoint.service.status.leaderID != 0 && !endpoint.server.quorum.isLost
            fail(ConsulFault(ofRead: error, hasLeader: hasLeader))
        case .failure(let error): fail(ConsulFault(error))
        }
    }

    func onView(_ view: any OrderedReader, within allowance: WorkAllowance) {
        guard let inspection else { return QueryRunner(call: self).onView(view, within: allowance) }
        self.inspection = nil
        runner.run(in: view, within: allowance) { [self] in
            if let answer = try CallerStore(call: self).read(inspection) { respond(answer) }
        }
    }

    func onNoView(_ error: any Error) {
        blockingQuery.sharedRead?.abandonEvaluation()
        if let fault = error as? ConsulFault { return fail(fault) }
        endpoint.service.note(failedReading: error)
        fail(ConsulFault("the store cannot be read"))
    }

    func onStop() {
        switch destination {
        case .http(let connection)?: connection.breakOff()
        case .rpc(let channel, _)?: channel.close(promise: nil)
        case nil: break
        }
    }

    // MARK: Responding

    func respond(_ answer: ConsulAnswer) {
        if let budget: RequestBudget = runner.budget {
            // The budget remembers a response that is too large, and the handler fails when it returns.
            guard let answer = try? runner.encoded(answer, within: budget) else { return }
            return runner.perform { [self] in respond(answer) }
        }
        audit.logOutcome(answer)
        switch end() {
        case .http(let connection)?: send(answer, on: connection)
        case .rpc(_, let respond)?: respond(answer)
        case nil: break
        }
    }

    /// Sends an empty response, or the error. Call it on the event loop.
    func respond(after work: EventLoopFuture<Void>) { respond(with: work.map { nil }) }

    /// As `respond(after:)`, with a body unless it is nil.
    func respond(with work: EventLoopFuture<JSONValue?>) {
        let call = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
        let server: ConsulServer = endpoint.server
        work.whenComplete { (result: Result<JSONValue?, any Error>) in
            server.unlessStopped {
                call.eventLoop.execute {
                    do {
                        call.value.respond(try result.get().map { .json($0) } ?? ConsulAnswer())
                    } catch { call.value.fail(error as? ConsulFault ?? ConsulFault("\(error)")) }
                    call.value.endpoint.flush()
                }
            }
        }
    }

    func fail(_ fault: ConsulFault) {
        // The token may have just been created through another member.
        if fault.status == .forbidden, checks.catchUpIfPossible() { return }
        if !runner.isRunning { audit.logRefusal(fault) }
        var more = fault.reason.isEmpty || !request.query.contains("explain") ? "" : ": " + fault.reason
        if fault.text == ConsulFault.noLeader.text, request.path == "/v1/snapshot",
            blockingQuery.options?.isStale == false
        {
            more += ". Use another server, or save the data that this one has with -stale (?stale over HTTP)"
        }
        var answer = ConsulAnswer(status: fault.status, body: .text(fault.text + more))
        answer.tellsNoPolicy = fault.tellsNoPolicy
        if fault.isOfRead { answer.headers = Self.headersOfFailedRead }
        if caller.agent != nil, fault.text == ConsulFault.noLeader.text {
            answer.headers.append((RemoteAgent.noQuorumHeader, "true"))
        }
        respond(answer)
    }

    private static let headersOfFailedRead = [
        ("X-Consul-Index", "1"), ("X-Consul-Knownleader", "false"), ("X-Consul-Lastcontact", "0"),
        ("X-Consul-Query-Backend", "blocking-query"),
    ]

    private func send(_ answer: ConsulAnswer, on connection: HTTPConnection) {
        let headers =
            answer.tellsNoPolicy
            ? answer.headers
            : [("X-Consul-Default-Acl-Policy", endpoint.server.access.settings.policy)] + answer.headers
        switch answer.body {
        case .none: connection.respond(answer.status, [], extra: headers)
        case .json(let value):
            connection.respond(
                answer.status, value.encoded(isPretty: request.isPretty), type: "application/json",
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

    // MARK: Ending

    /// Ends the call, so that a handler can stream its response. Returns nil if the client has gone.
    func takeConnection() -> HTTPConnection? {
        defer { end() }
        return connection
    }

    /// The client has gone.
    func abandon() {
        isAbandoned.store(true, ordering: .relaxed)
        audit.logOutcome(nil)
        end()
        endpoint.flush()
    }

    /// Returns the destination, unless the call was over already.
    @discardableResult private func end() -> Destination? {
        let destination: Destination? = self.destination.take()
        QueryRunner(call: self).cancel()
        (onOutcome, inspection, onDone) = (nil, nil, nil)
        return destination
    }
}
