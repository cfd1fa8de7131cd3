import Automata
import NIOCore

/// The time by which a client counts leases and waits, and where it runs its own tasks. `SynodTesting` has its own.
package protocol ClientClock: Sendable {
    var now: Instant { get }
    /// Nil for Swift's global executor.
    var executor: (any TaskExecutor)? { get }

    func wait(until instant: Instant) async throws
    /// Waits for at most `limit` before a retry, after `failures` failures in a row.
    func pause(atMost limit: TimeSpan, failures: Int) async throws
}

/// It goes on while the machine is suspended, as the server's clock does.
struct SystemClock: ClientClock {
    private static let origin: ContinuousClock.Instant = .now

    var executor: (any TaskExecutor)? { nil }

    var now: Instant {
        let origin: ContinuousClock.Instant = Self.origin
        return .zero + TimeSpan(ContinuousClock.now - origin)
    }

    func wait(until instant: Instant) async throws {
        try await Task.sleep(until: Self.origin + .nanoseconds(instant.nanoseconds), clock: .continuous)
    }

    /// The pause is drawn from the upper half, so that clients which failed together do not come back together.
    func pause(atMost limit: TimeSpan, failures: Int) async throws {
        try await Task.sleep(for: .nanoseconds(UInt64.random(in: limit.nanoseconds / 2...limit.nanoseconds)))
    }
}

extension ClientClock {
    /// Starts a task that outlives the call which needed it, and so has neither its deadline nor its trace.
    @discardableResult
    func spawn(priority: TaskPriority? = nil, _ body: @escaping @Sendable () async throws -> Void) -> Task<
        Void, any Error
    > {
        Task.detached(executorPreference: executor, priority: priority, operation: body)
    }

    /// Runs what must be done even if the task is cancelled or its deadline has passed, such as releasing a lock.
    func regardless<Result: Sendable>(_ body: @escaping @Sendable () async throws -> Result) async throws
        -> Result
    {
        try await Task(executorPreference: executor) {
            try await Deadline.$current.withValue(nil, operation: body)
        }.value
    }

    /// Runs `body`, and cancels it and throws if `failure` throws first. No deadline of the caller's holds for `failure`.
    ///
    /// `failure` runs until `body` has returned, even if the calling task is cancelled: it renews the lease on
    /// which `body` relies while it cleans up. Its task is unstructured, because a child would be cancelled too.
    func race<Result: Sendable>(
        _ body: @escaping @Sendable () async throws -> Result,
        until failure: @escaping @Sendable () async throws -> Never
    ) async throws -> Result {
        let monitor: Task<Result, any Error> = Task(executorPreference: executor) {
            try await Deadline.$current.withValue(nil) { () -> Result in try await failure() }
        }
        return try await withThrowingTaskGroup(of: Result.self) { group in
            group.addTask(executorPreference: executor) { try await monitor.value }
            group.addTask(executorPreference: executor, operation: body)
            defer {
                monitor.cancel()
                group.cancelAll()
            }
            guard let result: Result = try await group.next() else { throw CancellationError() }
            return result
        }
    }
}

extension Duration {
    /// At least zero and at most a hundred years, so that no sum of times overflows.
    var bounded: Duration { min(max(self, .zero), .seconds(3_153_600_000)) }
}

extension TimeAmount {
    init(bounding duration: Duration) { self.init(duration.bounded) }
}

extension TimeSpan {
    package init(_ duration: Duration) {
        self.init(nanoseconds: UInt64(TimeAmount(bounding: duration).nanoseconds))
    }
}
