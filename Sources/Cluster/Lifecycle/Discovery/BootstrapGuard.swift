import Automata

/// Keeps an empty server from bootstrapping while a running cluster has it as a member.
///
/// The server's settings need not name anybody who remembers that cluster: it may have grown from this server alone.
/// Its members keep dialing the server, though, so the server listens for longer than they pause between attempts.
/// If a network partition hides them, `Lifecycle` stops the second cluster later.
package struct BootstrapGuard: Sendable {
    package enum Decision: Hashable, Sendable {
        case listen
        case proceed
        /// The server must join the cluster of this contact.
        case rejoin(ClusterContact)
    }

    /// A longer gap between two decisions counts as this long, because a stalled process has not been listening.
    private static let longestStep: TimeSpan = .milliseconds(300)

    private let own: ClusterContact.Recipient
    private let initialMembers: [ProcessID]
    private var remaining: TimeSpan
    private var lastDecision: Instant?
    private var contact: ClusterContact?
    private var hasHeardInitialMember: Bool = false

    /// - Parameter initialMembers: the members that `Founding` will ask, if the settings name them.
    package init(own: ClusterContact.Recipient, initialMembers: [ProcessID], listeningTime: TimeSpan) {
        (self.own, self.initialMembers, remaining) = (own, initialMembers, listeningTime)
    }

    /// A member dials again after at most 1.5 times `redialInterval`, and sends a join request twice a second.
    package static func listeningTime(redialInterval: TimeSpan) -> TimeSpan {
        max(.seconds(1), redialInterval * 2)
    }

    /// Returns whether the contact is the first from the server's former cluster.
    @discardableResult
    package mutating func receive(_ contact: ClusterContact) -> Bool {
        guard contact.concerns(own) else { return false }
        if contact.clusterID == own.clusterID, initialMembers.contains(contact.sender) {
            hasHeardInitialMember = true
        }
        guard self.contact == nil else { return false }
        self.contact = contact
        return true
    }

    /// Call it regularly from the moment when the server listens.
    package mutating func decide(at now: Instant) -> Decision {
        let step: TimeSpan = min(now.since(lastDecision ?? now), Self.longestStep, remaining)
        remaining = TimeSpan(nanoseconds: remaining.nanoseconds - step.nanoseconds)
        lastDecision = now
        // `Founding` forms no cluster without that member, and learns the existing one from it.
        if hasHeardInitialMember { return .proceed }
        if let contact { return .rejoin(contact) }
        return remaining > .zero ? .listen : .proceed
    }
}
