import Automata

// A member that has lost its quorum never lets a client believe that its session is alive.
//
// A client believes that for two reasons, and this folder has a type for each:
//
// - It was told so. A member therefore confirms a renewal only after the leader has. Where any response counts as such a
//   confirmation, `SessionConfirmation` decides whether the member may respond.
// - It waits for bad news, and none comes. `QuorumContact` decides when such a wait has to end with an error.
//
// Neither trusts a member's opinion of who leads. A member may hear a leader that does not hear it, or may be too far behind
// to learn of an expiry. Only the response to a request of its own is evidence.

/// Whether a process still gets responses that need a quorum.
///
/// While clients depend on it, the host sends a probe whenever one `isDue`. Time counts from the oldest probe that has not
/// succeeded, so a process that was idle or paused loses contact only if it fails to get a response afterward.
package struct QuorumContact: Hashable, Sendable {
    package static let probeInterval: TimeSpan = .milliseconds(500)
    /// How long a request waits that arrives after the loss. Clients retry a few times before they give up a lock, and all
    /// those attempts have to fit into its lock-delay.
    package static let waitAfterLoss: TimeSpan = .seconds(2)

    /// Longer than an election, which takes up to two election timeouts and may have to be repeated. Shorter than the time
    /// after which the others give up on a silent process and end the sessions that depend on it.
    package let patience: TimeSpan
    private var unconfirmedSince: Instant?
    private var lastProbe: Instant?
    private var isProbing: Bool = false

    package init(electionTimeout: TimeSpan) {
        patience = min(max(electionTimeout * 4, .seconds(4)), .seconds(8))
    }

    /// Probes go on after a failure even if no client is left, or the loss would never be found to be over.
    package func isDue(at now: Instant, isNeeded: Bool) -> Bool {
        guard !isProbing else { return false }
        guard unconfirmedSince == nil else { return true }
        return isNeeded && (lastProbe.map { $0 + Self.probeInterval <= now } ?? true)
    }

    package mutating func onProbeSent(at now: Instant) {
        (isProbing, lastProbe, unconfirmedSince) = (true, now, unconfirmedSince ?? now)
    }

    package mutating func onProbeEnded(succeeded: Bool) {
        isProbing = false
        if succeeded { unconfirmedSince = nil }
    }

    /// For how long probes have been sent in vain.
    package func silence(at now: Instant) -> TimeSpan { unconfirmedSince.map(now.since) ?? .zero }

    package func isLost(at now: Instant) -> Bool { silence(at: now) >= patience }
}

extension ServiceStatus {
    /// No other member could expire a session behind this one's back. A member that does not lead cannot know that,
    /// because the entries that it has not applied may add others.
    package var isOnlyMember: Bool { members.count == 1 && members[0].id == memberID && leaderID == memberID }
}
