import Automata
import Member
import Paxos
import Replica
import Simulation

// A wiped server bootstraps while a network partition hides its cluster, or an operator forces a new cluster.
extension JoinScenario {
    /// A stamp counts whole milliseconds, and is rounded twice.
    private static let stampError: TimeSpan = .milliseconds(2)

    private var unixMilliseconds: Int64 {
        FormationStamp.earliestMilliseconds + Int64(scheduler.now.since(.zero).nanoseconds / 1_000_000)
    }

    func newNonce(isDeliberate: Bool) -> UInt64 {
        FormationStamp.nonce(
            unixMilliseconds: unixMilliseconds, isDeliberate: isDeliberate,
            random: scheduler.random.next() | 1)
    }

    func number(of cluster: JoinServer.ClusterID) -> UInt64 {
        cluster.urls.reduce(cluster.token << 32) { $0 | 1 << initialID(at: $1).rawValue }
    }

    func recipient(_ server: JoinServer) -> ClusterContact.Recipient {
        let alone = JoinServer.ClusterID(urls: [server.url], token: server.flags.token)
        return ClusterContact.Recipient(
            clusterID: number(of: server.directory.identity?.cluster ?? alone),
            memberID: server.id ?? initialID(at: server.url),
            settings: ClusterContact.Settings(
                token: server.flags.token, member: server.flags.candidate, bootstrapList: []))
    }

    /// Whether the cluster of `member` has a member with the name, address and token of `server`.
    func knows(_ server: JoinServer, as member: JoinServer) -> Bool {
        member.flags.token == server.flags.token
            && member.cluster?.members.contains {
                $0.name == server.flags.candidate.name && $0.peerURLs == [server.url]
            } == true
    }

    // MARK: Contacts

    func contact(_ member: Roster.Entry, at other: JoinServer, from server: JoinServer) {
        guard let cluster: ModelCluster = server.cluster, let identity = server.directory.identity else {
            return
        }
        let contact = ClusterContact(
            clusterID: number(of: identity.cluster), formation: cluster.formation.nonce,
            sender: identity.member,
            receiver: member.id,
            expected: ClusterContact.Settings(
                token: server.flags.token,
                member: JoinCandidate(name: member.name, peerURLs: member.peerURLs),
                bootstrapList: []))
        scheduler.transmit { [self] in try receive(contact, of: cluster, at: other) }
    }

    private func receive(_ contact: ClusterContact, of origin: ModelCluster, at server: JoinServer) throws {
        server.process?.bootstrapGuard?.receive(contact)
        guard let own: ModelCluster = server.cluster, own !== origin else { return }
        if own.formedAt < origin.formedAt { scheduler.note("\(server) is contacted by a later cluster") }
        if own.isForced { scheduler.note("\(server) is contacted by a former member") }
        guard
            contact.supersedes(
                recipient(server), formation: own.formation.nonce, members: own.members.map(\.id),
                unixMilliseconds: unixMilliseconds)
        else { return }
        if own.isForced || own.formedAt + Self.stampError < origin.formedAt {
            throw Violation(
                .durability, "\(server) stops, although its cluster is the older one or was forced")
        }
        scheduler.note("\(server) stops, because its cluster is a second one")
        for peer: JoinServer in peers(of: server) where peer !== server {
            var forwarded: ClusterContact = contact
            (forwarded.receiver, forwarded.expected) = (peer.id ?? contact.receiver, nil)
            scheduler.transmit { [self] in try receive(forwarded, of: origin, at: peer) }
        }
        mustConverge = false
        server.directory.isSuperseded = true
        server.stop()
    }

    // MARK: Faults

    /// Call it in a healthy network.
    func formSecondCluster() throws {
        let server: JoinServer = servers[0]
        guard let former: ModelCluster = server.cluster, let id: ProcessID = server.id else { return }
        let formerDirectory: JoinServer.Directory = server.directory
        (server.side, healthySince) = (1, nil)
        if scheduler.random.chance(300_000) {
            forceNewCluster(at: server, as: id)
        } else {
            restart(server, wiping: true, after: .zero)
        }
        // Another wiped member may join the second cluster.
        if servers.count > 2, scheduler.random.coin() {
            servers[1].side = 1
            restart(servers[1], wiping: true, after: .zero)
        }
        try scheduler.run(for: BootstrapAgreement.listeningTime + .seconds(1))
        // The first server may also get its old disk back, which the members of the second cluster then contact.
        if servers[1].side == 1, servers[1].cluster !== former, scheduler.random.coin() {
            server.directory = formerDirectory
            restart(server, wiping: false, after: .zero)
        }
        for server: JoinServer in servers { server.side = 0 }
        try scheduler.run(for: .milliseconds(1_200))
        try checkSecondClusterHasStopped()
    }

    private func forceNewCluster(at server: JoinServer, as id: ProcessID) {
        scheduler.note("\(server) is forced into a new cluster")
        let formation = Formation(
            nonce: newNonce(isDeliberate: true), founders: [.init(id, server.directory.disk)])
        let cluster = ModelCluster(
            formation,
            members: [Roster.Entry(id: id, name: server.flags.candidate.name, peerURLs: [server.url])],
            at: scheduler.now)
        cluster.isForced = true
        clusters.append(cluster)
        established.append(cluster)
        server.directory.cluster = cluster
        restart(server, wiping: false, after: .zero)
    }

    /// One old disk of a cluster's own member does not stop that cluster.
    private func checkSecondClusterHasStopped() throws {
        for server: JoinServer in servers {
            guard let own: ModelCluster = server.cluster, let since: Instant = server.process?.servingSince,
                since + .seconds(1) < scheduler.now
            else { continue }
            for other: JoinServer in servers where knows(server, as: other) {
                guard let older: ModelCluster = other.cluster, !own.isForced,
                    older.formedAt + Self.stampError < own.formedAt,
                    other.process?.servingSince.map({ $0 + .seconds(1) < scheduler.now }) == true,
                    !own.members.contains(where: { $0.id == other.id })
                else { continue }
                throw Violation(.agreement, "\(server) serves a second cluster, although \(other) reaches it")
            }
        }
    }
}
