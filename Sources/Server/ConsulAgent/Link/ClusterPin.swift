import ConsulDialect
import Coordination

/// The cluster that a client agent keeps to. A wiped server can bootstrap a second cluster at a known address, and a lock
/// that is acquired there does not exclude the holder in the first.
///
/// The agent moves at once to a cluster that succeeds its own, and never back. A restore or a redeployment replaces the
/// cluster without saying so, so the agent moves to any other cluster once its own is gone. Time is counted in rounds of
/// heartbeats, because an agent that was suspended could not have heard its servers.
struct ClusterPin {
    enum Verdict {
        case own, foreign
        /// The agent has moved, because the other cluster takes precedence.
        case followed
        /// The agent has moved, because its cluster is silent.
        case switched
    }

    /// About 10 s, after which the former cluster has marked the node as failed.
    private static let patienceRounds: Int = 5

    /// Nil until a server that reports a formation has a leader.
    private var own: ClusterFormation?
    private var roundsWithoutResponse: Int = 0

    init(nonce: UInt64?) { own = nonce.map { ClusterFormation(nonce: $0, isDeliberate: false) } }

    var nonce: UInt64? { own?.nonce }

    /// Whether a server of the agent's cluster has responded recently.
    var isClusterPresent: Bool { roundsWithoutResponse < Self.patienceRounds }

    /// Whether the agent's cluster has a standby or is one, so that the other site may come to take precedence.
    var hasOtherSite: Bool {
        guard let links: StandbyLinks = own?.links else { return false }
        return links.standby != nil || links.primary != nil && !links.isPromoted
    }

    mutating func onRound() { roundsWithoutResponse += 1 }

    /// Whether the agent would move to that cluster although its own is present.
    func prefers(_ formation: ClusterFormation) -> Bool {
        own.map { formation.nonce != $0.nonce && formation.takesPrecedence(over: $0) } ?? false
    }

    /// - Parameter formation: nil if the server knows none. It then counts as one of the agent's cluster.
    mutating func onResponse(from formation: ClusterFormation?, hasLeader: Bool) -> Verdict {
        var verdict: Verdict = .own
        if let formation, let own, formation.nonce != own.nonce {
            guard hasLeader, prefers(formation) || !isClusterPresent && !own.succeeds(formation) else {
                return .foreign
            }
            verdict = prefers(formation) ? .followed : .switched
        }
        roundsWithoutResponse = 0
        // A member that is behind does not know of the promotion yet.
        let isOutdated: Bool =
            verdict == .own && own?.links.isPromoted == true && formation?.links.isPromoted == false
        if hasLeader, !isOutdated { own = formation ?? own }
        return verdict
    }
}
