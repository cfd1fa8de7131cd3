import ConsulDialect

/// The cluster that a client agent keeps to. A wiped server can bootstrap a second cluster at a known address, and a lock
/// that is acquired there does not exclude the holder in the first.
///
/// A restore or a redeployment replaces the cluster too, so the agent moves once its own is gone. Time is counted in
/// rounds of heartbeats, because an agent that was suspended could not have heard its servers.
struct ClusterPin {
    enum Verdict { case own, switched, foreign }

    /// About 10 s, after which the former cluster has marked the node as failed.
    private static let patienceRounds: Int = 5

    /// The nonce of the cluster's formation. It is nil until a server that reports one has a leader.
    private(set) var nonce: UInt64?
    private var roundsWithoutResponse: Int = 0
    private var roundsWithoutLeader: Int = 0

    init(nonce: UInt64?) { self.nonce = nonce }

    /// Whether a server of the agent's cluster has responded recently.
    var isClusterPresent: Bool { roundsWithoutResponse < Self.patienceRounds }

    mutating func onRound() {
        roundsWithoutResponse += 1
        roundsWithoutLeader += 1
    }

    /// - Parameter formation: nil if the server knows none. It then counts as one of the agent's cluster.
    mutating func onResponse(from formation: ClusterFormation?, hasLeader: Bool) -> Verdict {
        var verdict: Verdict = .own
        if let formation, let nonce, formation.nonce != nonce {
            // Members that a recovery has left behind go on responding, but elect no leader.
            let isRecovered: Bool = formation.isDeliberate && roundsWithoutLeader >= Self.patienceRounds
            guard hasLeader, !isClusterPresent || isRecovered else { return .foreign }
            verdict = .switched
        }
        roundsWithoutResponse = 0
        if hasLeader { (nonce, roundsWithoutLeader) = (formation?.nonce ?? nonce, 0) }
        return verdict
    }
}
