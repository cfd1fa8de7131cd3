import Automata

/// A session on which its client relies for a fixed time after sending each renewal that was confirmed.
@Simulated final class RenewedSession {
    private let client: ClientProcess
    private let lock: LockChecker
    private let guarantee: TimeSpan
    private var safeUntil: Instant
    private var isStopped: Bool = false

    /// Create it before you send the request that starts the session.
    init(of client: ClientProcess, _ lock: LockChecker, guarantee: TimeSpan) {
        (self.client, self.lock, self.guarantee) = (client, lock, guarantee)
        safeUntil = World.now + guarantee
    }

    private var isAlive: Bool { !isStopped && World.now < safeUntil }

    /// - Parameter renewal: Returns false if the server says that the session has ended.
    func renew(every interval: TimeSpan, _ renewal: @escaping @Simulated () async throws -> Bool) {
        Simulated.start { [self] in
            await client.wait(interval)
            while isAlive {
                let sent: Instant = World.now
                let exists: Bool? = try? await renewal()
                guard isAlive else { return }
                if exists == false {
                    World.fail("the session of \(client.name) has ended \(safeUntil.since(World.now)) early")
                }
                if exists == true { extend(until: sent + guarantee) }
                lock.onRenewed(by: client, until: safeUntil)
                await client.wait(exists == nil ? .milliseconds(500) : interval)
            }
        }
    }

    func extend(until end: Instant) {
        if isAlive { safeUntil = max(safeUntil, end) }
    }

    /// Tries to acquire the lock while the session lasts, holds it for a while, and stops.
    ///
    /// - Parameter acquire: Returns the fencing token, or nil if the lock is taken.
    func hold(_ acquire: @Simulated () async throws -> UInt64?) async throws {
        defer { stop() }
        while isAlive {
            if let token: UInt64 = try await acquire() {
                lock.onAcquired(by: client, token: token, until: safeUntil)
                let end: Instant = World.now + Workload.holdingTime()
                while isAlive, World.now < end, !lock.isReleaseRequested {
                    await client.wait(.milliseconds(200))
                }
                return
            }
            await client.wait(Workload.retryPause())
        }
    }

    func stop() {
        isStopped = true
        lock.onGivenUp(by: client)
    }
}
