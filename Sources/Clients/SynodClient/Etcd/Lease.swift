import Automata
import ClientSessions
import NIOCore

/// A promise to be heard again in time. Keys that are put with a lease are deleted when it ends.
public struct Lease: Hashable, Sendable {
    public struct ID: RawRepresentable, Hashable, Sendable {
        public let rawValue: Int64

        public init(rawValue: Int64) { self.rawValue = rawValue }
    }

    public let id: ID
    /// As the server has granted them, which may be more than were asked for.
    public let seconds: Int64
    let askedAt: Instant
}

extension EtcdClient {
    static let renewalPath: String = "/etcdserverpb.Lease/LeaseKeepAlive"
    static let revocationPath: String = "/etcdserverpb.Lease/LeaseRevoke"

    /// Runs `body` with a lease that is kept alive meanwhile, and revokes it afterwards.
    ///
    /// If the lease is not renewed in time, `body` is cancelled before any server can have ended the lease, and the call throws
    /// ``ClientError/Code/expired``.
    ///
    /// Cancelling the calling task cancels `body`. The lease is still renewed until `body` has returned.
    public func withLease<Result: Sendable>(
        seconds: Int64, _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result {
        let lease = try await grantLease(seconds: seconds)
        let result: Swift.Result<Result, any Error>
        do {
            result = .success(
                try await clock.race({ try await body(lease) }, until: { try await self.keepAlive(lease) }))
        } catch {
            result = .failure(error)
        }
        await revokeSoon(lease)
        return try result.get()
    }

    /// Runs even if the task is cancelled. A lease that cannot be revoked soon ends by itself.
    func revokeSoon(_ lease: Lease) async {
        try? await clock.regardless {
            try await withDeadline(in: .seconds(min(lease.seconds, 3))) { try await self.revoke(lease.id) }
        }
    }

    /// A lease that nobody keeps alive yet.
    public func grantLease(seconds: Int64) async throws -> Lease {
        guard seconds > 0 else {
            throw ClientError(.invalid, "a lease's TTL must be at least 1 second, not \(seconds)")
        }
        let lease = try await grant(seconds)
        // After a long wait for a leader, little is left of a lease that counts from the first attempt.
        let isOld = clock.now.since(lease.askedAt) * 3 > .seconds(UInt64(lease.seconds))
        return isOld ? try await grant(seconds) : lease
    }

    /// A lease whose answer was lost holds nothing and ends by itself, so the request may be repeated.
    private func grant(_ seconds: Int64) async throws -> Lease {
        let askedAt = clock.now
        let answer: PlainAnswer = try await call(
            "/etcdserverpb.Lease/LeaseGrant", EtcdRequest.numbers(seconds), isRepeatable: true)
        return Lease(
            id: Lease.ID(rawValue: answer.second), seconds: Self.bounded(answer.third), askedAt: askedAt)
    }

    /// Ends a lease and deletes its keys. One that is over already is no error.
    public func revoke(_ lease: Lease.ID) async throws {
        do {
            let request = EtcdRequest.numbers(lease.rawValue)
            _ = try await call(
                Self.revocationPath, request, isRepeatable: true, as: PlainAnswer.self)
        } catch let error as ClientError where error.code == .expired {}
    }

    /// The seconds that a lease has left; nil where it is over.
    public func secondsLeft(of lease: Lease.ID) async throws -> Int64? {
        let answer: PlainAnswer = try await call(
            "/etcdserverpb.Lease/LeaseTimeToLive", EtcdRequest.numbers(lease.rawValue), isRepeatable: true)
        return answer.third < 0 ? nil : answer.third
    }

    /// Renews a lease after each third of its time, until the task is cancelled.
    ///
    /// Throws ``ClientError/Code/expired`` as soon as the lease is over or may be.
    public func keepAlive(_ lease: Lease) async throws -> Never {
        let failure: any Error = await withTaskExecutorPreference(clock.executor) {
            do { try await renewUntilLost(lease) } catch { return error }
        }
        if let error: ClientError = failure as? ClientError, error.code == .expired {
            telemetry.report(.leaseLost(reason: error.message))
        }
        throw failure
    }

    private func renewUntilLost(_ lease: Lease) async throws -> Never {
        var count = SessionLease(
            granted: .seconds(UInt64(lease.seconds)), askedAt: lease.askedAt, grace: .zero,
            renewsAfterPercent: 33)
        var (backoff, reason) = (Backoff(), "this process was paused")
        while true {
            try await clock.wait(until: count.renewal)
            let askedAt = clock.now
            guard count.holds(at: askedAt) else {
                throw ClientError(.expired, "the lease was not renewed within \(lease.seconds) s: \(reason)")
            }
            // An attempt leaves time for others, at other servers.
            let left = TimeAmount.nanoseconds(Int64(count.end.since(askedAt).nanoseconds))
            let patience = min(left, .milliseconds(lease.seconds * 250))
            do {
                let seconds = Self.bounded(try await renew(lease.id, until: .now() + patience))
                guard seconds > 0 else { throw ClientError(.expired, "the lease has expired or was revoked") }
                _ = count.renew(by: .seconds(UInt64(seconds)), askedAt: askedAt, now: clock.now)
                backoff = Backoff()
            } catch let error as ClientError where error.code == .unavailable {
                reason = error.message
                try await backoff.pause(on: clock, atMost: count.end.since(min(clock.now, count.end)))
            }
        }
    }

    /// A stream of one message each way.
    private func renew(_ lease: Lease.ID, until deadline: NIODeadline) async throws -> Int64 {
        try await Deadline.$current.withValue(deadline) {
            let request = EtcdRequest.numbers(lease.rawValue)
            return try await call(Self.renewalPath, request, isRepeatable: true, as: PlainAnswer.self).third
        }
    }

    /// Ten years at most, so that no sum of times overflows whatever a server says.
    private static func bounded(_ seconds: Int64) -> Int64 { max(0, min(seconds, 315_360_000)) }
}
