import Automata

/// Decides whether a member may send to a client that takes every message as proof that its session is alive.
///
/// Such a client pings after a third of the session timeout, and gives the connection up two thirds after the last message.
/// The leader keeps the session for the whole timeout after a renewal. Counted from the start of the last confirmed renewal:
///
///     0         1/8          1/4                          7/12                      1
///     │ respond  │ and renew  │ requests wait for renewal  │ disconnect the client   │ the session may expire
///
/// The last response leaves before 1/4, so the client gives up by 11/12 even if the member freezes at that moment. A member
/// that runs disconnects it earlier, which leaves time to resume the session on another member.
///
/// A watch event, or the response to a request that has waited for the log, may leave until `margin` before 1/3. A client with
/// watches is renewed once more when it has been silent for `margin`, so that its events need not wait for its next ping.
package struct SessionConfirmation: Hashable, Sendable {
    private let timeout: TimeSpan
    /// The session lasts at least until `timeout` after this.
    private var confirmed: Instant
    /// When the renewal was requested that has no response yet.
    private var renewing: Instant?
    private var lastHeard: Instant = .zero

    /// - Parameter requested: when the command that opens or resumes the session was submitted.
    package init(timeout: TimeSpan, requested: Instant) { (self.timeout, confirmed) = (timeout, requested) }

    /// Call it when the client is heard. If it returns true, the host asks the leader for a renewal.
    package mutating func beginRenewalIfDue(at now: Instant) -> Bool {
        guard renewing == nil, confirmed + part(1, of: 8) <= now else { return false }
        renewing = now
        return true
    }

    package mutating func onHeard(at now: Instant) { lastHeard = now }

    /// Call it regularly for a client with watches, so that `maySend` holds until its next ping. If it returns true, the host
    /// asks the leader for a renewal.
    package mutating func beginRenewalIfHeard(at now: Instant) -> Bool {
        guard renewing == nil, confirmed < lastHeard + margin, lastHeard + margin <= now else { return false }
        renewing = now
        return true
    }

    /// Returns false if the response came too late to rule out an expiry before the renewal. The host then disconnects.
    package mutating func onRenewed(at now: Instant) -> Bool {
        guard let requested: Instant = renewing, now < confirmed + timeout else { return false }
        (confirmed, renewing) = (requested, nil)
        return true
    }

    package func mayRespond(at now: Instant) -> Bool { now < confirmed + part(1, of: 4) }

    package func maySend(at now: Instant) -> Bool { now + margin < confirmed + part(1, of: 3) }

    /// For how long the kernel may retransmit what is sent now. The host must set this before it sends, because a frozen
    /// member cannot take anything back.
    package func deliveryTime(at now: Instant) -> TimeSpan { (confirmed + part(1, of: 3)).since(now) }

    /// A renewal always gets a quarter of the timeout, so that an election rarely costs a connection. For a silent client,
    /// see `mustDisconnectIfSilent`.
    package func mustDisconnect(at now: Instant) -> Bool {
        guard let renewing else { return false }
        return max(confirmed + part(7, of: 12), renewing + part(1, of: 4)) <= now
    }

    /// Whether the session of a silent client could expire before the host asks again, after `interval`.
    ///
    /// A message that the network has queued postpones the moment at which the client gives up. The end of the connection
    /// usually follows that message in time. It does not follow a retransmission, which ends with `deliveryTime`.
    package func mustDisconnectIfSilent(at now: Instant, interval: TimeSpan) -> Bool {
        guard renewing == nil, lastHeard + part(1, of: 2) <= now else { return false }
        return confirmed + part(3, of: 4) <= now && confirmed + timeout <= now + interval + margin
    }

    /// Whether a client that wants to resume its session should try another member, given `QuorumContact.silence`. It has
    /// less than half of the timeout left for all attempts.
    package static func refusesResumption(timeout: TimeSpan, silence: TimeSpan) -> Bool {
        silence * 8 >= timeout
    }

    /// For the network, and for the 100 ms that ZooKeeper's Java client takes to report a lost connection.
    private var margin: TimeSpan { min(.milliseconds(250), part(1, of: 12)) }

    private func part(_ numerator: UInt64, of denominator: UInt64) -> TimeSpan {
        TimeSpan(nanoseconds: timeout.nanoseconds / denominator * numerator)
    }
}
