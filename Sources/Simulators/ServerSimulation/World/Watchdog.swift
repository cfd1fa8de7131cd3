import Automata

/// Fails the run unless it is stopped in time.
@Simulated final class Watchdog {
    private(set) var isStopped: Bool = false

    init(_ limit: TimeSpan, _ violation: String) {
        World.schedule(at: World.now + limit) { if !self.isStopped { World.fail(violation) } }
    }

    func stop() { isStopped = true }
}
