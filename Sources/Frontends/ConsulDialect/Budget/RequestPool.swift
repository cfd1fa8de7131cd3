import Coordination
import Listening
import NIOCore
import NIOPosix
import Synchronization

/// Runs requests that are too costly for an event loop on worker threads, within `RequestLimits`.
/// Thread-safe.
final class RequestPool: Sendable {
    /// The queues take turns on the threads, so a backlog of reads delays neither writes nor DNS queries.
    enum Queue { case reads, writes, dns }

    /// The limits that apply to a job.
    enum Scope {
        case all
        /// The job discards the values that it loads, so they do not count as memory.
        case discardingValues
        /// The job is a snapshot, which has to include all data.
        case unlimited
    }

    struct Counters: Equatable {
        /// Jobs that wait or run now.
        var queued: Int = 0
        var started: Int = 0
        var refusedQueueFull: Int = 0
        var refusedWork: Int = 0
        var refusedBytes: Int = 0
    }

    private struct State {
        var counters = Counters()
        var lengths: [Queue: Int] = [:]
    }

    /// Identifies a job to `ReadPool`, which runs the jobs of one identifier one after the other.
    private final class Ticket: Sendable {}

    private let service: any CoordinationService
    private let limits: RequestLimits
    private let reads: ReadPool
    private let writes: ReadPool
    private let dns: ReadPool
    private let state: Mutex<State> = Mutex(State())

    init(service: any CoordinationService, limits: RequestLimits, reads: ReadPool, threads: NIOThreadPool) {
        self.service = service
        self.limits = limits
        self.reads = reads
        writes = ReadPool(threads, limit: 2)
        dns = ReadPool(threads, limit: 2)
    }

    var counters: Counters { state.withLock { $0.counters } }

    /// Runs `job` in a new view of the store, and then `completion` on the same thread. An exceeded limit is
    /// passed to `completion` as a `ConsulFault`. If the queue is full, `completion` runs at once on the
    /// calling thread.
    ///
    /// - Parameter isAdmitted: true for a blocking query that has woken up. One change can wake any number of
    ///   them, and the connection limit already bounds that number, so a full queue does not refuse them.
    /// - Parameter eventLoop: the loop to which `completion` passes a large result; see `ReadPool.submit`.
    func run<Value>(
        in queue: Queue, scope: Scope = .all, isAdmitted: Bool = false,
        deliveringTo eventLoop: (any EventLoop)? = nil,
        _ job: @escaping @Sendable (any OrderedReader, RequestBudget) throws -> Value,
        completion: @escaping @Sendable (Result<Value, any Error>) -> Void
    ) {
        let capacity = queue == .reads ? limits.maxQueuedRequests : max(1, limits.maxQueuedRequests / 8)
        let isAccepted = state.withLock { state in
            guard isAdmitted || state.lengths[queue, default: 0] < capacity else {
                state.counters.refusedQueueFull += 1
                return false
            }
            state.lengths[queue, default: 0] += 1
            state.counters.queued += 1
            state.counters.started += 1
            return true
        }
        guard isAccepted else { return completion(.failure(Self.queueFull)) }
        let ticket = Ticket()
        let pool = queue == .reads ? reads : queue == .writes ? writes : dns
        pool.submit(for: ObjectIdentifier(ticket), deliveringTo: eventLoop) { [self] in
            let result = Result { try perform(job, scope) }
            state.withLock { state in
                state.lengths[queue, default: 0] -= 1
                state.counters.queued -= 1
            }
            withExtendedLifetime(ticket) { completion(result) }
        }
    }

    private func perform<Value>(_ job: (any OrderedReader, RequestBudget) throws -> Value, _ scope: Scope)
        throws
        -> Value
    {
        let budget =
            scope == .unlimited
            ? RequestBudget.unlimited
            : RequestBudget(
                WorkAllowance(units: limits.maxWorkUnits),
                loadableBytes: scope == .all ? limits.maxResponseBytes : .max,
                maxResponseBytes: limits.maxResponseBytes)
        let view = try service.openView()
        defer { view.close() }
        do {
            return try budget.enforce { try job(view, budget) }
        } catch is WorkAllowance.Spent {
            throw refusal(exceeding: budget.exceeded ?? .work)
        }
    }

    static let disconnected = ConsulFault("the client disconnected")

    private static let queueFull = ConsulFault(
        .tooManyRequests,
        "rate limit exceeded, try again later: too many costly requests are waiting for a worker thread "
            + "(--consul-max-queued-requests)")

    /// Clients retry after a 5xx status, which would only repeat the work, so these refusals have a 4xx
    /// status.
    private func refusal(exceeding limit: RequestBudget.Limit) -> ConsulFault {
        switch limit {
        case .cancelled: return Self.disconnected
        case .work:
            state.withLock { $0.counters.refusedWork += 1 }
            return ConsulFault(
                .unprocessableEntity,
                "The request needs more than \(limits.maxWorkUnits) units of work. Simplify its filter, "
                    + "request less data, or raise --consul-max-request-work.")
        case .bytes:
            state.withLock { $0.counters.refusedBytes += 1 }
            return ConsulFault(
                .payloadTooLarge,
                "The request loads or returns more than \(limits.maxResponseBytes) bytes. Request less data, "
                    + "or raise --consul-max-response-bytes.")
        }
    }
}
