import Automata
import NIOCore

/// Pauses between attempts: none before the second, then twice as long each time up to half a second.
struct Backoff {
    private var failures: Int = 0

    private mutating func nextLimit() -> TimeSpan {
        defer { failures += 1 }
        return failures == 0 ? .zero : .milliseconds(min(10 << min(failures, 6), 500))
    }

    /// Drawn from the upper half, so that clients which failed together do not come back together.
    mutating func next() -> TimeAmount {
        let limit = Int64(nextLimit().nanoseconds)
        return .nanoseconds(.random(in: limit / 2...limit))
    }

    mutating func pause(on clock: any ClientClock, atMost longest: TimeSpan = .seconds(1)) async throws {
        try await clock.pause(atMost: min(nextLimit(), longest), failures: failures)
    }

    mutating func pause(on clock: any ClientClock, notBeyond deadline: NIODeadline) async throws {
        let left: TimeSpan = deadline == .distantFuture ? .seconds(1) : TimeSpan(Duration(deadline - .now()))
        try await pause(on: clock, atMost: left)
    }
}
