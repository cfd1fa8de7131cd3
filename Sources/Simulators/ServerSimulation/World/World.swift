import Automata
import Glibc
import Simulation

/// The time, the random numbers and the trace of a run. Each run has a process of its own.
@Simulated enum World {
    private(set) static var settings = SweepSettings()
    private(set) static var now: Instant = .zero
    static var random = SeededRandom(seed: 0)
    /// Covers the time of every step of every guest, the size of all that it sent, and what clients saw.
    static var fingerprint = StableHash()
    private static var events = EventQueue<@Simulated () -> Void>()

    static func begin(_ settings: SweepSettings) {
        self.settings = settings
        random = SeededRandom(seed: settings.firstSeed)
    }

    static func schedule(at time: Instant, _ event: @escaping @Simulated () -> Void) {
        events.schedule(event, at: max(time, now))
    }

    static func fireNextEvent() {
        guard let (time, event) = events.popFirst() else { fail("nothing is left that could happen") }
        now = time
        event()
    }

    static func wait(_ span: TimeSpan) async { await Condition().wait(until: now + span) { false } }

    static func span(milliseconds range: ClosedRange<UInt64>) -> TimeSpan {
        random.span(in: .milliseconds(range.lowerBound) ... .milliseconds(range.upperBound))
    }

    static func oneIn(_ count: Int) -> Bool { random.index(count) == 0 }

    static func trace(_ line: @autoclosure () -> String) {
        if settings.traces { print("\(now) \(line())") }
    }

    /// Fails the run unless `condition` comes to hold in time.
    static func expect(
        _ what: @autoclosure () -> String, within limit: TimeSpan, _ condition: @Simulated () async -> Bool
    ) async {
        let deadline: Instant = now + limit
        while await !condition() {
            guard now < deadline else { fail("expected within \(limit.wholeSeconds) s: \(what())") }
            await wait(.milliseconds(300))
        }
    }

    static func fail(_ violation: String) -> Never {
        finish("FAILED at \(now): \(violation)\n  replay: \(settings.replayCommand)", code: 1)
    }

    static func finish(_ result: String, code: Int32) -> Never {
        Guest.endAll()
        print("seed \(settings.firstSeed): \(result)")
        exit(code)
    }
}
