import Automata
import NIOCore

/// Gives all calls within `body` one deadline, in place of ``ClientSettings/timeout`` for each. An outer deadline that is earlier stays.
///
/// It does not end a watch, the renewal of a lease or the wait for a lock: cancel their task for that.
public func withDeadline<Result>(
    in duration: Duration, isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Result
) async rethrows -> Result {
    let deadline = NIODeadline.now() + TimeAmount(duration)
    return try await Deadline.$current.withValue(min(deadline, Deadline.current ?? deadline), operation: body)
}

enum Deadline {
    @TaskLocal static var current: NIODeadline?

    /// Runs what must be done also where the task is cancelled or its deadline has passed, such as giving a lock back.
    static func regardless(_ body: @escaping @Sendable () async throws -> Void) async {
        await Task { try? await $current.withValue(nil, operation: body) }.value
    }
}

/// The clock by which leases are counted. It goes on while the machine is suspended, as the server's does.
enum LeaseClock {
    private static let origin = ContinuousClock.now

    static var now: Instant {
        let origin = origin
        return .zero + TimeSpan(ContinuousClock.now - origin)
    }

    static func wait(until instant: Instant) async throws {
        try await Task.sleep(until: origin + .nanoseconds(instant.nanoseconds), clock: .continuous)
    }
}

extension TimeSpan {
    init(_ duration: Duration) { self.init(nanoseconds: UInt64(max(0, TimeAmount(duration).nanoseconds))) }
}

/// Pauses between attempts: none before the second, then twice as long each time up to half a second.
struct Backoff {
    private var attempts = 0

    /// Drawn from the upper half, so that clients which failed together do not come back together.
    mutating func next() -> TimeAmount {
        defer { attempts += 1 }
        guard attempts > 0 else { return .zero }
        let most = min(Int64(10_000) << min(attempts, 6), 500_000)
        return .microseconds(.random(in: most / 2...most))
    }

    mutating func pause(notBeyond deadline: NIODeadline = .distantFuture) async throws {
        try await Self.wait(next(), notBeyond: deadline)
    }

    static func wait(_ pause: TimeAmount, notBeyond deadline: NIODeadline = .distantFuture) async throws {
        try await Task.sleep(for: .nanoseconds(max(0, min(pause, deadline - .now()).nanoseconds)))
    }
}

/// Runs `body`, and cancels it and throws if `failure` throws first. No deadline of the caller's holds for `failure`.
///
/// `failure` runs until `body` has returned, even if the calling task is cancelled: it renews the lease on
/// which `body` relies while it cleans up. Its task is unstructured, because a child would be cancelled too.
func race<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result,
    until failure: @escaping @Sendable () async throws -> Never
) async throws -> Result {
    let monitor = Task {
        try await Deadline.$current.withValue(nil) { () -> Result in try await failure() }
    }
    return try await withThrowingTaskGroup(of: Result.self) { group in
        group.addTask { try await monitor.value }
        group.addTask(operation: body)
        defer {
            monitor.cancel()
            group.cancelAll()
        }
        guard let result = try await group.next() else { throw CancellationError() }
        return result
    }
}
