import Automata
import Member
import NIOCore
import NIOPosix
import PeerLinks
import WriteAheadLog

/// Finds the cluster of a server that starts with `JoinOptions` and an empty data directory. The server is either
/// admitted to a running cluster, or agrees with other empty servers on a new one (`BootstrapAgreement`).
///
/// Before any bootstrap, also one from a list of initial members, the server listens for a cluster that has it as a
/// member (`BootstrapGuard`), and joins that one instead.
///
/// Each address has its own request, so a frozen server delays no other. The search writes nothing, and a crash only
/// makes it start again. Its state belongs to one event loop.
package final class ClusterSearch: @unchecked Sendable {
    private enum Outcome: Sendable {
        case join(Joining.Place)
        case bootstrap([JoinCandidate])
        /// The server goes on with the initial members that its options name.
        case proceed
        case refused(String)
    }

    private static let roundMilliseconds: Int = 200
    private static let requestTimeout: TimeAmount = .seconds(5)
    private static let logInterval: TimeSpan = .seconds(30)

    private let options: ServerOptions
    private let own: BootstrapAgreement.Report
    private let report: Reporter
    private let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
    private let list: JoinList
    private var agreement: BootstrapAgreement
    private var bootstrapGuard: BootstrapGuard
    /// Where the guard's contact came from.
    private var contactAddress: String = ""
    /// The cluster that has this server as a member, once that has prevented a bootstrap.
    private var formerClusterID: UInt64?
    /// Of the running cluster, once one has answered.
    private var clusterID: UInt64 = 0
    private var outcome: Outcome?
    private var pending: Set<String> = []
    /// The addresses from DNS whose certificate is next checked against the IP address instead of the name.
    private var verifiedByAddress: Set<String> = []
    private var logged: [String: Instant] = [:]
    private var obstacle: (text: String?, since: Instant) = (nil, .zero)

    private init(_ options: ServerOptions) throws {
        self.options = options
        own = options.joinReport()
        report = Reporter(from: options.logThreshold, log: options.log)
        list = JoinList(
            try (options.join?.urls ?? []).map(PeerURL.init),
            prefersIPv6: try options.listenPeerURLs.allSatisfy { try PeerURL($0).host.contains(":") })
        agreement = BootstrapAgreement(own: own, listed: list.addresses, at: MonotonicClock.now())
        let identity = try Identity(Self.asInitialMember(options), owner: nil)
        let redialInterval: TimeSpan = LinkTimes(electionTimeout: options.electionTimeout).nextAttempt
        bootstrapGuard = BootstrapGuard(
            own: ClusterContact.Recipient(
                clusterID: identity.clusterID, memberID: identity.memberID,
                settings: options.contactSettings()),
            initialMembers: identity.members.filter { !$0.isLearner && $0.id != identity.memberID }.map(\.id),
            listeningTime: PeerReachability.canBeContacted(options)
                ? BootstrapGuard.listeningTime(redialInterval: redialInterval) : .zero)
    }

    private static func asInitialMember(_ options: ServerOptions) -> ServerOptions {
        var options: ServerOptions = options
        options.clusterState = .new
        return options
    }

    /// Whether this server would form a cluster from the initial members in its options, and could be contacted
    /// first. `Founding` leaves that to the voter with the lowest ID, so the others need not listen.
    private static func mustListen(_ options: ServerOptions) throws -> Bool {
        guard options.clusterState == .new, PeerReachability.canBeContacted(options) else { return false }
        let identity = try Identity(options, owner: nil)
        return identity.members.first { !$0.isLearner }?.id == identity.memberID
    }

    /// Completes the options for `Server.start`. Blocks until the cluster is found, and throws if it refuses the server.
    ///
    /// - Parameter wait: waits for up to that many milliseconds, and returns false to cancel the search.
    /// - Returns: false if the search was canceled.
    package static func complete(_ options: inout ServerOptions, wait: (Int) -> Bool) throws -> Bool {
        guard !DataDirectory.isClaimed(options.dataDirectory) else {
            // The directory knows its cluster. The options name no other member, and must not bootstrap one.
            if options.join != nil { options.clusterState = .existing }
            return true
        }
        guard try options.join != nil || mustListen(options) else { return true }
        // A server that could not start must not be added, and one that has lost only some files is not empty.
        let directory: DataDirectory = try DataDirectory.open(options.dataDirectory)
        defer { directory.close() }
        try DirectoryInventory(directory, logDirectory: options.logDirectory ?? directory.path(of: "log"))
            .judge()

        switch try ClusterSearch(options).run(wait) {
        case nil: return false
        case .proceed: break
        case .refused(let reason): throw ServerError(.badOptions, reason)
        case .join(let place):
            options.clusterState = .existing
            options.place = place
        case .bootstrap(let members):
            options.clusterState = .new
            options.initialCluster = members.map { .init(name: $0.name, peerURLs: $0.peerURLs) }
        }
        return true
    }

    private func run(_ wait: (Int) -> Bool) throws -> Outcome? {
        let listener = try CandidateListener(
            options, on: loop,
            contacted: { if self.bootstrapGuard.receive($0) { self.contactAddress = $1 } },
            answer: { self.answer($0) })
        defer { listener.close() }
        repeat {
            if let outcome = try loop.submit({ self.round() }).wait() { return outcome }
        } while wait(Self.roundMilliseconds)
        return nil
    }

    private func answer(_ request: JoinRequest) -> JoinAnswer? {
        // A server with initial members of its own takes no part in the bootstrap of others.
        guard outcome == nil, options.join != nil || formerClusterID != nil else { return nil }
        let now: Instant = MonotonicClock.now()
        agreement.learn(request.report.candidate.peerURLs, at: now)
        return .empty(agreement.report(at: now))
    }

    private func round() -> Outcome? {
        guard outcome == nil else { return outcome }
        let now: Instant = MonotonicClock.now()
        let permission: BootstrapGuard.Decision = bootstrapGuard.decide(at: now)
        if options.join == nil {
            if permission == .proceed { outcome = .proceed }
            guard case .rejoin(let contact) = permission else { return outcome }
            formerClusterID = contact.clusterID
        }
        list.add(options.addedJoinURLs().compactMap { try? PeerURL($0) })
        list.refresh(on: loop) { self.warn($0) }
        agreement.list(list.addresses)
        agreement.list(clientAgents: options.clientAgentURLs())
        agreement.expire(at: now)
        switch (agreement.decision(at: now), permission) {
        case (.commit(let members), .proceed):
            report(.info, "bootstrapping a new cluster with \(Self.text(members), as: "members")")
            outcome = .bootstrap(members)
            return outcome
        // A contact counts only now, so that it cannot lead away from a cluster that the operator has listed.
        case (.commit, .rejoin(let contact)):
            formerClusterID = contact.clusterID
            log(.clusterExists, at: now)
        case (.commit, .listen): break
        case (.wait(let obstacle), _): log(obstacle, at: now)
        }
        for address in agreement.addresses where !list.unresolved.contains(address) { ask(address) }
        return nil
    }

    // MARK: Requests

    private func ask(_ address: String) {
        guard let url = try? PeerURL(address), pending.insert(address).inserted else { return }
        let now: Instant = MonotonicClock.now()
        let encryption: PeerEncryption? = options.peerEncryption?.verifying(
            verifiedByAddress.contains(address) ? nil : list.name(of: address))
        let request = JoinRequest(report: agreement.report(at: now), clusterID: clusterID)
        PeerInquiry.join(request, asking: url, by: encryption, on: loop, within: Self.requestTimeout)
            .whenComplete { [self] result in
                pending.remove(address)
                switch result {
                case .success(let answer):
                    if outcome == nil { onAnswer(answer, from: address, askedAt: now) }
                case .failure(let error): onFailure(error, at: url.description)
                }
            }
    }

    private func onAnswer(_ answer: JoinAnswer, from address: String, askedAt: Instant) {
        switch answer {
        case .empty(let report): agreement.receive(.empty(report), from: address, askedAt: askedAt)
        case .bootstrapping(let roster):
            agreement.receive(.committed(initialMembers(roster)), from: address, askedAt: askedAt)
        case .running(let id, let leaderURLs, let reason):
            guard found(cluster: id, at: address, askedAt: askedAt) else { return }
            agreement.learn(leaderURLs, at: askedAt)
            if !reason.isEmpty { warn("cannot join through \(address) yet: \(reason); retrying") }
        case .admitted(let roster):
            guard roster.clusterID == clusterID, let member = roster.member(at: own.candidate.peerURLs) else {
                return
            }
            report(
                .info,
                "joining cluster \(hex(clusterID), as: "cluster-id") through \(address, as: "remote-addr") as "
                    + "member \(hex(member.id.rawValue), as: "local-member-id")")
            outcome = .join(Joining.Place(clusterID: clusterID, own: member.id, members: roster.members))
        case .refused(let reason):
            guard clusterID != 0 || isChosen(address) else { return }
            outcome = .refused("the member at \(address) refused to add this server: \(reason)")
        }
    }

    private func onFailure(_ error: any Error, at address: String) {
        // A TLS or protocol error comes from a server.
        if error is NIOConnectionError || error is ServerError || error is ChannelError || isRefusal(error) {
            agreement.onFailure(at: address)
        }
        if !isRefusal(error), !(error is ServerError) { verifiedByAddress.formSymmetricDifference([address]) }
        warn("cannot reach \(address): \(reason(of: error)); retrying")
    }

    /// Whether the operator has chosen the cluster at this address. A server that lists no other has to rely on
    /// the members that contact it.
    private func isChosen(_ address: String) -> Bool {
        list.addresses.contains(address) || agreement.listsOnlyItself
    }

    /// Returns whether this is the cluster to join.
    private func found(cluster id: UInt64, at address: String, askedAt: Instant) -> Bool {
        guard id == clusterID || id == formerClusterID || isChosen(address) else { return false }
        guard clusterID == 0 || clusterID == id else {
            outcome = .refused(
                "--join leads to two clusters, \(hex(clusterID)) and \(hex(id)) (at \(address)); list only one"
            )
            return false
        }
        clusterID = id
        agreement.receive(.running, from: address, askedAt: askedAt)
        return true
    }

    /// Empty unless these members and this server's token result in the roster's cluster ID.
    private func initialMembers(_ roster: Roster) -> [JoinCandidate] {
        let token: String = options.clusterToken
        let ids: [ProcessID] = roster.members.map { Identity.memberID(peerURLs: $0.peerURLs, token: token) }
        guard Identity.clusterID(members: ids, token: token) == roster.clusterID else { return [] }
        return roster.members.map { (member: Roster.Entry) -> JoinCandidate in
            // A Consul server that takes its list for the initial members does not know their names.
            options.joinDatacenter != nil && member.peerURLs == own.candidate.peerURLs
                ? own.candidate : JoinCandidate(name: member.name, peerURLs: member.peerURLs)
        }.sorted()
    }

    // MARK: Logging

    private func warn(_ text: String) {
        let now: Instant = MonotonicClock.now()
        logged = logged.filter { now < $0.value + Self.logInterval }
        guard outcome == nil, logged[text] == nil else { return }
        logged[text] = now
        report(.warning, LogLine(text))
    }

    /// Most obstacles pass within a few rounds, so only those that last for a second are logged.
    private func log(_ current: BootstrapAgreement.Obstacle, at now: Instant) {
        let text: String? = self.text(current)
        if text != obstacle.text { obstacle = (text, now) }
        if let text, obstacle.since + .seconds(1) < now { warn(text) }
    }

    private func text(_ obstacle: BootstrapAgreement.Obstacle) -> String? {
        if let formerClusterID, clusterID == 0 {
            return """
                not bootstrapping: the data directory is empty, but a peer at \(contactAddress) expects this server \
                in the running cluster \(hex(formerClusterID)). The server rejoins when a member tells it where to. \
                If that does not happen, list the members in --join, zoo.cfg or retry_join, or in --initial-cluster \
                with --initial-cluster-state=existing. For a separate cluster, set another --initial-cluster-token
                """
        }
        return switch obstacle {
        case .clusterExists, .listening: nil
        case .unanswered where own.expected == 0, .notExpected:
            "no running cluster has answered; retrying until one does. To start a new one, use --bootstrap-expect"
        case .unanswered(let addresses):
            "bootstrap needs an answer from every listed address; waiting for \(addresses.joined(separator: ", "))"
        case .otherBootstrap(let address):
            "the server at \(address) is bootstrapping a cluster without this server; waiting to join it"
        case .differentToken(let other):
            "cannot bootstrap: \(other) has a different --initial-cluster-token or Consul datacenter"
        case .differentSize(let other, let expected):
            "cannot bootstrap: \(other) has --bootstrap-expect=\(expected), but this server has \(own.expected)"
        case .duplicate(let first, let second):
            "cannot bootstrap: \(first) and \(second) have the same name or peer URL"
        case .mixedSchemes(let secure, let plain):
            "cannot bootstrap: \(secure) uses TLS between members, so the peer URLs of \(plain) must use https"
        case .tooFew(let found):
            "bootstrap needs \(own.expected) servers; found \(found.count): \(Self.text(found)). Start the "
                + "others, and check that --join or Consul's retry_join names them"
        case .disagreement(let others):
            "bootstrap waits for \(Self.text(others)) to find the same servers; see their logs"
        }
    }

    private static func text(_ candidates: [JoinCandidate]) -> String {
        candidates.map(\.description).joined(separator: ", ")
    }
}
