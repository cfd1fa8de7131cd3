import Coordination
import Endpoints
import NIOCore
import NIOHTTP1
import Synchronization

/// Runs a call's handlers within a `RequestBudget`, on the event loop or on the `RequestPool`.
///
/// If the budget of the event loop runs out, the handler runs again from its start on the pool. So a handler acts only
/// through `perform`, which `respond`, `submit`, `ask`, `find` and `inspect` use. It records the action, and the event loop
/// performs it after the handler has returned. Any other side effect must come after the handler's last read.
struct HandlerRunner: CallScoped {
    struct State {
        /// Set while a handler runs. Only the thread that runs the handler uses it.
        fileprivate var attempt: Attempt?
        /// Whether the request is known to be too costly for the event loop. It never turns false again.
        var usesPool: Bool
        var poolScope: RequestPool.Scope = .all

        init(usesPool: Bool) { self.usesPool = usesPool }
    }

    /// One run of a handler.
    fileprivate final class Attempt {
        /// Nil if each read opens a view of its own.
        let view: (any OrderedReader)?
        let budget: RequestBudget
        var actions: [() -> Void] = []

        init(_ view: (any OrderedReader)?, _ budget: RequestBudget) {
            (self.view, self.budget) = (view, budget)
        }
    }

    /// Ends a handler whose budget has run out. No client sees it, because `RequestBudget.enforce` replaces it.
    static let overBudget = ConsulFault("the request has exceeded its budget")
    /// The work of an operation with a public key, which is more than an event loop may do.
    static let signatureUnits: Int = 1000

    let call: ConsulCall

    private var attempt: Attempt? { call.execution.attempt }
    var isRunning: Bool { attempt != nil }
    var budget: RequestBudget? { attempt?.budget }
    var view: (any OrderedReader)? { attempt?.view }

    // MARK: For handlers

    /// Charges for work that a handler does outside of a view of the store.
    func charge(units: Int) throws(ConsulFault) {
        do { try budget?.charge(units: units) } catch { throw Self.overBudget }
    }

    /// Performs an action at once, or records it if a handler is running.
    func perform(_ action: @escaping () -> Void) {
        if let attempt { attempt.actions.append(action) } else { action() }
    }

    /// Checks the size of a response and encodes it, so that the budget and the current thread bear the cost.
    func encoded(_ answer: ConsulAnswer, within budget: RequestBudget) throws -> ConsulAnswer {
        try budget.check(answer, isPretty: request.isPretty)
        guard case .json(let value) = answer.body else { return answer }
        var answer = answer
        (answer.body, answer.type) = (.raw(value.encoded(isPretty: request.isPretty)), "application/json")
        return answer
    }

    // MARK: Running

    func run(
        in view: (any OrderedReader)?, within allowance: WorkAllowance, _ handler: @escaping () throws -> Void
    ) {
        if !call.execution.usesPool {
            do {
                let actions = try actions(of: handler, Attempt(view, RequestBudget(onEventLoop: allowance)))
                for action in actions { action() }
                return
            } catch is WorkAllowance.Spent {} catch { return call.onNoView(error) }
        }
        runOnPool { [self] in
            try actions(of: handler, Attempt($0, $1))
        } then: {
            for action in $0 { action() }
        }
    }

    private func actions(of handler: () throws -> Void, _ attempt: Attempt) throws -> [() -> Void] {
        call.execution.attempt = attempt
        defer { call.execution.attempt = nil }
        try attempt.budget.enforce(handler)
        return attempt.actions
    }

    /// Runs `job` on a worker thread and `finish` on the event loop.
    ///
    /// While the job runs, the event loop may end the call, which changes only properties that no job reads.
    /// The compiler cannot see this, hence `nonisolated(unsafe)`.
    func runOnPool<Value>(
        _ job: @escaping (any OrderedReader, RequestBudget) throws -> Value,
        then finish: @escaping (Value) throws -> Void
    ) {
        self.call.execution.usesPool = true
        nonisolated(unsafe) let (call, job, finish) = (self.call, job, finish)
        let (eventLoop, isRead) = (endpoint.eventLoop, request.method == .GET)
        endpoint.server.pool.run(
            in: isRead ? .reads : .writes, scope: call.execution.poolScope,
            isAdmitted: call.blockingQuery.hasBegunWaiting, deliveringTo: eventLoop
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
}
