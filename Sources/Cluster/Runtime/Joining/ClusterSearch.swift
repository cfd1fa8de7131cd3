import Automata
import Member
import NIOCore
import NIOPosix
import WriteAheadLog

/// Finds the cluster of a server that starts with `JoinOptions` and an empty data directory. The server is either
/// admitted to a running cluster, or agrees with other empty servers on a new one (`BootstrapAgreement`).
///
/// Each address has its own request, so a frozen server delays no other. The search writes nothing, and a crash only
/// makes it start again. Its state belongs to one event loop.
package final class ClusterSearch: @unchecked Sendable {
    private enum Outcome: Sendable {
        case join(Joining.Place)
        case bootstrap([JoinCandidate])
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
    /// Of the running cluster, once one has answered.
    private var clusterID: UInt64 = 0
    private var outcome: Outcome?
    private var pending: Set<String> = []
    /// The addresses from DNS whose certificate is next checked against the IP address instead of the name.
    private var verifiedByAddress: Set<String> = []
    private var logged: [String: Instant] = [:]
    private var obstacle: (text: String?, since: Instant) = (nil, .zero)

    private init(_ options: ServerOptions, _ join: JoinOptions) throws {
        self.options = options
        own = options.joinReport()
        report = Reporter(from: options.logThreshold, log: options.log)
        list = JoinList(
            try join.urls.map(PeerURL.init),
            prefersIPv6: try options.listenPeerURLs.allSatisfy { try PeerURL($0).host.contains(":") })
        agreement = BootstrapAgreement(own: own, listed: list.addresses, at: MonotonicClock.now())
    }

    /// Completes the options for `Server.start`. Blocks until the cluster is found, and throws if it refuses the server.
    ///
    /// - Parameter wait: waits for up to that many milliseconds, and returns false to cancel the search.
    /// - Returns: false if the search was canceled.
    package static func complete(_ options: inout ServerOptions, wait: (Int) -> Bool) throws -> Bool {
        guard let join = options.join else { return true }
        guard !DataDirectory.isClaimed(options.dataDirectory) else {
            // The directory knows its cluster. The options name no other member, and must not bootstrap one.
            options.clusterState = .existing
            return true
        }
        // A server that could not start must not be added, and one that has lost only some files is not empty.
        let directory: DataDirectory = try DataDirectory.open(options.dataDirectory)
        defer { directory.close() }
        try DirectoryInventory(directory, logDirectory: options.logDirectory ?? directory.path(of: "log"))
            .judge()

        switch try ClusterSearch(options, join).run(wait) {
        case nil: return false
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
        let listener: CandidateListener = try CandidateListener(options, on: loop) { self.answer($0) }
        defer { listener.close() }
        repeat {
            if let outcome = try loop.submit({ self.round() }).wait() { return outcome }
        } while wait(Self.roundMilliseconds)
        return nil
    }

    private func answer(_ request: JoinRequest) -> JoinAnswer? {
        guard outcome == nil else { return nil }
        let now: Instant = MonotonicClock.now()
        agreement.learn(request.report.candidate.peerURLs, at: now)
        return .empty(agreement.report(at: now))
    }

    private func round() -> Outcome? {
        guard outcome == nil else { return outcome }
        let now: Instant = MonotonicClock.now()
        list.add(options.addedJoinURLs().compactMap { try? PeerURL($0) })
        list.refresh(on: loop) { self.warn($0) }
        agreement.list(list.addresses)
        agreement.expire(at: now)
        switch agreement.decision(at: now) {
        case .commit(let members):
            report(.info, "bootstrapping a new cluster with \(Self.text(members), as: "members")")
            outcome = .bootstrap(members)
        case .wait(let obstacle):
            log(obstacle, at: now)
            for address in agreement.addresses where !list.unresolved.contains(address) { ask(address) }
        }
        return outcome
    }

    // MARK: Requests

    private func ask(_ address: String) {
        guard let url = try? PeerURL(address), pending.insert(address).inserted else { return }
        let now: Instant = MonotonicClock.now()
        var encryption: PeerEncryption? = options.peerEncryption
        if let name = list.name(of: address), !verifiedByAddress.contains(address), let plain = encryption {
            encryption?.dialling = { channel, _ in try plain.dialling(channel, name) }
        }
        let request: JoinRequest = JoinRequest(report: agreement.report(at: now), clusterID: clusterID)
        PeerInquiry.join(request, asking: url, by: encryption, on: loop, within: Self.requestTimeout)
            .whenComplete { [self, encryption] result in
                switch result {
                case .success(let answer):
                    pending.remove(address)
                    if outcome == nil { onAnswer(answer, from: address, askedAt: now) }
                case .failure(let error): onFailure(error, at: url, by: encryption, askedAt: now)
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

    /// A release before 0.4 closes the connection, but tells its member list when it is asked for that.
    private func onFailure(
        _ error: any Error, at url: PeerURL, by encryption: PeerEncryption?, askedAt: Instant
    ) {
        let address: String = url.description
        let failure: String = "cannot reach \(address): \(reason(of: error)); retrying"
        guard !isRefusal(error), !(error is ServerError) else {
            pending.remove(address)
            return warn(failure)
        }
        PeerInquiry.roster(asking: url, by: encryption, on: loop, within: Self.requestTimeout).whenComplete {
            [self] result in
            pending.remove(address)
            guard case .success(let roster) = result, roster.epoch > 0 else {
                verifiedByAddress.formSymmetricDifference([address])
                return warn(failure)
            }
            guard outcome == nil, found(cluster: roster.clusterID, at: address, askedAt: askedAt) else {
                return
            }
            agreement.learn(roster.members.flatMap(\.peerURLs), at: askedAt)
            warn(
                "the member at \(address) does not answer join requests, which need release 0.4 or later on the "
                    + "leader. Upgrade the cluster, or use etcdctl member add and --initial-cluster; retrying"
            )
        }
    }

    /// Whether the operator has chosen the cluster at this address. A server that lists no other has to rely on
    /// the members that contact it.
    private func isChosen(_ address: String) -> Bool {
        list.addresses.contains(address) || agreement.listsOnlyItself
    }

    /// Returns whether this is the cluster to join.
    private func found(cluster id: UInt64, at address: String, askedAt: Instant) -> Bool {
        guard id == clusterID || isChosen(address) else { return false }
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
        return roster.members.map { JoinCandidate(name: $0.name, peerURLs: $0.peerURLs) }.sorted()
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
        switch obstacle {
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
