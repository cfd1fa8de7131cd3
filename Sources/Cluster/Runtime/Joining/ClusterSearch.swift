import Automata
import Lifecycle
import Member
import NIOCore
import NIOPosix
import PeerLinks
import WriteAheadLog

/// Carries out the `Discovery` of a server whose data directory is empty.
///
/// Each address has its own join request, so a frozen server delays no other. The state belongs to one event loop.
package final class ClusterSearch: @unchecked Sendable {
    /// What only the process knows about the search.
    package struct Context: Sendable {
        /// How the initial members were named. It counts only without `ServerOptions.join`.
        package var source: Discovery.Source = .initialCluster
        /// Tells the operator how to add a server to a running cluster.
        package var wayIn: String = ""
        /// The peer URLs that an operator has added since the start, and those at which client agents have said that they run.
        package var addresses: @Sendable () -> (added: [String], clientAgents: [String]) = { ([], []) }

        package init() {}
    }

    private static let roundMilliseconds: Int = 200
    private static let rosterTimeout: TimeAmount = .seconds(2)
    private static let requestTimeout: TimeAmount = .seconds(5)

    private let options: ServerOptions
    private let context: Context
    private let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
    private let list: JoinList
    private var discovery: Discovery
    private var log: DiscoveryLog
    private var pending: Set<String> = []
    /// The addresses from DNS whose certificate is next checked against the IP address instead of the name.
    private var verifiedByAddress: Set<String> = []

    private init(_ options: ServerOptions, _ context: Context) throws {
        (self.options, self.context) = (options, context)
        list = JoinList(
            try (options.join?.urls ?? []).map(PeerURL.init),
            prefersIPv6: try options.listenPeerURLs.allSatisfy { try PeerURL($0).host.contains(":") })
        var asInitialMember: ServerOptions = options
        asInitialMember.clusterState = .new
        let identity = try Identity(asInitialMember, owner: nil)
        let redialInterval: TimeSpan = LinkTimes(electionTimeout: options.electionTimeout).nextAttempt
        let settings = Discovery.Settings(
            source: options.join == nil ? context.source : .addresses, own: options.joinReport(),
            recipient: ClusterContact.Recipient(
                clusterID: identity.clusterID, memberID: identity.memberID,
                settings: options.contactSettings()),
            initialMembers: identity.members, mayBootstrap: options.clusterState == .new,
            listeningTime: PeerReachability.canBeContacted(options)
                ? BootstrapGuard.listeningTime(redialInterval: redialInterval) : .zero)
        discovery = Discovery(settings, listed: list.addresses, at: MonotonicClock.now())
        log = DiscoveryLog(options, wayIn: context.wayIn)
    }

    /// Completes the options for `Server.start`. Blocks until the cluster is found, and throws if it refuses the server.
    ///
    /// - Parameter wait: waits for up to that many milliseconds, and returns false to cancel the search.
    /// - Returns: false if the search was canceled.
    package static func complete(
        _ options: inout ServerOptions, _ context: Context = Context(), wait: (Int) -> Bool
    ) throws -> Bool {
        guard !DataDirectory.isClaimed(options.dataDirectory) else {
            // The directory knows its cluster. The options name no other member, and must not bootstrap one.
            if options.join != nil { options.clusterState = .existing }
            return true
        }
        // A server that could not start must not be added, and one that has lost only some files is not empty.
        let directory = try DataDirectory.open(options.dataDirectory)
        defer { directory.close() }
        try DirectoryInventory(directory, logDirectory: options.logDirectory ?? directory.path(of: "log"))
            .judge()
        while let outcome: Discovery.Outcome = try ClusterSearch(options, context).run(wait) {
            if try options.take(outcome) { return true }
        }
        return false
    }

    private func run(_ wait: (Int) -> Bool) throws -> Discovery.Outcome? {
        var listener: CandidateListener?
        defer { listener?.close() }
        var phase: Discovery.Phase = discovery.phase
        while true {
            if case .done(let outcome) = phase { return outcome }
            if phase == .listening, listener == nil {
                listener = try CandidateListener(
                    options, on: loop, contacted: { self.discovery.onContact($0, from: $1) },
                    answer: {
                        self.discovery.onRequest(from: $0.report.candidate, at: MonotonicClock.now()).map(
                            JoinAnswer.empty)
                    })
            }
            let next: Discovery.Phase = try loop.flatSubmit { self.round() }.wait()
            if next == phase, !wait(Self.roundMilliseconds) { return nil }
            phase = next
        }
    }

    private func round() -> EventLoopFuture<Discovery.Phase> {
        if discovery.phase == .askingMembers { askMembers() } else { askToJoin() }
    }

    private func endRound() -> Discovery.Phase {
        log.note(discovery)
        return discovery.phase
    }

    // MARK: Requests

    private func askMembers() -> EventLoopFuture<Discovery.Phase> {
        let own: [PeerURL] = PeerURL.valid(in: options.advertisePeerURLs)
        let urls: [PeerURL] = PeerURL.valid(in: options.initialCluster.flatMap(\.peerURLs)).filter {
            !own.contains($0)
        }
        let answers: [EventLoopFuture<Roster>] = urls.map {
            PeerInquiry.roster(asking: $0, by: options.peerEncryption, on: loop, within: Self.rosterTimeout)
        }
        return EventLoopFuture.whenAllComplete(answers, on: loop).map { [self] results in
            for case (let url, .failure(let error)) in zip(urls, results) where !discovery.mayBootstrap {
                log.warn("cannot get the member list from \(url): \(reason(of: error))")
            }
            discovery.onRosters(results.compactMap { try? $0.get() })
            return endRound()
        }
    }

    private func askToJoin() -> EventLoopFuture<Discovery.Phase> {
        let known: (added: [String], clientAgents: [String]) = context.addresses()
        list.add(PeerURL.valid(in: known.added))
        list.refresh(on: loop) { self.warn($0) }
        let addresses: [String] = discovery.round(
            listed: list.addresses, clientAgents: known.clientAgents, at: MonotonicClock.now())
        for address: String in addresses where !list.unresolved.contains(address) { ask(address) }
        return loop.makeSucceededFuture(endRound())
    }

    private func ask(_ address: String) {
        guard let url = try? PeerURL(address), pending.insert(address).inserted else { return }
        let now: Instant = MonotonicClock.now()
        let encryption: PeerEncryption? = options.peerEncryption?.verifying(
            verifiedByAddress.contains(address) ? nil : list.name(of: address))
        let request = JoinRequest(report: discovery.report(at: now), clusterID: discovery.clusterID)
        PeerInquiry.join(request, asking: url, by: encryption, on: loop, within: Self.requestTimeout)
            .whenComplete { [self] result in
                pending.remove(address)
                switch result {
                case .success(let answer): onAnswer(answer, from: address, askedAt: now)
                case .failure(let error): onFailure(error, at: url.description)
                }
            }
    }

    private func onAnswer(_ answer: JoinAnswer, from address: String, askedAt: Instant) {
        let understood: Discovery.Answer =
            switch answer {
            case .empty(let report): .empty(report)
            case .bootstrapping(let roster): .committed(initialMembers(roster))
            case .running(let id, let leaderURLs, _): .running(clusterID: id, leaderURLs: leaderURLs)
            case .admitted(let roster): .admitted(roster)
            case .refused(let reason): .refused(reason)
            }
        let wasListening: Bool = discovery.phase == .listening
        discovery.onAnswer(understood, from: address, askedAt: askedAt)
        if wasListening, case .done(.join(let place)) = discovery.phase { log.joins(place, through: address) }
        if case .running(discovery.clusterID, _, let reason) = answer, !reason.isEmpty {
            warn("cannot join through \(address) yet: \(reason); retrying")
        }
    }

    private func onFailure(_ error: any Error, at address: String) {
        // A TLS or protocol error comes from a server.
        if error is NIOConnectionError || error is ServerError || error is ChannelError || isRefusal(error) {
            discovery.onFailure(at: address)
        }
        if !isRefusal(error), !(error is ServerError) { verifiedByAddress.formSymmetricDifference([address]) }
        warn("cannot reach \(address): \(reason(of: error)); retrying")
    }

    /// A request may end after the search has.
    private func warn(_ text: String) { if discovery.phase == .listening { log.warn(text) } }

    /// Empty unless these members and this server's token result in the roster's cluster ID.
    private func initialMembers(_ roster: Roster) -> [JoinCandidate] {
        let (token, own): (String, JoinCandidate) = (options.clusterToken, options.joinReport().candidate)
        let ids: [ProcessID] = roster.members.map { Identity.memberID(peerURLs: $0.peerURLs, token: token) }
        guard Identity.clusterID(members: ids, token: token) == roster.clusterID else { return [] }
        return roster.members.map { (member: Roster.Entry) -> JoinCandidate in
            // A Consul server that takes its list for the initial members does not know their names.
            options.joinDatacenter != nil && member.peerURLs == own.peerURLs
                ? own : JoinCandidate(name: member.name, peerURLs: member.peerURLs)
        }.sorted()
    }
}

extension ServerOptions {
    /// Returns false if the search goes on with the changed options.
    fileprivate mutating func take(_ outcome: Discovery.Outcome) throws(ServerError) -> Bool {
        switch outcome {
        case .proceed: break
        case .join(let found): (clusterState, place) = (.existing, found)
        case .bootstrap(let members):
            (clusterState, initialCluster) = (
                .new, members.map { .init(name: $0.name, peerURLs: $0.peerURLs) }
            )
        case .searchByAddress(let expected):
            search(initialCluster.flatMap(\.peerURLs), expecting: expected)
            return false
        case .refused(let address, let reason):
            throw ServerError(.badOptions, "the member at \(address) refused to add this server: \(reason)")
        case .twoClusters(let first, let second, let address):
            throw ServerError(
                .badOptions,
                "--join leads to two clusters, \(hex(first)) and \(hex(second)) (at \(address)); list only one"
            )
        case .noOtherMember:
            throw ServerError(
                .badOptions, "cannot join an existing cluster: --initial-cluster lists no other member")
        }
        return true
    }
}
