import Automata
import Coordination
import Lifecycle

// What the process and the APIs learn from the `Lifecycle`, and tell it.
extension Server {
    /// Nil until the cluster has formed.
    package var clusterIdentity: ClusterIdentity? { lifecycle.identity(in: network) }

    /// The servers of other clusters that were heard within `Lifecycle.memory`.
    package var conflicts: [Conflict] { lifecycle.current.conflicts }

    /// - Parameter hasCaughtUp: whether the member has applied everything that was committed when it started.
    package func readiness(hasCaughtUp: Bool) -> Readiness {
        let status: ServiceStatus = status
        let isKnown: Bool =
            options.advertiseClientURLs.isEmpty
            || status.members.contains { $0.id == status.memberID && !$0.clientURLs.isEmpty }
        let isMeasured: Bool = !options.control.awaitsUsage
        // A member that is behind may be looking at an outdated configuration.
        let canVote: Bool =
            hasCaughtUp && !status.membersWithoutVote.contains(status.memberID) && !status.isRepairingWAL
        // A store that is behind or unreadable does not show that there is no standby.
        let hasNoStandby: Bool = hasCaughtUp && (try? lifecycle.standby() == nil) == true
        lifecycle.observe(in: network)
        let progress = StartProgress(
            isMeasured: isMeasured, isPublished: status.leaderID != 0 && isKnown && isMeasured,
            canVote: canVote, mayHaveStandby: !hasNoStandby)
        return lifecycle.step(.progressed(progress), in: network).readiness
    }

    /// Stops this member and the others for good. The caller has checked that the cluster's own standby says so.
    package func stopForPromotedStandby(at address: String) {
        lifecycle.observe(in: network)
        lifecycle.step(.standbyPromoted(address: address), in: network)
    }

    var conflictMetrics: [ServiceMetric] {
        let kinds: [Conflict.Kind] = conflicts.map(\.kind)
        return [("stale_servers", Conflict.Kind.staleServer), ("split_servers", .split)].map { name, kind in
            ServiceMetric(name: name, value: .gauge(Double(kinds.count { $0 == kind })))
        }
    }
}
