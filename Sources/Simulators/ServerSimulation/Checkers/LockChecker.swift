import Automata

/// Checks a lock by what its clients believe: there is one holder at a time, and its fencing token is the highest so far.
@Simulated final class LockChecker {
    let name: String
    /// How soon a healthy cluster must pass the lock on after its holder has crashed.
    let handoverLimit: TimeSpan
    private(set) var acquisitions: Int = 0
    /// When a holder last had its session renewed.
    private(set) var renewedAt: Instant = .zero
    /// Whether the current holder should end its work early.
    var isReleaseRequested: Bool = false
    private var hold: (client: ClientProcess, until: Instant)?
    private var highest: (token: UInt64, client: ClientProcess)?

    init(_ name: String, handoverLimit: TimeSpan) { (self.name, self.handoverLimit) = (name, handoverLimit) }

    var holder: ClientProcess? {
        hold.flatMap { $0.client.isAlive && World.now < $0.until ? $0.client : nil }
    }

    /// - Parameter deadline: When the client stops believing by itself, unless its session is renewed.
    func onAcquired(
        by client: ClientProcess, token: UInt64, until deadline: Instant = Instant(nanoseconds: .max)
    ) {
        guard World.now < deadline else { return }
        World.trace("\(client.name) holds \(name) with token \(token)")
        if let holder, holder !== client {
            World.fail("\(name) has two holders: \(holder.name) and \(client.name)")
        }
        if let highest, token < highest.token || token == highest.token && highest.client !== client {
            World.fail("\(name): \(client.name) has the token \(token) after \(highest.token)")
        }
        (hold, highest) = ((client, deadline), (token, client))
        acquisitions += 1
        isReleaseRequested = false
    }

    func onRenewed(by client: ClientProcess, until deadline: Instant) {
        guard holder === client else { return }
        World.trace("\(client.name) relies on \(name) until \(deadline)")
        (hold, renewedAt) = ((client, deadline), World.now)
    }

    /// A restore that keeps the revisions issues tokens a second time.
    func forgetTokens() { highest = nil }

    func onGivenUp(by client: ClientProcess) {
        guard hold?.client === client else { return }
        World.trace("\(client.name) no longer holds \(name)")
        hold = nil
    }
}
