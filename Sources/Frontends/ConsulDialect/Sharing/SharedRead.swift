import Coordination
import HTTP
import NIOCore
import Synchronization

/// One blocking query's use of `SharedAnswers`. Lives on the connection's event loop.
///
/// Each request still does for itself what its consistency mode requires, and then opens a view of the store.
/// It resolves its own token in that view, and accepts only a finding that was made with the same rights and
/// that is at least as new as the view. So sharing changes the cost of a response and nothing else.
final class SharedRead {
    enum Step {
        /// The finding holds at the revision.
        case use(Finding, revision: Int64)
        /// The call runs this read, and reports a failure through `abandonEvaluation`.
        case evaluate(BlockingQuery.Read)
        /// Another request is evaluating the query. The call gets a new view afterward.
        case wait
    }

    /// Finishes an evaluation once, on whichever thread it ends.
    private final class Evaluation: Sendable {
        private let answers: SharedAnswers
        private let key: SharedAnswers.Key
        private let isFinished: Atomic<Bool> = Atomic(false)

        init(of key: SharedAnswers.Key, in answers: SharedAnswers) {
            (self.answers, self.key) = (answers, key)
        }

        func finish(with result: SharedAnswers.Entry?) {
            if !isFinished.exchange(true, ordering: .relaxed) { answers.finish(key, with: result) }
        }
    }

    /// An evaluation that began too early and one without a body can precede the right one. After that, the
    /// evaluations of others keep failing, and the request is better off alone.
    private static let mostWaits: Int = 4
    /// If it takes more work than this to search the history between a finding and the view, the query is evaluated again.
    private static let historyUnits: Int = 2048
    /// These parameters decide when a request is answered and for whom, but not what the body is.
    private static let ignoredParameters: [String] = [
        "index", "wait", "token", "stale", "consistent", "max_stale",
    ]

    private let request: [UInt8]
    private let isPretty: Bool
    private let acceptsGzip: Bool
    /// The revision of the first view since `restart`.
    private var neededRevision: Int64?
    private var waits: Int = 0
    /// The result of the evaluation for which the request has waited, which may be too large to be stored.
    private var received: SharedAnswers.Entry?
    private var evaluation: Evaluation?

    /// Returns nil unless the request is a blocking query whose response can be shared.
    init?(_ route: ConsulRoute, of original: ConsulRequest, acceptsGzip: @autoclosure () -> Bool) {
        // The order by `near` depends on data that is not watched, and `changes` on the client's index.
        guard original.method == .GET, original.query.values("index").first.flatMap({ UInt64($0) }) ?? 0 > 0,
            route.isSharable, !original.query.contains("near"), !original.query.contains("changes")
        else { return nil }
        isPretty = original.isPretty
        self.acceptsGzip = acceptsGzip()
        // No text contains the bytes that separate the parts, because they are not UTF-8.
        var request: [UInt8] = [self.acceptsGzip ? 1 : 0] + original.path.utf8
        for (name, value) in original.query.pairs where !Self.ignoredParameters.contains(name) {
            request += [0xFF] + name.utf8
            request += [0xFF] + value.utf8
        }
        if let key: [UInt8] = original.binaryKey { request += [0xFE] + key }
        self.request = request
    }

    /// The request begins to read again, and needs data that is as new as its next view.
    func restart() { (neededRevision, waits, received) = (nil, 0, nil) }

    /// - Parameter index: the client's. A newer finding ends the wait.
    /// - Parameter hasWaited: whether the client gets a response in any case.
    func next(
        for call: ConsulCall, _ read: @escaping BlockingQuery.Read, in seen: SeenCatalog, index: UInt64,
        hasWaited: Bool
    ) throws -> Step {
        let answers: SharedAnswers = call.endpoint.server.sharedAnswers
        let key = SharedAnswers.Key(request: request, rights: seen.rights.fingerprint)
        let revision: Int64 = try LedgerReader(seen.view).revision()
        let needed: Int64 = neededRevision ?? revision
        neededRevision = needed
        let responds: @Sendable (Finding) -> Bool = {
            hasWaited || $0.isNewer(than: index)
        }
        // This keeps the responses of one turn of the event loop few.
        try seen.budget.charge(units: 16)
        for case let entry? in [received.take(), answers.entry(for: key)] {
            guard entry.key == key, entry.isComplete || !responds(entry.finding),
                try entry.aclIndex <= Self.aclIndex(in: seen)
            else { continue }
            // The index of what is absent rises with unrelated changes, and must not fall for a client.
            guard entry.evaluatedAt >= needed || UInt64(clamping: entry.finding.index) >= index else {
                continue
            }
            if entry.revision >= needed { return .use(entry.finding, revision: entry.revision) }
            guard try Self.holds(entry, upTo: revision, in: seen) else {
                answers.discard(entry)
                continue
            }
            answers.confirm(entry, upTo: revision)
            return .use(entry.finding, revision: revision)
        }
        guard waits < Self.mostWaits else { return .evaluate(read) }
        guard answers.begin(key, orWait: waiter(for: call)) else {
            waits += 1
            return .wait
        }
        let evaluation = Evaluation(of: key, in: answers)
        self.evaluation = evaluation
        return .evaluate { [request, isPretty, acceptsGzip] seen, allowance in
            var finding: Finding = try read(seen, allowance)
            try seen.budget.check(finding.answer, isPretty: isPretty)
            let isComplete: Bool = responds(finding)
            if isComplete {
                try Self.share(&finding.answer, isPretty, acceptsGzip, in: answers, seen.budget)
            } else {
                finding.answer.body = .none
            }
            let revision: Int64 = try LedgerReader(seen.view).revision()
            let entry = SharedAnswers.Entry(
                key: SharedAnswers.Key(request: request, rights: seen.rights.fingerprint), finding: finding,
                isComplete: isComplete, evaluatedAt: revision, revision: revision,
                aclIndex: try Self.aclIndex(in: seen))
            evaluation.finish(with: entry)
            // The call has no body for a wait that has ended meanwhile, and must read again then.
            finding.hasBody = isComplete
            return finding
        }
    }

    /// Lets the requests that wait for this one's evaluation go on without it.
    func abandonEvaluation() { evaluation.take()?.finish(with: nil) }

    private func waiter(for call: ConsulCall) -> SharedAnswers.Waiter {
        let bound: NIOLoopBound<(SharedRead, ConsulCall)> = NIOLoopBound(
            (self, call), eventLoop: call.endpoint.eventLoop)
        return { result in
            bound.eventLoop.execute {
                let (read, call): (SharedRead, ConsulCall) = bound.value
                guard !call.isOver else { return }
                read.received = result
                call.endpoint.awaitView(call)
                call.endpoint.flushWithOthers()
            }
        }
    }

    /// A finding from a later view may have been made after this client's token was revoked.
    private static func aclIndex(in seen: SeenCatalog) throws -> Int64 {
        seen.rights.isUnlimited ? 0 : try CatalogReader(seen.view).documentsIndex()
    }

    /// Whether the history shows that an older finding is still right.
    private static func holds(_ entry: SharedAnswers.Entry, upTo revision: Int64, in seen: SeenCatalog) throws
        -> Bool
    {
        guard try entry.revision + 1 >= CatalogSpace.compactRevision(in: seen.view) else { return false }
        var isChanged: Bool = false
        var unused: [Change] = []
        let watched: KeyRange = entry.finding.watched
        let allowance = WorkAllowance(units: Self.historyUnits)
        do {
            _ = try LedgerReader(MeteredView(seen.view, charging: RequestBudget(onEventLoop: allowance)))
                .changes(
                    from: entry.revision + 1, through: revision, byteLimit: .max,
                    matching: { space, key in
                        isChanged =
                            isChanged || space == .catalog && watched.isConcerned(byChangeOf: key, of: space)
                        // The first change decides, so this ends the search.
                        if isChanged { allowance.renew(units: -1) }
                        return false
                    }, into: &unused)
        } catch is WorkAllowance.Spent {
            return false
        }
        return !isChanged
    }

    private static func share(
        _ answer: inout ConsulAnswer, _ isPretty: Bool, _ acceptsGzip: Bool, in answers: SharedAnswers,
        _ budget: RequestBudget
    ) throws {
        let bytes: [UInt8]
        switch answer.body {
        case .none, .text, .shared: return
        case .json(let value): (bytes, answer.type) = (value.encoded(isPretty: isPretty), "application/json")
        case .raw(let encoded): bytes = encoded
        case .pieces(let pieces): bytes = pieces.joinedBytes
        }
        let compresses: Bool = acceptsGzip && bytes.count >= Gzip.leastBytes
        if compresses, budget.isOnEventLoop, bytes.count > Gzip.mostBytesAtOnce {
            throw WorkAllowance.Spent()
        }
        answer.body = .shared(
            answers.body(compresses ? Gzip.compress(bytes) : bytes, isCompressed: compresses))
    }
}

extension ConsulRoute {
    /// Whether a read's body depends only on the URL, on the client's rights, and on the data that it watches.
    fileprivate var isSharable: Bool {
        switch self {
        case .key, .sessions, .sessionsOfNode, .nodes, .services, .service, .node, .nodeServices, .nodeHealth,
            .serviceHealth, .serviceChecks, .checks, .operators(.servicesOverview),
            .operators(.nodesOverview):
            true
        default: false
        }
    }
}
