import Automata
import CommandSupport
import ConsulDialect
import Coordination
import NIOCore

/// The servers of a client agent. It sends a heartbeat to each of them every two seconds, learns the others from their
/// responses, and chooses where requests go. Used on the agent's event loop only, except for `send`.
final class ServerDirectory: ServerLink, @unchecked Sendable {
    static let interval: TimeAmount = .seconds(2)
    /// A round is evaluated after this time even if a server has not responded.
    private static let roundTimeout: TimeAmount = .seconds(1)
    private static let maxSeeds: Int = 256
    private static let maxIntroduced: Int = 16
    private static let howToMove: String =
        "to move this agent there, stop its present servers, or restart it with an empty data directory"

    let loop: any EventLoop
    private let node: NodeIdentity
    private let tokens: AgentTokens
    private let routing: ServerRouting
    private let log: AgentLog
    /// By the text of their first route.
    private var servers: [String: RemoteServer] = [:]
    /// Those of the configuration and of `consul join`. They get heartbeats while no learned server responds.
    private var seeds: [String] = []
    /// The members of the cluster, as the servers have named them.
    private(set) var learned: [String] = []
    private(set) var pin = ClusterPin(nonce: nil)
    private var timer: RepeatedTask?
    private var preferred: RemoteServer?
    private(set) var latestReport: HeartbeatReport?
    /// A round of heartbeats is a probe, which succeeds if any server names a leader. The servers mark this node as failed
    /// after the same time whatever their election timeout is, so the agent takes the shortest patience.
    private var contact = QuorumContact(electionTimeout: .zero)
    /// Are called in every round while no server with a quorum responds.
    var quorumLossHandlers: [ObjectIdentifier: (_ reason: String) -> Void] = [:]

    /// Is called with each response of a server.
    var onReport: (HeartbeatReport, RemoteServer) -> Void = { _, _ in }
    /// Is called when a round of heartbeats is over.
    var onRound: () -> Void = {}

    init(
        _ node: NodeIdentity, tokens: AgentTokens, routing: ServerRouting, log: AgentLog,
        on loop: any EventLoop
    ) {
        (self.node, self.tokens, self.routing, self.log, self.loop) = (node, tokens, routing, log, loop)
    }

    /// - Parameters:
    ///   - remembered: what `learned` was when the agent last ran.
    ///   - cluster: what the nonce of `pin` was then.
    func start(seeds configured: [[ServerRoute]], remembered: [String], cluster: UInt64?) {
        pin = ClusterPin(nonce: cluster)
        seeds = configured.map { add($0) }
        learn(remembered)
        timer = loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.interval) { [self] _ in
            pin.onRound()
            runRound()
        }
    }

    func stopHeartbeats() {
        timer?.cancel()
        (onReport, onRound) = ({ _, _ in }, {})
    }

    /// Adds a server for `consul join`, if it responds.
    func join(_ address: String) -> EventLoopFuture<Void> {
        loop.makeCompletedFuture { try routing.routes(to: address) }.flatMap {
            [self] (routes: [ServerRoute]) in
            let server: RemoteServer = servers[routes[0].text] ?? RemoteServer(routes, on: loop)
            return server.probe(as: node, headers: headers).flatMapThrowing {
                [self] (health: RemoteServer.Health) in
                if case .failed(let failure) = health {
                    throw ServerFailure("cannot join \(routes[0].text): \(failure.reason)")
                }
                if case .current(let report) = health, let nonce: UInt64 = pin.nonce,
                    let formation: ClusterFormation = report.formation, formation.nonce != nonce,
                    !pin.prefers(formation), polled.contains(where: \.isUsable)
                {
                    throw ServerFailure(
                        "cannot join \(routes[0].text): it belongs to another cluster; \(Self.howToMove)")
                }
                servers[routes[0].text] = servers[routes[0].text] ?? server
                if !seeds.contains(routes[0].text) {
                    seeds = (seeds + [routes[0].text]).suffix(Self.maxSeeds)
                }
                record(health, of: server)
                runRound()
            }
        }
    }

    // MARK: Choosing a server

    /// The headers by which servers recognize this agent.
    var headers: [(name: String, value: String)] {
        [
            (RemoteAgent.nodeHeader, node.name), (RemoteAgent.tokenHeader, tokens.agent),
        ] + routing.keyHeaders + clusterHeaders
    }

    /// A server may have been replaced since its last heartbeat, so it checks each request too.
    private var clusterHeaders: [(name: String, value: String)] {
        pin.nonce.map { [(RemoteAgent.clusterHeader, String($0, radix: 16))] } ?? []
    }

    /// The servers in the order in which they are tried. Agents with different names start at different places.
    var candidates: [RemoteServer] {
        let all: [RemoteServer] = polled
        guard !all.isEmpty else { return [] }
        let start: Int = node.name.utf8.reduce(0) { ($0 * 31 + Int($1)) % 65_521 } % all.count
        let spread: [RemoteServer] = Array(all[start...] + all[..<start])
        return spread.filter(\.isUsable) + spread.filter { !$0.isUsable && $0.responds }
            + spread.filter { !$0.responds && !$0.isForeign }
    }

    var view: ClientAgentAPI.ClusterView {
        var view = ClientAgentAPI.ClusterView()
        view.report = latestReport
        view.responding = polled.filter(\.responds).map { $0.routes[0].text }
        view.hasServer = !view.responding.isEmpty
        return view
    }

    private var polled: [RemoteServer] {
        let members: [RemoteServer] = learned.compactMap { servers[$0] }
        return members.contains(where: \.responds)
            ? members : members + seeds.filter { !learned.contains($0) }.compactMap { servers[$0] }
    }

    func send(_ request: ServerRequest) -> EventLoopFuture<[UInt8]> {
        loop.flatSubmit { [self] in
            guard let server: RemoteServer = candidates.first(where: \.responds) else {
                return loop.makeFailedFuture(ServerFailure.noServers)
            }
            return send(request, to: server)
        }
    }

    func send(_ request: ServerRequest, to server: RemoteServer) -> EventLoopFuture<[UInt8]> {
        server.pool.send(request, headers: headers).flatMapErrorThrowing { throw ServerFailure($0) }
    }

    // MARK: Heartbeats

    private func checkQuorum() {
        let now = Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds)
        contact.onProbeSent(at: now)
        guard contact.isLost(at: now) else { return }
        let reason: String =
            polled.contains(where: \.responds) ? "No cluster leader" : ServerFailure.noServers.reason
        for handler in Array(quorumLossHandlers.values) { handler(reason) }
    }

    private func runRound() {
        var responses: [EventLoopFuture<Void>] = []
        for server in polled {
            // A frozen server still accepts connections, so only its silence shows that it has failed.
            guard !server.isAwaitingResponse else {
                record(.failed(ServerFailure("no response to a heartbeat")), of: server)
                continue
            }
            responses.append(probe(server))
        }
        if pin.hasOtherSite { probeOtherSite() }
        checkQuorum()
        let over: EventLoopPromise<Void> = loop.makePromise()
        let timeout: Scheduled<Void> = loop.scheduleTask(in: Self.roundTimeout) { over.succeed() }
        EventLoopFuture.andAllComplete(responses, promise: over)
        over.futureResult.whenComplete { [self] _ in
            timeout.cancel()
            onRound()
        }
    }

    /// A fenced primary goes on responding, so the agent would never hear of a cutover from its own servers alone.
    private func probeOtherSite() {
        let current: [RemoteServer] = polled
        for server: RemoteServer in seeds.compactMap({ servers[$0] })
        where !server.isAwaitingResponse && !current.contains(where: { $0 === server }) {
            server.isAwaitingResponse = true
            server.probe(as: node, headers: headers).whenSuccess { [self] (health: RemoteServer.Health) in
                server.isAwaitingResponse = false
                guard case .current(let report) = health, !report.leaderAddress.isEmpty,
                    let formation: ClusterFormation = report.formation, pin.prefers(formation)
                else { return }
                record(health, of: server)
            }
        }
    }

    /// Lets servers that have no `retry_join` find each other.
    private var introduction: [(name: String, value: String)] {
        guard learned.isEmpty else { return [] }
        let routes: [ServerRoute] = seeds.compactMap { servers[$0]?.routes[0] }.filter(\.isServerPort)
        let hosts: String = routes.prefix(Self.maxIntroduced).map(\.host).joined(separator: ",")
        return hosts.isEmpty ? [] : [(RemoteAgent.serversHeader, hosts)]
    }

    private func probe(_ server: RemoteServer) -> EventLoopFuture<Void> {
        server.isAwaitingResponse = true
        // A server that has not found its cluster may be waiting for a server at this agent's address.
        let isSent: Bool = !server.responds && (try? SocketAddress(ipAddress: node.address, port: 0)) != nil
        let address: [(name: String, value: String)] =
            isSent ? [(StartingAgentRequests.addressHeader, node.address)] : []
        return server.probe(as: node, headers: headers + introduction + address).flatMap {
            [self] (health: RemoteServer.Health) in
            server.isAwaitingResponse = false
            let known: [String] = learned
            record(health, of: server)
            // The leader may be among the new servers.
            let added: [RemoteServer] = learned.filter { !known.contains($0) }.compactMap { servers[$0] }
            return EventLoopFuture.andAllComplete(
                added.filter { !$0.isAwaitingResponse && !$0.responds }.map(probe), on: loop)
        }
    }

    /// Returns `foreign` in place of a response from another cluster, unless the agent moves there.
    private func checkCluster(_ health: RemoteServer.Health, of server: RemoteServer) -> RemoteServer.Health {
        guard case .current(let report) = health else { return health }
        let address: String = server.routes[0].text
        switch pin.onResponse(from: report.formation, hasLeader: !report.leaderAddress.isEmpty) {
        case .own: return health
        case .followed:
            leaveFormerCluster()
            log.warn(
                "switched to another cluster, that of the server at \(address), because it has replaced this agent's "
                    + "cluster or is its primary")
            return health
        case .switched:
            log.warn(
                "switched to another cluster, that of the server at \(address), because this agent's cluster has been "
                    + "unavailable for 10 s. Locks in the two do not exclude each other, so keep the former servers off"
            )
            return health
        case .foreign:
            if !server.isForeign {
                log.warn(
                    "not using the server at \(address), because it belongs to another cluster; \(Self.howToMove)"
                )
            }
            return .foreign
        }
    }

    /// Its servers may still respond, and hold open reads whose results would be outdated.
    private func leaveFormerCluster() {
        for server: RemoteServer in servers.values {
            guard let formation: ClusterFormation = server.report?.formation, formation.nonce != pin.nonce
            else {
                continue
            }
            server.health = .foreign
            server.disconnect(reason: "the server's cluster has been replaced")
        }
    }

    private func record(_ health: RemoteServer.Health, of server: RemoteServer) {
        server.health = checkCluster(health, of: server)
        server.strikes = server.isUsable ? 0 : server.strikes + 1
        if server.isUsable {
            server.isAbandoned = false
            contact.onProbeEnded(succeeded: true)
        }
        if let report: HeartbeatReport = server.report {
            if server.isUsable || latestReport == nil { latestReport = report }
            // A server without a leader may have an outdated list.
            if server.route.isServerPort, server.isUsable, report.isLeader || !hasLeaderContact {
                learn(report.servers.map(\.address))
            }
            onReport(report, server)
        }
        logProblem(of: server)
        leaveUnusableServers()
    }

    private var hasLeaderContact: Bool { learned.contains { servers[$0]?.report?.isLeader == true } }

    private func logProblem(of server: RemoteServer) {
        var failure: ServerFailure?
        if case .failed(let found) = server.health { failure = found }
        let problem: String? = failure?.reason
        defer { server.loggedProblem = problem }
        guard let problem,
            server.loggedProblem == nil
                || !polled.contains(where: \.responds) && problem != server.loggedProblem
        else { return }
        let hint: String =
            problem.hasPrefix("TLS error")
            ? ". Check that all agents have the same encrypt key and CA certificate" : ""
        let event: String = failure?.status == nil ? "cannot reach" : "cannot register with"
        log.warn("\(event) the server at \(server.routes[0].text); retrying: \(problem)\(hint)")
    }

    /// Closes the connections to servers that are silent or cut off from the leader, so that their reads continue
    /// elsewhere. During an election no server is usable, and requests wait where they are.
    private func leaveUnusableServers() {
        let all: [RemoteServer] = candidates
        guard let best: RemoteServer = all.first, best.isUsable else { return }
        for server in all where server.strikes >= (server.responds ? 2 : 1) && !server.isAbandoned {
            // Only once, or the heartbeat that finds it recovered could lose its connection too.
            server.isAbandoned = true
            server.disconnect(reason: "the server is silent or has no leader")
        }
        if let preferred, preferred !== best, preferred.strikes > 0 {
            log.info("switched to \(best.route.text), because the previous server is silent or has no leader")
        }
        preferred = best
    }

    // MARK: The list

    private func add(_ routes: [ServerRoute]) -> String {
        let key: String = routes[0].text
        if servers[key] == nil { servers[key] = RemoteServer(routes, on: loop) }
        return key
    }

    private func learn(_ addresses: [String]) {
        guard addresses.sorted() != learned else { return }
        learned = Set(addresses.compactMap { routing.routes(toServerPort: $0) }.map { add($0) }).sorted()
        for (key, server) in servers where !learned.contains(key) && !seeds.contains(key) {
            server.disconnect(reason: "the server has left the cluster")
            servers[key] = nil
        }
    }
}
