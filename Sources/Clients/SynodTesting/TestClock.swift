import Automata
import Synchronization
import SynodClient

/// The clock of a ``TestCluster`` and its clients. Only ``TestCluster/advance(by:)`` moves it.
///
/// Give it to the code under test wherever that takes a `Clock`.
public struct TestClock: Clock {
    public struct Instant: InstantProtocol {
        /// Since the cluster was created.
        public let offset: Duration

        public func advanced(by duration: Duration) -> Instant { Instant(offset: offset + duration) }
        public func duration(to other: Instant) -> Duration { other.offset - offset }
        public static func < (a: Instant, b: Instant) -> Bool { a.offset < b.offset }
    }

    let timers: VirtualTimers

    public var now: Instant { Instant(offset: .nanoseconds(timers.now.nanoseconds)) }
    public var minimumResolution: Duration { .nanoseconds(1) }

    public func sleep(until deadline: Instant, tolerance: Duration? = nil) async throws {
        try await timers.wait(until: .zero + TimeSpan(deadline.offset))
    }
}

/// The time of a test cluster, and the tasks that wait for it.
final class VirtualTimers: ClientClock {
    /// A retry after a failover must not need the test to advance the clock, but endless retries must.
    private static let immediateRetries: Int = 5

    private struct Sleeper {
        let due: Instant
        let isRetry: Bool
        let woken: Promise<Void> = Promise()
    }

    private struct State {
        var now: Instant = .zero
        var sleepers: [Sleeper] = []
    }

    let tasks: TestExecutor
    private let state: Mutex<State> = Mutex(State())

    init(seed: UInt64?) { tasks = TestExecutor(seed: seed) }

    var now: Instant { state.withLock { $0.now } }
    var executor: (any TaskExecutor)? { tasks }
    var nextDue: Instant? { state.withLock { $0.sleepers.lazy.map(\.due).min() } }

    func wait(until instant: Instant) async throws { try await wait(Sleeper(due: instant, isRetry: false)) }

    func pause(atMost limit: TimeSpan, failures: Int) async throws {
        try await wait(Sleeper(due: now + (failures <= Self.immediateRetries ? .zero : limit), isRetry: true))
    }

    private func wait(_ sleeper: Sleeper) async throws {
        let isDue: Bool = state.withLock { state in
            if sleeper.due > state.now { state.sleepers.append(sleeper) }
            return sleeper.due <= state.now
        }
        guard !isDue else {
            await Task.yield()
            return try Task.checkCancellation()
        }
        do { try await sleeper.woken.value() } catch {
            state.withLock { $0.sleepers.removeAll { $0.woken === sleeper.woken } }
            throw error
        }
    }

    /// Sets the time, and wakes nobody.
    func move(to instant: Instant) { state.withLock { $0.now = max($0.now, instant) } }

    /// With `andRetries`, it also ends the pauses between attempts.
    func wakeDue(andRetries: Bool = false) {
        let due: [Sleeper] = state.withLock { state in
            let now: Instant = state.now
            let isDue: (Sleeper) -> Bool = { $0.due <= now || andRetries && $0.isRetry }
            defer { state.sleepers.removeAll(where: isDue) }
            return state.sleepers.filter(isDue)
        }
        for sleeper in due { sleeper.woken.succeed() }
    }
}
