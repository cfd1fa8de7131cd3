/// How far a starting server has come. The host opens each listener when its stage is reached.
package enum Readiness: Comparable, Hashable, Sendable {
    /// The server asks its members whether the cluster has been replaced. Only the admin API responds.
    case asking
    /// The server has found a successor of its cluster, or has no quorum beside a cluster that has one. It refuses clients.
    case aside
    /// A quota would miss the data in the store.
    case measuring
    /// A promoted standby may yet call. ZooKeeper's ports answer operators, and hold the handshakes of clients.
    case listening
    /// ZooKeeper's clients are admitted, because they wait for a leader or ask for a read-only session.
    case waitingForLeader
    /// All ports are open.
    case serving
    /// The server has a leader and has caught up, so the next one may be restarted.
    case ready
}

/// What a starting member has achieved.
package struct StartProgress: Hashable, Sendable {
    /// Whether all stored data counts for the quotas.
    package var isMeasured: Bool
    /// Whether there is a leader, and the member list has this member's client URLs.
    package var isPublished: Bool
    /// Whether the member has caught up, and has lost no vote.
    package var canVote: Bool
    /// False once the member has caught up and knows of no standby. Before that, its store may lack the standby's attachment.
    package var mayHaveStandby: Bool

    package init(
        isMeasured: Bool = false, isPublished: Bool = false, canVote: Bool = false,
        mayHaveStandby: Bool = false
    ) {
        (self.isMeasured, self.isPublished, self.canVote) = (isMeasured, isPublished, canVote)
        self.mayHaveStandby = mayHaveStandby
    }
}
