import Automata
import Member
import Paxos
import Replica

// The guarantees of bootstrapping, joining and leaving, stated on what the servers send, write and become.
extension JoinScenario {
    /// A founder may rely on an answer for this long. Its member may have been replaced after that.
    private static let answerLifetime: TimeSpan = .seconds(1)

    // MARK: Bootstrapping

    func checkCommitment(of server: JoinServer, to members: [JoinCandidate]) throws {
        func require(_ condition: Bool, _ problem: String) throws {
            if !condition { throw Violation(.agreement, "\(server) commits to \(members), \(problem)") }
        }
        try require(members.contains(server.flags.candidate), "which exclude it")
        try require(server.process?.foundCluster == nil, "although it has found a running cluster")
        try require(
            !couldHaveBeenContacted(server) || members.count > 1,
            "although a member of its cluster is running and can reach it")
        guard !commitments.contains(members) else { return }
        let flags: [BootstrapAgreement.Report] = members.compactMap { self.server(at: $0.peerURLs[0])?.flags }
        let expected: Int = server.startsAlone ? 1 : server.flags.expected
        try require(expected > 0 && members.count >= expected, "which are fewer than it expects")
        try require(Set(members.map(\.name)).count == members.count, "of which two have the same name")
        try require(flags.allSatisfy { $0.token == server.flags.token }, "of which one has another token")
        try require(
            expected == 1 || flags.allSatisfy { $0.expected <= 1 || $0.expected == expected },
            "of which one expects another size")
        try require(
            !mustConverge || !commitments.contains { $0.contains(where: members.contains) },
            "but one of them is needed for another set, so only one of the two can form")
        try require(
            !couldHaveBeenContacted(server), "although a member of its cluster is running and can reach it")
        commitments.append(members)
    }

    /// Whether the server depends on being contacted, and a member has been able to do that since the server started.
    private func couldHaveBeenContacted(_ server: JoinServer) -> Bool {
        guard let process: JoinServer.Process = server.process, !process.hasListedOthers, let healthySince,
            healthySince <= process.startedAt
        else { return false }
        return servers.contains { other in
            guard let since: Instant = other.process?.servingSince, since <= process.startedAt else {
                return false
            }
            return other.cluster?.members.contains { $0.peerURLs == [server.url] } == true
        }
    }

    func check(_ output: Founding.Output, of server: JoinServer, causedAt: Instant) throws {
        let directory: JoinServer.Directory = server.directory
        switch output {
        case .send(.empty, _) where server.process?.isWritingFormation == true || directory.cluster != nil:
            throw Violation(.agreement, "\(server) denies a formation that its disk may hold")
        case .begin(let formation) where directory.cluster?.formation != formation:
            throw Violation(.durability, "\(server) takes part before its formation is durable")
        case .record where causedAt < directory.createdAt:
            throw Violation(.agreement, "\(server) records a formation because of a message to its lost disk")
        case .record(let formation) where !clusters.contains(where: { $0.formation == formation }):
            for founder: Configuration.MemberDisk in formation.founders where founder.disk != directory.disk {
                let hasAnswered: Bool = server.process!.emptyAnswers.contains {
                    $0.disk == founder.disk && directory.createdAt <= $0.sentAt
                        && scheduler.now <= $0.receivedAt + Self.answerLifetime
                }
                guard hasAnswered else {
                    throw Violation(
                        .agreement, "\(server) forms a cluster without a current answer of \(founder.process)"
                    )
                }
            }
        default: break
        }
    }

    /// One list yields a second cluster only if nothing can remember the first: every server that is in all lists has
    /// lost its disk, or half of the first cluster's initial members have.
    func checkForSecondCluster() throws {
        for cluster: ModelCluster in clusters where !established.contains(where: { $0 === cluster }) {
            guard hasMajority(of: cluster, { $0.directory.cluster === cluster }) else { continue }
            let isListIntact: Bool = servers.contains { commonList.contains($0.url) && !$0.wasWiped }
            if isListIntact, established.contains(where: { hasMajority(of: $0, { _ in true }) }) {
                throw Violation(
                    .agreement, "a second cluster forms from one list: \(cluster.members.map(\.name))")
            }
            established.append(cluster)
        }
    }

    /// Whether a majority of the disks that formed the cluster still exist, on servers that meet the condition.
    private func hasMajority(of cluster: ModelCluster, _ condition: (JoinServer) -> Bool) -> Bool {
        let disks: [DiskID] = cluster.formation.founders.map(\.disk)
        return 2 * servers.count { disks.contains($0.directory.disk) && condition($0) } > disks.count
    }

    func checkConnection(from server: JoinServer, to other: JoinServer) throws {
        guard server.cluster !== other.cluster else { return }
        throw Violation(
            .agreement, "\(server) and \(other) connect, although their clusters were formed apart")
    }

    // MARK: Joining and leaving

    func checkAdmission(of server: JoinServer, as id: ProcessID, in cluster: ModelCluster) throws {
        if let member: Roster.Entry = cluster.members.first(where: { $0.id == id }),
            member.name != server.flags.candidate.name || member.peerURLs != [server.url]
        {
            throw Violation(.invariant, "\(server) gets the ID of the member \(member.name)")
        }
        if servers.contains(where: { $0.cluster === cluster && $0.id == id }) {
            throw Violation(.invariant, "\(server) gets the ID of a running member")
        }
    }

    func checkAddition(of candidate: JoinCandidate, to cluster: ModelCluster) throws {
        func usesTLS(_ urls: [String]) -> Bool { urls.allSatisfy { $0.hasPrefix("https:") } }
        if usesTLS(cluster.members.flatMap(\.peerURLs)), !usesTLS(candidate.peerURLs) {
            throw Violation(.invariant, "a cluster with TLS adds \(candidate)")
        }
        if cluster.members.contains(where: { $0.name == candidate.name || $0.peerURLs == candidate.peerURLs })
        {
            throw Violation(.invariant, "a cluster adds \(candidate), whose name or URL a member has")
        }
    }

    func checkQuorum(of cluster: ModelCluster, after leaver: JoinServer) throws {
        guard !servers.contains(where: { $0.cluster === cluster && leader(of: $0) != nil }) else { return }
        throw Violation(.liveness, "\(leaver) leaves a cluster that has no quorum without it")
    }
}
