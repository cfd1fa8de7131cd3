import Automata
import Member
import Paxos
import Simulation

// A server with an empty directory looks for its cluster, as `ClusterSearch` does.
extension JoinScenario {
    enum Answer {
        case empty(BootstrapAgreement.Report)
        case bootstrapping([JoinCandidate], token: UInt64)
        case running(JoinServer.ClusterID, leaderURLs: [String])
        case admitted(JoinServer.ClusterID, ModelCluster, ProcessID)
        case refused
    }

    func beginSearch(_ server: JoinServer) throws {
        server.process?.agreement = BootstrapAgreement(
            own: server.flags, listed: server.startsAlone ? [] : commonList, at: scheduler.now)
        server.process?.bootstrapGuard = BootstrapGuard(
            own: recipient(server), initialMembers: [],
            listeningTime: BootstrapGuard.listeningTime(redialInterval: .milliseconds(500)))
        try search(server)
    }

    private func search(_ server: JoinServer) throws {
        guard var agreement: BootstrapAgreement = server.process?.agreement,
            let permission = server.process?.bootstrapGuard?.decide(at: scheduler.now)
        else { return }
        let listed: [String] = servers.map(\.url).filter {
            commonList.contains($0) || !server.startsAlone && scheduler.random.chance(extraAddressPPM)
        }
        agreement.list(listed)
        agreement.expire(at: scheduler.now)
        server.process?.agreement = agreement
        server.process?.listed = listed
        if listed != [server.url] { server.process?.hasListedOthers = true }
        let decision: BootstrapAgreement.Decision =
            server.startsAlone ? .commit([server.flags.candidate]) : agreement.decision(at: scheduler.now)
        switch (decision, permission) {
        case (.commit(let members), .proceed):
            try checkCommitment(of: server, to: members)
            return try commit(server, to: members)
        case (.commit, .rejoin(let contact)): server.process?.formerCluster = contact.clusterID
        case (.commit, .listen), (.wait, _): break
        }
        for url: String in agreement.addresses { ask(url, by: server) }
        after(.milliseconds(200), at: server) { [self] in try search(server) }
    }

    func commit(_ server: JoinServer, to members: [JoinCandidate]) throws {
        scheduler.note("\(server) commits to \(members)")
        let urls: [String] = members.flatMap(\.peerURLs).sorted()
        server.directory.identity = (.init(urls: urls, token: server.flags.token), initialID(at: server.url))
        server.directory.initialMembers = members
        server.process?.agreement = nil
        try beginAsMember(server)
        disturbFormation(at: server)
    }

    /// Like the server's, the ID of an initial member depends only on its peer URL.
    func initialID(at url: String) -> ProcessID {
        ProcessID(UInt64(servers.prefix { $0.url != url }.count + 1))
    }

    /// Sends a join request.
    func ask(_ url: String, by server: JoinServer) {
        guard let other: JoinServer = self.server(at: url), other.side == server.side else { return }
        let (life, askedAt): (Int, Instant) = (server.life, scheduler.now)
        let flags: BootstrapAgreement.Report = server.flags
        let cluster: JoinServer.ClusterID? =
            server.process?.agreement == nil ? nil : server.process?.foundCluster
        scheduler.transmit { [self] in
            guard let answer: Answer = try answer(flags, naming: cluster, at: other) else { return }
            scheduler.transmit { [self] in
                guard server.life == life, server.process?.agreement != nil else { return }
                try onAnswer(answer, from: url, askedAt: askedAt, at: server)
            }
        }
    }

    private func answer(
        _ request: BootstrapAgreement.Report, naming cluster: JoinServer.ClusterID?, at server: JoinServer
    ) throws -> Answer? {
        guard server.process != nil else { return nil }
        guard let own: JoinServer.ClusterID = server.directory.identity?.cluster else {
            guard !server.startsAlone || server.process?.formerCluster != nil else { return nil }
            server.process?.agreement?.learn(request.candidate.peerURLs, at: scheduler.now)
            return server.process?.agreement.map { .empty($0.report(at: scheduler.now)) }
        }
        guard server.cluster != nil else {
            return .bootstrapping(server.directory.initialMembers, token: own.token)
        }
        guard request.token == own.token else { return .refused }
        let leader: JoinServer? = leader(of: server)
        guard cluster == own, let leader else {
            return .running(own, leaderURLs: leader.map { [$0.url] } ?? [])
        }
        return try admit(request.candidate, to: own, at: server, leader: leader)
    }

    private func onAnswer(_ answer: Answer, from url: String, askedAt: Instant, at server: JoinServer) throws
    {
        func receive(_ answer: BootstrapAgreement.Answer) {
            server.process?.agreement?.receive(answer, from: url, askedAt: askedAt)
        }
        let found: JoinServer.ClusterID? = server.process?.foundCluster
        var isChosen: Bool {
            server.process!.listed.contains(url) || server.process!.agreement!.listsOnlyItself
        }
        switch answer {
        case .empty(let report): receive(.empty(report))
        case .bootstrapping(let members, let token):
            receive(.committed(token == server.flags.token ? members : []))
        case .running(let id, let leaderURLs):
            guard id == found || number(of: id) == server.process?.formerCluster || isChosen else { return }
            guard found == nil || found == id else { return server.stop() }
            server.process?.foundCluster = id
            receive(.running)
            server.process?.agreement?.learn(leaderURLs, at: askedAt)
        case .admitted(let id, let cluster, let member):
            scheduler.note("\(server) joins as \(member)")
            try checkAdmission(of: server, as: member, in: cluster)
            (server.directory.identity, server.directory.cluster) = ((id, member), cluster)
            server.process?.agreement = nil
            scheduler.statistics[.joins] += 1
            try beginAsMember(server)
        case .refused: if found != nil || isChosen { server.stop() }
        }
    }
}
