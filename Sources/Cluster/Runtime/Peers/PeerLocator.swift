import Automata
import Member
import NIOCore
import Synchronization

/// Carries out a `PeerSearch` on the peers' event loop, and gives the links the addresses that it finds.
final class PeerLocator: @unchecked Sendable {
    private static let interval: TimeAmount = .milliseconds(250)

    private struct State {
        var search: PeerSearch
        /// For each member that was found through DNS, the name to check its certificate against.
        var certificateNames: [ProcessID: String] = [:]
        var timer: RepeatedTask?
        var isStopped: Bool = false
    }

    private let state: Mutex<State>
    private let board: StatusBoard
    private let listensOnlyWithTLS: Bool
    /// Belongs to the event loop.
    private let list: JoinList

    init(_ options: ServerOptions, own: ProcessID, board: StatusBoard) {
        let search = PeerSearch(
            own: own, advertised: PeerURL.valid(in: options.advertisePeerURLs).map(\.description),
            timeout: IdentityProbe.timeout(electionTimeout: options.electionTimeout))
        state = Mutex(State(search: search))
        self.board = board
        let listening: [PeerURL] = PeerURL.valid(in: options.listenPeerURLs)
        let requiresTLS: Bool = listening.allSatisfy(\.isSecure)
        listensOnlyWithTLS = requiresTLS
        list = JoinList(
            options.listedPeerURLs.map { requiresTLS ? $0.withTLS : $0 },
            prefersIPv6: listening.allSatisfy { $0.host.contains(":") })
    }

    // MARK: Any thread

    func start(in network: PeerNetwork) {
        let timer: RepeatedTask = network.loop.scheduleRepeatedTask(
            initialDelay: .milliseconds(20), delay: Self.interval
        ) {
            _ in self.onTimer(network)
        }
        state.withLock { $0.timer = timer }
    }

    func stop() {
        let timer: RepeatedTask? = state.withLock { state in
            state.isStopped = true
            return state.timer.take()
        }
        timer?.cancel()
    }

    func use(_ members: [Identity.Member]) {
        state.withLock { $0.search.use(members, at: MonotonicClock.now()) }
    }

    func learn(_ addresses: [String]) { state.withLock { $0.search.learn(addresses) } }

    /// Where to dial a member, in order. As with `AddressHints`, a member with an `https` URL is never dialed in plaintext.
    func urls(of member: ProcessID, known: [PeerURL]) -> [PeerURL] {
        state.withLock { state in
            guard state.search.mayDial else { return [] }
            // The member may have turned TLS on without a quorum to record that.
            let all: [PeerURL] =
                known + (listensOnlyWithTLS ? known.map(\.withTLS).filter { !known.contains($0) } : [])
            guard var found: PeerURL = state.search.location(of: member).flatMap({ try? PeerURL($0) }),
                found.isSecure || !known.contains(where: \.isSecure)
            else { return all }
            found.certificateName = state.certificateNames[member]
            let others: [PeerURL] = all.filter { $0.description != found.description }
            guard others.count == all.count else { return [found] + others }
            // The member has left those IP addresses. After a swap, each attempt there would cost a TLS handshake.
            return [found] + others.filter { (try? SocketAddress(ipAddress: $0.host, port: $0.port)) == nil }
        }
    }

    // MARK: On the event loop

    private func onTimer(_ network: PeerNetwork) {
        let now: Instant = MonotonicClock.now()
        let connectivity = PeerSearch.Connectivity(
            hasLeader: board.current.member.leader != nil,
            missing: network.links.filter { !$0.isConnected || $0.isReversed }.map(\.peer))
        let (wasPaused, isNeeded): (Bool, Bool) = state.withLock {
            (!$0.search.mayDial, !$0.isStopped && $0.search.observe(connectivity, at: now))
        }
        if wasPaused { network.refreshAddresses() }
        guard isNeeded else { return }
        // The links report the members that they cannot reach.
        list.refresh(on: network.loop) { _ in }
        let listed: [String] = list.addresses.filter { !list.unresolved.contains($0) }
        for address: String in state.withLock({ $0.search.startProbes(listed: listed, at: now) }) {
            probe(address, with: IdentityProbe(network: network)).whenComplete { _ in
                self.state.withLock { $0.search.endProbe(of: address, at: MonotonicClock.now()) }
            }
        }
    }

    private func probe(_ address: String, with probe: IdentityProbe) -> EventLoopFuture<Void> {
        let network: PeerNetwork = probe.network
        guard var url: PeerURL = try? PeerURL(address) else { return network.loop.makeSucceededVoidFuture() }
        url.certificateName = list.name(of: address)
        return probe.ask(url).map(Optional.some).recover { _ in nil }.flatMap {
            [self, url] (answer: PeerGreetingAnswer?) in
            let member: ProcessID? = answer.flatMap(probe.member(in:))
            onAnswer(from: member, at: address, url, network)
            guard let member, member != network.own, board.current.member.leader == nil,
                !state.withLock({ $0.isStopped })
            else { return network.loop.makeSucceededVoidFuture() }
            var requests: [EventLoopFuture<Void>] = [fetchRoster(from: url, with: probe)]
            if state.withLock({ $0.search.mayBeDuplicate }) {
                requests.append(
                    probe.checkForDuplicate(through: url).map {
                        self.onDuplicateCheck(by: member, $0, network)
                    })
            }
            return EventLoopFuture.andAllComplete(requests, on: network.loop)
        }
    }

    private func onAnswer(from member: ProcessID?, at address: String, _ url: PeerURL, _ network: PeerNetwork)
    {
        let (mustStop, isNew): (Bool, Bool) = state.withLock { state in
            let before: String? = member.flatMap(state.search.location(of:))
            let mustStop: Bool = state.search.onAnswer(from: member, at: address)
            guard let member, state.search.location(of: member) != before else { return (mustStop, false) }
            state.certificateNames[member] = url.certificateName
            return (mustStop, true)
        }
        if mustStop { return stop(because: "it answers at \(address)", network) }
        network.refreshAddresses()
        guard let member else { return }
        // Any other address may lead to a copy of the member, which must not displace the connected process.
        if state.withLock({ $0.search.isRecorded(address, for: member) }) {
            network.link(to: member)?.replaceReverseConnections(with: url)
        } else if isNew {
            network.report(
                .info, "found \(member: member, as: "remote-member-id") at \(address, as: "remote-addr")")
        }
    }

    /// The roster has the addresses, members and removals that this member has missed.
    private func fetchRoster(from url: PeerURL, with probe: IdentityProbe) -> EventLoopFuture<Void> {
        let network: PeerNetwork = probe.network
        return PeerInquiry.roster(
            asking: url, by: network.encryption, on: network.loop, within: probe.timeout
        ).map {
            self.learn($0.members.flatMap(\.peerURLs))
            _ = network.host.offer(.roster($0))
        }
    }

    private func onDuplicateCheck(by member: ProcessID, _ foundDuplicate: Bool, _ network: PeerNetwork) {
        if state.withLock({ $0.search.onDuplicateCheck(by: member, foundDuplicate: foundDuplicate) }) {
            stop(because: "member \(hex(member.rawValue)) is connected to it", network)
        }
        network.refreshAddresses()
    }

    private func stop(because evidence: String, _ network: PeerNetwork) {
        guard !state.withLock({ $0.isStopped }) else { return }
        stop()
        network.host.send(.exit(.duplicate(evidence: evidence)))
    }
}
