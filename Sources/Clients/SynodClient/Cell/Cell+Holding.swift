import Automata
import ClientSessions

extension Cell {
    /// What becomes of the body of a lock when the session cannot be renewed.
    public enum JeopardyPolicy: Hashable, Sendable {
        /// Cancels the body before another client can get the lock.
        case cancelBody
        /// Lets the body run until the session has expired, which takes the cell's grace period. The body outlasts a longer
        /// outage of the cell, but may run beside the next holder's, so everything that it changes must check the sequencer.
        case keepRunning
    }

    /// Runs `body` for the holder of the handle's lock, and cancels it when the lock is lost.
    ///
    /// - Parameter lockDelay: the one with which the handle was opened.
    package func whileLocked<Result: Sendable>(
        _ handle: Handle, lockDelay: Duration, inJeopardy policy: JeopardyPolicy,
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        @Sendable func untilClosed() async throws -> Result {
            try await host.clock.race(body) {
                for await _ in handle.events {}
                try Task.checkCancellation()
                throw await self.host.end
                    ?? ClientError(.superseded, "\(handle.path) was deleted, so its lock is lost")
            }
        }
        guard policy == .cancelBody else { return try await untilClosed() }
        let delay = TimeSpan(lockDelay)
        // The lock may have been granted during a failover, before the new master has renewed the lease.
        try await host.awaitRenewal(lockDelay: delay)
        return try await host.clock.race(untilClosed) {
            while case let deadline = await self.host.lockDeadline(lockDelay: delay),
                self.host.clock.now < deadline
            {
                try await self.host.clock.wait(until: deadline)
            }
            throw ClientError(
                .expired, "cannot renew the session in time, so the lock of \(handle.path) may be lost")
        }
    }
}

extension SessionHost {
    /// When a holder has to stop unless the session is renewed. It is a little before another client can get the lock, so that
    /// the cancellation can take effect.
    fileprivate func lockDeadline(lockDelay: TimeSpan) -> Instant {
        guard let lease: SessionLease = session.lease else { return .zero }
        let drift: UInt64 = lockDelay.nanoseconds / 1_000_000 * SessionLease.clockDriftPPM
        let end: UInt64 = lease.end.nanoseconds + lockDelay.nanoseconds - drift
        return Instant(nanoseconds: end - min(end, lease.longest.nanoseconds / 32))
    }

    fileprivate func awaitRenewal(lockDelay: TimeSpan) async throws {
        try await wait { $0.clock.now < $0.lockDeadline(lockDelay: lockDelay) }
    }
}
