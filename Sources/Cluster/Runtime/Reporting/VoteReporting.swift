import Automata
import Coordination
import Paxos

extension PeerNetwork {
    /// The voters that run with another disk than the configured one. Peers name their disks in the handshake, so
    /// followers know this as well as the leader. A peer of release 0.3 or earlier names none and is never listed.
    /// Peers that disclaim their votes are listed too.
    func membersWithoutVote(in configuration: Configuration, own: ProcessID) -> [UInt64] {
        var disks: [(member: ProcessID, disk: DiskID?)] = [(own, formation.disk)]
        for link in links where link.isConnected {
            if let disk = link.welcome?.disk { disks.append((link.peer, disk)) }
        }
        return disks.filter {
            configuration.isVoter($0.member)
                && (configuration.disk(of: $0.member) != $0.disk
                    || link(to: $0.member)?.disclaimsVote == true)
        }
        .map(\.member.rawValue).sorted()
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
