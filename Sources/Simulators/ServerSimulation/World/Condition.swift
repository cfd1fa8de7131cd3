import Automata

/// A condition variable in simulated time, for one waiting task.
@Simulated final class Condition {
    private var waiter: UnsafeContinuation<Void, Never>?

    /// Returns whether `holds` became true before the deadline.
    @discardableResult
    func wait(until deadline: Instant, _ holds: @Simulated () -> Bool) async -> Bool {
        if holds() { return true }
        World.schedule(at: deadline) { self.signal() }
        while !holds() {
            guard World.now < deadline else { return false }
            await withUnsafeContinuation { waiter = $0 }
        }
        return true
    }

    func signal() { waiter.take()?.resume() }
}
