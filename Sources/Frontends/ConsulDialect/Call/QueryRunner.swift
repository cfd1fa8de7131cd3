import Coordination
import Endpoints
import HTTP
import NIOCore

/// Runs a call's `BlockingQuery`: reads at the requested consistency, watches for a change, and responds.
///
/// Unless the query is `stale`, every read waits for a linearizable view, also after a change and after a timeout.
struct QueryRunner: CallScoped {
    /// One year in nanoseconds, for data whose age is unknown. It is below the default `max_stale` of HashiCorp's agents,
    /// so that their DNS keeps working without a leader.
    private static let unknownAge: UInt64 = 31_536_000_000_000_000

    let call: ConsulCall

    // MARK: For handlers

    /// Responds with what `read` finds.
    ///
    /// - Parameter index: Replaces the client's index, and makes the query `stale`.
    func find(beyond index: UInt64? = nil, _ read: @escaping BlockingQuery.Read) throws(ConsulFault) {
        var options = try ReadOptions(request.query)
        if let index { options.readHere(beyond: index) }
        runner.perform { [self, options] in
            guard !call.isOver else { return }
            call.blockingQuery.start(read, options)
            requestView(options)
        }
    }

    /// As `find`, for a query about one service. A blocking query that has to wait makes no response meanwhile.
    func find(about service: String, _ answer: @escaping @Sendable (SeenCatalog) throws -> ConsulAnswer)
        throws(ConsulFault)
    {
        runner.perform { [self] in
            call.blockingQuery.readIndexes = { try Finding(ConsulAnswer(), about: service, in: $0) }
        }
        try find { (reader: SeenCatalog, _: WorkAllowance?) in
            try Finding(try answer(reader), about: service, in: reader)
        }
    }

    /// Compiles the `filter` parameter for elements that have the fields of `sample`.
    func filter(of sample: JSONValue) throws(ConsulFault) -> RequestFilter {
        guard let text = request.query.values("filter").first, !text.isEmpty else {
            return RequestFilter(expression: nil)
        }
        try runner.charge(
            units: text.contains("matches") ? Pattern.compilationUnits(of: text) : text.utf8.count / 4)
        do { return RequestFilter(expression: try Filter(text, of: sample)) } catch {
            var fault = ConsulFault("Failed to create boolean expression evaluator: \(error.text)")
            fault.isOfRead = true
            throw fault
        }
    }

    /// The order that the `near` parameter asks for.
    var nearness: Nearness {
        let name: String = request.query.values("near").first ?? ""
        return Nearness(node: name == "_agent" ? nodeName : name)
    }

    // MARK: Reading

    private func requestView(_ options: ReadOptions) {
        call.blockingQuery.sharedRead?.restart()
        if options.isStale, !endpoint.isAwaitingData {
            endpoint.awaitView(call)
        } else {
            call.blockingQuery.awaitsLinearizableRead = true
            endpoint.noteLinearizableRead(of: call)
            endpoint.submit(.linearizableRead, for: call, tag: ConsulCall.readTag)
        }
    }

    func onView(_ view: any OrderedReader, within allowance: WorkAllowance) {
        guard var read = call.blockingQuery.read, !call.isOver else { return }
        let (index, hasWaited) = (call.blockingQuery.index, call.blockingQuery.hasWaited)
        do {
            if let readIndexes = call.blockingQuery.readIndexes, !hasWaited, index > 0 {
                let finding: Finding = try readIndexes(
                    try store.seen(view, within: RequestBudget(onEventLoop: allowance)))
                guard finding.isNewer(than: index) else {
                    return try onFinding(finding, at: try LedgerReader(view).revision())
                }
            }
            switch try call.blockingQuery.sharedRead?.next(
                for: call, read, in: try store.seen(view, within: RequestBudget(onEventLoop: allowance)),
                index: index, hasWaited: hasWaited)
            {
            case .use(let finding, let revision): return try onFinding(finding, at: revision)
            case .wait: return
            case .evaluate(let sharing): read = sharing
            case nil: break
            }
        } catch is WorkAllowance.Spent {
            call.execution.usesPool = true
        } catch { return call.onNoView(error) }
        guard !call.execution.usesPool else { return readOnPool(read) }
        do {
            let budget = RequestBudget(onEventLoop: allowance)
            let finding = try budget.enforce { try read(try store.seen(view, within: budget), allowance) }
            try budget.check(finding.answer, isPretty: request.isPretty)
            try onFinding(finding, at: try LedgerReader(view).revision())
        } catch is WorkAllowance.Spent {
            readOnPool(read)
        } catch { call.onNoView(error) }
    }

    private func readOnPool(_ read: @escaping BlockingQuery.Read) {
        runner.runOnPool { [self] view, budget -> (finding: Finding, revision: Int64) in
            var finding = try read(try store.seen(view, within: budget), nil)
            finding.answer = try runner.encoded(finding.answer, within: budget)
            return (finding, try LedgerReader(view).revision())
        } then: { [self] found in
            try onFinding(found.finding, at: found.revision)
        }
    }

    private func onFinding(_ finding: Finding, at revision: @autoclosure () throws -> Int64) throws {
        guard !call.isOver, let options: ReadOptions = call.blockingQuery.options else { return }
        switch call.blockingQuery.onFinding(finding) {
        case .respond(let index):
            respond(finding.answer, readAt: index, finding.tells, isStale: options.isStale)
        case .readAgain: endpoint.awaitView(call)
        case .wait:
            call.blockingQuery.watcher = endpoint.watch(finding.watched, after: try revision(), for: call)
            guard call.blockingQuery.timer == nil else { return }
            let kept = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
            call.blockingQuery.timer = endpoint.eventLoop.scheduleTask(in: options.waitWithChance) {
                kept.value.endWait()
            }
        }
    }

    // MARK: Waiting

    /// Something in the watched range has changed.
    func onChange() {
        call.blockingQuery.watcher = nil
        if let options: ReadOptions = call.blockingQuery.options, !call.isOver { requestView(options) }
    }

    /// The client's wait time is over, or the server is shutting down.
    func endWait() {
        guard !call.isOver, let options: ReadOptions = call.blockingQuery.options,
            let watcher: WatcherID = call.blockingQuery.endWait()
        else { return }
        endpoint.cancelWatch(watcher)
        requestView(options)
        endpoint.flush()
    }

    /// Fails a query that depends on a quorum. A lock's holder takes the silence of its blocking query to mean that it
    /// still has the lock.
    func onQuorumLost() {
        if !call.isOver, call.blockingQuery.dependsOnQuorum { call.fail(.noLeader) }
    }

    func cancel() {
        call.blockingQuery.timer?.cancel()
        if let watcher: WatcherID = call.blockingQuery.end() { endpoint.cancelWatch(watcher) }
    }

    // MARK: Responding

    /// Adds the headers that tell the client how recent the data is.
    private func respond(_ answer: ConsulAnswer, readAt index: Int64, _ told: Finding.Told, isStale: Bool) {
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
            let consistency =
                isStale ? "stale" : request.query.contains("consistent") ? "consistent" : "leader"
            answer.headers.append(("X-Consul-Effective-Consistency", consistency))
        }
        if told == .all || told == .consistency {
            answer.headers.append(("X-Consul-Index", String(max(1, index))))
            answer.headers.append(("X-Consul-Query-Backend", isStreamed ? "streaming" : "blocking-query"))
        }
        call.respond(answer)
    }

    /// Consul 1.10 and later stream every blocking query about a service, even one that need not wait.
    private var isStreamed: Bool {
        call.blockingQuery.isBlocking && request.path.hasPrefix("/v1/health/service/")
    }
}
