import Automata
import Coordination
import Paxos

extension PeerNetwork {
    /// The voters that run with another disk than the configured one. Peers name their disks in the handshake, so
    /// followers know this as well as the leader. Peers that disclaim their votes are listed too.
    func membersWithoutVote(in configuration: Configuration, own: ProcessID) -> [UInt64] {
        // Every response of the etcd API reads the status, so the usual case allocates nothing.
        var members: [UInt64] = []
        if configuration.isVoter(own),
            configuration.disk(of: own) != formation.disk || instruments.health.isAside
        {
            members.append(own.rawValue)
        }
        for link: PeerLink in links where link.isConnected && configuration.isVoter(link.peer) {
            guard let disk: DiskID = link.welcome?.disk else { continue }
            if configuration.disk(of: link.peer) != disk || link.disclaimsVote {
                members.append(link.peer.rawValue)
            }
        }
        return members.sorted()
    }
}

extension QuorumHealth {
    var metrics: [ServiceMetric] {
        [
            ServiceMetric(name: "voters", value: .gauge(Double(voters))),
            ServiceMetric(name: "healthy_voters", value: .gauge(Double(healthyVoters))),
            ServiceMetric(name: "members_without_vote", value: .gauge(Double(membersWithoutVote))),
            ServiceMetric(name: "has_vote", value: .gauge(hasVote ? 1 : 0)),
            ServiceMetric(name: "failure_tolerance", value: .gauge(Double(failureTolerance))),
        ]
    }
}
