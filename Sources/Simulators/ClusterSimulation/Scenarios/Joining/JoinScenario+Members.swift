import Automata
import Coordination
import Member
import Paxos
import Replica

// What the members of a running cluster do, as `MemberAdmission` and `MemberDeparture` do it.
extension JoinScenario {
    /// The running members that `server` reaches, itself included.
    func peers(of server: JoinServer) -> [JoinServer] {
        guard let cluster: ModelCluster = server.cluster else { return [] }
        return servers.filter { other in
            other.cluster === cluster && other.side == server.side
                && cluster.members.contains { $0.id == other.id }
        }
    }

    func leader(of server: JoinServer) -> JoinServer? {
        let voting: [JoinServer] = peers(of: server).filter(\.hasVote)
        return 2 * voting.count > server.cluster?.disks.count ?? 0 ? voting.first : nil
    }

    func beginServing(_ server: JoinServer) throws {
        server.process?.servingSince = scheduler.now
        try serve(server)
    }

    /// Twice a second, a member connects to the others and sends a join request to those that it does not reach.
    private func serve(_ server: JoinServer) throws {
        guard let cluster: ModelCluster = server.cluster, let id: ProcessID = server.id else { return }
        for member: Roster.Entry in cluster.members where member.id != id {
            guard let other: JoinServer = self.server(at: member.peerURLs[0]), other.side == server.side
            else {
                continue
            }
            let isWelcome: Bool =
                other.directory.identity?.cluster == server.directory.identity?.cluster
                && other.id == member.id
                && Formation.admits(peerOf: cluster.formation.nonce, to: other.cluster?.formation)
                && other.cluster?.members.contains { $0.id == id } == true
            if isWelcome {
                try checkConnection(from: server, to: other)
            } else {
                contact(member, at: other, from: server)
                ask(other.url, by: server)
            }
        }
        after(.milliseconds(500), at: server) { [self] in
            // By now a learner or a new disk has caught up, and the leader gives it its vote.
            if leader(of: server) != nil, let index: Int = cluster.members.firstIndex(where: { $0.id == id })
            {
                (cluster.members[index].isLearner, cluster.disks[id]) = (false, server.directory.disk)
            }
            try serve(server)
        }
    }

    func admit(
        _ candidate: JoinCandidate, to id: JoinServer.ClusterID, at server: JoinServer, leader: JoinServer
    ) throws -> Answer? {
        guard let cluster: ModelCluster = server.cluster,
            let joiner: JoinServer = self.server(at: candidate.peerURLs[0])
        else { return nil }
        switch candidate.verdict(members: cluster.members, running: peers(of: server).compactMap(\.id)) {
        case .resume(let member): return .admitted(id, cluster, member)
        case .refuse: return .refused
        case .add where server === leader:
            guard MembershipRules.objection(toAdding: [joiner.address], by: [server.address]) == nil else {
                return .refused
            }
            try checkAddition(of: candidate, to: cluster)
            let member = ProcessID(scheduler.random.next() | 0x100)
            cluster.members.append(
                Roster.Entry(id: member, name: candidate.name, peerURLs: candidate.peerURLs, isLearner: true))
            return .admitted(id, cluster, member)
        case .add, .postpone: return .running(id, leaderURLs: [leader.url])
        }
    }

    /// The leader's own check of the quorum is left out, so that it cannot hide an error in the member's.
    func leave(_ server: JoinServer) throws {
        guard let cluster: ModelCluster = server.cluster, let id: ProcessID = server.id,
            leader(of: server) != nil
        else { return }
        var status = ServiceStatus()
        status.memberID = id.rawValue
        status.members = cluster.members.map {
            ServiceMember(
                id: $0.id.rawValue, name: $0.name, peerURLs: [], clientURLs: [], isLearner: $0.isLearner)
        }
        for peer: JoinServer in peers(of: server) {
            guard let other: UInt64 = peer.id?.rawValue else { continue }
            if peer !== server { status.reachedMembers.append(other) }
            if !peer.hasVote { status.membersWithoutVote.append(other) }
        }
        guard MembershipRules.objection(toLeaving: status) == nil else { return }
        scheduler.note("\(server) leaves")
        cluster.members.removeAll { $0.id == id }
        cluster.disks[id] = nil
        server.hasLeft = true
        server.stop()
        scheduler.statistics[.leaves] += 1
        try checkQuorum(of: cluster, after: server)
    }
}
