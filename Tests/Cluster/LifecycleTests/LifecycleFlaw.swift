import Automata
import Lifecycle
import Member
import Replica

/// A variant of the model that lacks one rule. It alters only what the cores are told.
enum LifecycleFlaw: CaseIterable, Sendable {
    case everyServerClaimsQuorum
    case quorumsAreNotReported
    case staleServersLookUnrelated
    case predecessorsAreDropped
    case questionsFailAtOnce
    case forcedCopiesDeclare
    case copiesLookBootstrapped
    case quorumsLookUnrelated
    case rivalsListEveryServer
    /// As in release 0.5, only the cluster that was formed later can stop.
    case clocksDecide
    case unsetClocksDrawAllBits
    case marksAreLost
    case announcementsAreLost

    var brokenRule: LifecycleRule {
        switch self {
        case .everyServerClaimsQuorum: .onlyQuorumsStop
        case .quorumsAreNotReported: .staleServerStepsAside
        case .staleServersLookUnrelated: .staleServerIsNamed
        case .predecessorsAreDropped: .successorStopsPredecessor
        case .questionsFailAtOnce: .starterAsksFirst
        case .forcedCopiesDeclare, .copiesLookBootstrapped: .copySparesSource
        case .quorumsLookUnrelated: .splitIsReported
        case .rivalsListEveryServer: .splitStopsNeither
        case .clocksDecide, .unsetClocksDrawAllBits: .accidentStops
        case .marksAreLost: .stoppedServerStaysDown
        case .announcementsAreLost: .stoppedServerTellsMembers
        }
    }

    /// Alters a status on its way. `LifecycleWorld` applies the flaws that concern other inputs.
    func alter(_ status: inout ServerStatus, for receiver: ClusterIdentity) {
        func time(of cluster: ClusterIdentity) -> Int64 {
            FormationStamp(nonce: cluster.formation)?.unixMilliseconds ?? 0
        }
        switch self {
        case .quorumsAreNotReported: status.hasQuorum = false
        case .predecessorsAreDropped: status.cluster.predecessors = []
        case .announcementsAreLost: status.replacement = nil
        case .clocksDecide where time(of: status.cluster) > time(of: receiver): status.confirmedAgainst = []
        case .rivalsListEveryServer:
            status.members = (1...4).map { Roster.Entry(id: ProcessID($0), name: "", peerURLs: []) }
        case .staleServersLookUnrelated where !status.hasQuorum, .quorumsLookUnrelated where status.hasQuorum:
            status.cluster = ClusterIdentity(clusterID: .max, formation: status.cluster.formation)
            (status.members, status.joinList) = ([], [])
        default: break
        }
    }
}
