import Automata

/// Renewals of Consul sessions that one member has confirmed, and has yet to propose.
///
/// A session expires twice its TTL after a renewal, but its client is promised only one TTL. A client that renews in
/// time therefore asks for something that the stored deadline already guarantees. The member confirms such a renewal
/// after a linearizable read, and proposes it a little later together with others, so that they share one fsync.
/// If that proposal is lost, the promise still holds, and a later renewal finds the deadline too near to be deferred.
package struct DeferredRenewals: Sendable {
    /// How long a host collects renewals before it proposes them.
    package static let delay: TimeSpan = .milliseconds(250)
    /// Stays far below the number of proposals that a member accepts at a time.
    private static let capacity: Int = 256

    /// A renewal counts from its commit. After a pause of the host, proposing it would prolong a dead client's locks.
    private static let maxAge: TimeSpan = .seconds(1)

    private var sessions: [(id: UniqueID, confirmed: Instant)] = []

    package init() {}

    /// Whether the host should propose the renewals without waiting for the rest of the delay.
    package var isFull: Bool { sessions.count >= Self.capacity }

    package mutating func add(_ session: UniqueID, at now: Instant) {
        if let place: Int = sessions.firstIndex(where: { $0.id == session }) {
            sessions[place].confirmed = now
        } else {
            sessions.append((session, now))
        }
    }

    /// Drops the renewals that are too old to be proposed.
    package mutating func takeCommands(at now: Instant) -> [CatalogCommand] {
        defer { sessions.removeAll(keepingCapacity: true) }
        return sessions.filter { now <= $0.confirmed + Self.maxAge }.map { .renewSession($0.id) }
    }
}

extension CatalogReader {
    /// Returns the session if it will last for another TTL without a write. The view must be linearizable.
    /// After nil, only the outcome of `CatalogCommand.renewSession` can answer the renewal.
    package func sessionWithDeferrableRenewal(_ id: UniqueID) throws -> CatalogSession? {
        // In these states the command would be refused. A cluster that follows another one also lags behind its clock.
        guard try !MigrationState(from: reader).isReadOnly,
            try LedgerState(from: reader).refusal(of: CatalogCommand.renewSession(id)) == nil,
            let session: CatalogSession = try session(id)
        else { return nil }
        guard session.span > 0 else { return session }
        // The clock may be one step behind. A quarter of the TTL is left for delays and for clocks that run fast.
        let needed: UInt64 = session.span.saturatingAdding(
            session.span / 4 + CatalogClock.mostAtOnce.nanoseconds / 1_000_000)
        return try CatalogState(from: reader).clock.saturatingAdding(needed) <= session.deadline
            ? session : nil
    }
}
