import Automata
import Coordination
import Lifecycle
import Member
import NIOCore

/// Answers the join requests that reach a member, on a thread of its own.
///
/// Only the leader adds members, and one at a time, so two servers cannot both get one name or address. It uses the
/// same log entries as `etcdctl member add`.
///
/// While the peer port is restricted, the leader adds only servers with credentials. Any server may learn the ID that the
/// member list has for its address, because `PeerAuthenticator` keeps it from using an ID whose address is not its own.
final class MemberAdmission: Sendable {
    private enum Message: Sendable {
        case request(JoinCandidate, hasCredentials: Bool, any Channel)
        case saveKeys
        case stop
    }

    private let own: BootstrapAgreement.Report
    private let identity: Identity
    /// The members that this start has dropped by forcing a new cluster. They may join it without credentials.
    private let droppedMembers: [Identity.Member]
    private let board: StatusBoard
    private let report: Reporter
    private let inbox: Mailbox<Message> = Mailbox(capacity: 32)

    init(
        _ options: ServerOptions, identity: Identity, droppedMembers: [Identity.Member],
        board: StatusBoard, report: Reporter
    ) {
        own = options.joinReport()
        self.identity = identity
        self.droppedMembers = droppedMembers
        self.board = board
        self.report = report
    }

    /// On the peers' event loop.
    func receive(_ request: JoinRequest, on channel: any Channel, isFormed: Bool, hasCredentials: Bool) {
        if !isFormed, !identity.isJoining {
            var roster = Roster()
            roster.clusterID = identity.clusterID
            roster.members = identity.members
            JoinAnswer.bootstrapping(roster).send(on: channel)
        } else if own.token != 0, request.report.token != 0, request.report.token != own.token {
            JoinAnswer.refused("the cluster has a different --initial-cluster-token or Consul datacenter")
                .send(on: channel)
        } else if request.clusterID != identity.clusterID {
            running().send(on: channel)
        } else if board.current.member.leader == nil {
            running(ServiceError.noLeader.membershipReason).send(on: channel)
        } else if !inbox.offer(.request(request.report.candidate, hasCredentials: hasCredentials, channel)) {
            running(ServiceError.tooManyRequests.membershipReason).send(on: channel)
        }
    }

    /// Until `stop`.
    func run(_ server: Server, _ network: PeerNetwork) {
        var messages: [Message] = []
        let contacts = MemberContacts(server.options)
        let interval = TimeAmount(MemberContacts.interval)
        let rounds: RepeatedTask = network.loop.scheduleRepeatedTask(initialDelay: interval, delay: interval)
        { _ in
            contacts.contact(through: network)
        }
        defer { rounds.cancel() }
        var addresses = AddressPublisher(server, network)
        while true {
            addresses.advance()
            inbox.take(into: &messages, until: addresses.nextAttempt)
            network.keys.save()
            for message in messages {
                if case .saveKeys = message { continue }
                guard case .request(let candidate, let hasCredentials, let channel) = message else { return }
                guard channel.isActive else { continue }
                // The candidate would look for this member at its former address, where the source of a forced copy runs.
                guard !addresses.isMoving else {
                    running().send(on: channel)
                    continue
                }
                do {
                    try admit(candidate, hasCredentials: hasCredentials, server, network).send(on: channel)
                } catch {
                    running(error.membershipReason).send(on: channel)
                }
            }
        }
    }

    /// Has this thread write the `DialbackKeys`, which would block the event loop.
    func saveKeys() { _ = inbox.offer(.saveKeys) }

    func stop() { inbox.send(.stop) }

    private func running(_ reason: String = "") -> JoinAnswer {
        let state = board.current
        let leader: ServiceMember? = state.members.first { $0.id == state.member.leader?.rawValue }
        var urls: [String] = (leader?.peerURLs ?? []).filter { (try? PeerURL($0)) != nil }
        // A forced copy is listed at its source's address at first, and must not send the candidate to that cluster.
        if leader?.id == identity.memberID.rawValue { urls = urls.filter(own.candidate.peerURLs.contains) }
        return .running(clusterID: identity.clusterID, leaderURLs: urls, reason: reason)
    }

    private func admit(
        _ candidate: JoinCandidate, hasCredentials: Bool, _ server: Server, _ network: PeerNetwork
    ) throws(ServiceError) -> JoinAnswer {
        // A stale member list could give the candidate the ID of a member that has been removed.
        try server.call(.linearizableRead, on: network.loop)
        let roster: Roster = network.roster
        let status: ServiceStatus = server.status
        let running: [ProcessID] = (status.reachedMembers + [status.memberID]).map { ProcessID($0) }
        switch candidate.verdict(members: roster.members, running: running) {
        case .resume: return .admitted(roster)
        case .postpone(let reason): return self.running(reason)
        case .refuse(let reason): return refuse(candidate, reason, network)
        case .add: break
        }
        guard status.leaderID == status.memberID else { return self.running() }
        let wasDropped: Bool = droppedMembers.contains {
            AddressChange.haveSameAddresses($0.peerURLs, candidate.peerURLs)
        }
        guard hasCredentials || wasDropped || network.authenticator?.admitsStrangers != false else {
            let reason: String = """
                the cluster is secured, has ACLs or has a fixed ensemble, and this server has no peer credentials. Run \
                synod admin member add \(candidate.name) \(candidate.peerURLs.joined(separator: ",")) on a member and start the \
                server again, or give all servers the same --peer-secret-file or Consul encrypt key
                """
            return refuse(candidate, reason, network)
        }
        let ownURLs: [String] = roster.members.first { $0.id == identity.memberID }?.peerURLs ?? []
        if let reason = Self.objection(to: candidate.peerURLs, by: ownURLs) {
            return refuse(candidate, reason, network)
        }
        // Attempts in one configuration use one ID, so that a repeated request cannot add the server twice. No ID
        // is used again later, because adding a member starts a new epoch.
        let id: ProcessID = Identity.memberID(
            peerURLs: candidate.peerURLs, token: "\(roster.clusterID) \(roster.formation) \(roster.epoch)")
        func publication(name: String) -> ServiceRequest {
            let command: LedgerCommand = .publishMember(
                id: id.rawValue, name: name, peerURLs: candidate.peerURLs, clientURLs: [])
            return .command(command.command)
        }
        // The name comes last, because an ID that has a name and is not a member counts as removed.
        try server.call(publication(name: ""), on: network.loop)
        try server.call(.command(LedgerCommand.promiseVote(to: id.rawValue).command), on: network.loop)
        guard network.roster.epoch == roster.epoch else { return self.running() }
        try server.call(.changeMembers(.add(id)), on: network.loop)
        report(
            .info,
            "audit: add member \(hex(id.rawValue), as: "added-member-id"), \(candidate, as: "member"), by a join "
                + "request on the peer port: succeeded")
        try server.call(publication(name: candidate.name), on: network.loop)
        return .admitted(network.roster)
    }

    private func refuse(_ candidate: JoinCandidate, _ reason: String, _ network: PeerNetwork) -> JoinAnswer {
        network.complain("refused to add \(candidate, as: "member"): \(reason, as: "error")")
        return .refused(reason)
    }

    /// Why a leader with the peer URLs `own` does not add a member with `urls`.
    static func objection(to urls: [String], by own: [String]) -> String? {
        func addresses(_ urls: [String]) -> [MembershipRules.Address] {
            PeerURL.valid(in: urls).map(\.address)
        }
        if ServiceMember.areUnreachable(own) {
            return "the leader has no fixed peer port; restart it with --initial-advertise-peer-urls"
        }
        return MembershipRules.objection(toAdding: addresses(urls), by: addresses(own))
    }
}
