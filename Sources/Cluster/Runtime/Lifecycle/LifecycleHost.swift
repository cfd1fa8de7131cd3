import Automata
import Coordination
import Lifecycle
import Member
import Synchronization

/// Gives a running server's `Lifecycle` its inputs, and carries out what it decides. Any thread.
final class LifecycleHost: Sendable {
    let exchange: StatusExchange
    private let core: Mutex<Lifecycle>
    private let board: StatusBoard
    private let store: CurrentStore
    private let server: Roster.Entry
    private let token: UInt64
    private let joinList: [String]

    init(
        _ options: ServerOptions, own: ProcessID, settings: Lifecycle.Settings, board: StatusBoard,
        store: CurrentStore
    ) {
        let report: BootstrapAgreement.Report = options.joinReport()
        core = Mutex(Lifecycle(settings, at: MonotonicClock.now()))
        exchange = StatusExchange(options)
        (self.board, self.store) = (board, store)
        server = Roster.Entry(id: own, name: options.name, peerURLs: report.candidate.peerURLs)
        token = report.token
        joinList = PeerURL.valid(in: options.join?.urls ?? []).map(\.description).sorted()
    }

    var current: Lifecycle { core.withLock { $0 } }

    /// The recoveries that have led to this cluster. Nil until the cluster is formed and the store has been read.
    func successions(in network: PeerNetwork) -> [Successions.Entry]? {
        network.formation.known.flatMap { board.current.successions?.leading(to: $0.nonce) }
    }

    func identity(in network: PeerNetwork) -> ClusterIdentity? {
        guard let nonce: UInt64 = network.formation.known?.nonce,
            let successions: [Successions.Entry] = successions(in: network)
        else { return nil }
        return ClusterIdentity(
            clusterID: network.clusterID, formation: nonce, predecessors: successions.map(\.predecessor))
    }

    /// Identifies the standby that is attached according to this member's store.
    func standby() throws -> UInt64? { try store.read { try StandbyLinks(from: $0).standby } }

    /// Tells the core the member's present state, and returns the status for other servers.
    @discardableResult
    func observe(in network: PeerNetwork) -> ServerStatus? {
        guard let cluster: ClusterIdentity = identity(in: network) else { return nil }
        var status = ServerStatus(cluster: cluster, server: server, members: network.roster.members)
        let member: MemberGlance = board.current.member
        (status.token, status.joinList, status.hasQuorum) = (token, joinList, member.leader != nil)
        do { status.standby = try standby() } catch { status.standby = current.status?.standby }
        return step(
            .observed(status, leaderHeard: member.leaderHeard, isLeader: member.isLeading), in: network
        )
        .status
    }

    @discardableResult
    func step(_ input: Lifecycle.Input, in network: PeerNetwork) -> Lifecycle {
        let (before, after): (Lifecycle, Lifecycle) = core.withLock { (core: inout Lifecycle) in
            let before: Lifecycle = core
            core.step(input, at: MonotonicClock.now())
            return (before, core)
        }
        if before.exit == nil, let exit: ExitReason = after.exit {
            if let status: ServerStatus = after.status, status.replacement != nil {
                exchange.announce(status, in: network)
            }
            network.host.send(.exit(exit))
            return after
        }
        let known: [Conflict] = before.conflicts
        for conflict: Conflict in after.conflicts
        where !known.contains(where: {
            ($0.kind, $0.server, $0.cluster) == (conflict.kind, conflict.server, conflict.cluster)
        }) {
            network.report(conflict.kind == .split ? .error : .warning, Self.line(for: conflict))
        }
        if before.readiness != .aside, after.readiness == .aside {
            network.report(
                .warning,
                "stepping aside: this member serves no clients while another cluster runs in the place of its own; see docs/operations/lifecycle.md"
            )
        }
        return after
    }

    private static func line(for conflict: Conflict) -> LogLine {
        let other: LogLine = """
            the server \(conflict.server, as: "remote-member") at \(conflict.address, as: "remote-addr") belongs to another \
            cluster (ID \(hex(conflict.cluster.clusterID), as: "remote-cluster-id"), formation \
            \(hex(conflict.cluster.formation), as: "remote-formation"))
            """
        let consequence: LogLine =
            switch conflict.kind {
            case .staleServer: ", and reports no quorum"
            case .split: ". Both clusters have a quorum and accept writes"
            case .outnumbered: ", which has a quorum while this one has none"
            }
        return other + consequence + "; see docs/operations/lifecycle.md"
    }
}
