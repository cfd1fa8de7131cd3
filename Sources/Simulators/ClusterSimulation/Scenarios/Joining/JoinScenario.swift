import Automata
import Member
import Paxos
import Replica
import Simulation

/// Empty servers bootstrap a cluster under faults, and then an operator wipes, clones, adds and removes members.
///
/// The decisions are those of the production cores: `BootstrapAgreement`, `BootstrapGuard`, `Founding`,
/// `ClusterContact`, `JoinCandidate.verdict` and `MembershipRules`. The scenario calls them as the server's
/// `ClusterSearch`, `MemberAdmission` and `SecondClusterStop` do.
final class JoinScenario {
    let scheduler: ScenarioScheduler
    /// A clone advertises the address of an earlier server, which gets the connections.
    var servers: [JoinServer] = []
    var clusters: [ModelCluster] = []
    /// The addresses that are in every list.
    var commonList: [String] = []
    /// DNS answers add some of the other addresses, and differ from one lookup to the next.
    let extraAddressPPM: UInt64
    /// The flags name the initial members, as `--initial-cluster` does, so an empty server begins with `Founding`.
    let hasInitialCluster: Bool
    /// Nil while the network has faults.
    var healthySince: Instant?
    /// Whether servers crash and lose their disks during the bootstrap.
    var hasCrashes: Bool
    /// Every set of initial members to which a server has committed.
    var commitments: [[JoinCandidate]] = []
    /// The clusters that have had a quorum, and so may have acknowledged writes.
    var established: [ModelCluster] = []
    /// Whether the flags fit together and no server has stopped. Only then is a bootstrap sure to finish.
    var mustConverge: Bool = true

    init(_ scheduler: ScenarioScheduler) {
        self.scheduler = scheduler
        hasInitialCluster = scheduler.random.chance(300_000)
        hasCrashes = hasInitialCluster || scheduler.random.coin()
        extraAddressPPM = scheduler.random.element([0, 0, 300_000])
        let count: Int = scheduler.random.number(in: 2...4)
        let expected: Int = scheduler.random.element([1, 2, count])
        let scheme: String = scheduler.random.coin() ? "https" : "http"
        for index: Int in 0..<count {
            addServer(scheme: scheme, expected: index > 0 && scheduler.random.chance(200_000) ? 0 : expected)
        }
        commonList = servers.prefix(scheduler.random.element([1, 2, count])).map(\.url)
        guard !hasInitialCluster else { return }
        if scheduler.random.chance(250_000) {
            (servers[0].startsAlone, commonList) = (true, [servers[0].url])
            for server: JoinServer in servers { server.flags.expected = 0 }
        } else if scheduler.random.chance(150_000) {
            misconfigure(servers[count - 1])
        }
    }

    func run() throws {
        try bootstrapUnderFaults()
        scheduler.healNetwork()
        for server: JoinServer in servers { server.side = 0 }
        hasCrashes = false
        // Delayed messages of the faulty phase may still arrive, but all new ones are prompt.
        healthySince = scheduler.now
        guard try scheduler.run(atMost: .seconds(mustConverge ? 7 : 1), until: { isComplete }) else {
            guard mustConverge else { return }
            throw Violation(.liveness, "the servers do not all become voters of one cluster")
        }
        mustConverge = false
        for _ in 0..<3 where !hasInitialCluster { try operate() }
        if !hasInitialCluster, scheduler.random.coin() { try formSecondCluster() }
    }

    private var isComplete: Bool { servers.allSatisfy { $0.hasVote && $0.cluster === servers[0].cluster } }

    // MARK: Servers

    @discardableResult
    private func addServer(scheme: String, expected: Int) -> JoinServer {
        let name: String = "s\(servers.count + 1)"
        let candidate = JoinCandidate(name: name, peerURLs: ["\(scheme)://\(name)"])
        let flags: BootstrapAgreement.Report = .init(candidate: candidate, token: 1, expected: expected)
        servers.append(JoinServer(flags, emptyDirectory()))
        return servers[servers.count - 1]
    }

    private func emptyDirectory() -> JoinServer.Directory {
        JoinServer.Directory(disk: DiskID(scheduler.random.next() | 1), createdAt: scheduler.now)
    }

    private func misconfigure(_ server: JoinServer) {
        mustConverge = false
        switch scheduler.random.index(3) {
        case 0: server.flags.token = 2
        case 1: server.flags.expected = servers[0].flags.expected + 1
        default: server.flags.candidate = JoinCandidate(name: "s1", peerURLs: [server.url])
        }
    }

    func server(at url: String) -> JoinServer? { servers.first { $0.url == url } }

    /// Runs `action` later, unless the server's process has stopped by then.
    func after(_ span: TimeSpan, at server: JoinServer, _ action: @escaping ScenarioScheduler.Action) {
        let life: Int = server.life
        scheduler.after(span) { if server.life == life { try action() } }
    }

    private func start(_ server: JoinServer, after span: TimeSpan) {
        after(span, at: server) { [self] in
            guard !server.hasLeft, !server.directory.isSuperseded else { return }
            scheduler.note("\(server) starts")
            server.process = JoinServer.Process(startedAt: scheduler.now)
            guard server.directory.identity == nil else { return try beginAsMember(server) }
            try hasInitialCluster ? commit(server, to: servers.map(\.flags.candidate)) : beginSearch(server)
        }
    }

    func restart(_ server: JoinServer, wiping: Bool, after span: TimeSpan) {
        scheduler.note("\(server) stops\(wiping ? " and loses its disk" : "")")
        mustConverge = false
        server.stop()
        if wiping { (server.directory, server.wasWiped) = (emptyDirectory(), true) }
        start(server, after: span)
    }

    // MARK: Faults

    private func bootstrapUnderFaults() throws {
        scheduler.lossPPM = scheduler.random.element([0, 100_000, 300_000])
        scheduler.delay.spikesPPM = scheduler.random.element([0, 200_000, 600_000])
        scheduler.delay.spike = .milliseconds(1_500)
        let latestStart: UInt64 = scheduler.random.element([200, 2_500])
        for server: JoinServer in servers { start(server, after: scheduler.span(upTo: latestStart)) }
        let hasPartitions: Bool = scheduler.random.coin()
        for _ in 0..<(hasCrashes ? 10 : 6) {
            for server: JoinServer in servers where hasPartitions {
                server.side = scheduler.random.chance(250_000) ? 1 : 0
            }
            scheduler.note("the sides of the network are \(servers.map(\.side))")
            try scheduler.run(for: scheduler.span(upTo: 1_200))
        }
    }

    /// Call this at each step of a formation. The steps take milliseconds, so faults at random times would miss them.
    func disturbFormation(at server: JoinServer) {
        guard hasCrashes, scheduler.random.chance(hasInitialCluster ? 300_000 : 150_000) else { return }
        let victim: JoinServer = scheduler.random.element([
            server, servers[0], scheduler.random.element(servers),
        ])
        after(scheduler.span(upTo: 200), at: victim) { [self] in
            let downtime: TimeSpan = scheduler.span(upTo: scheduler.random.element([20, 20, 2_000]))
            restart(victim, wiping: scheduler.random.chance(700_000), after: downtime)
        }
    }

    /// One action of an operator, in a healthy network.
    private func operate() throws {
        let server: JoinServer = scheduler.random.element([servers[0], scheduler.random.element(servers)])
        guard server.cluster != nil else { return }
        var pause: TimeSpan = .milliseconds(600)
        switch scheduler.random.index(7) {
        case 0, 1:
            restart(server, wiping: true, after: .zero)
            // That is long enough for the server to bootstrap again.
            if commonList == [server.url] { pause = BootstrapAgreement.listeningTime + pause }
        case 2:
            restart(server, wiping: true, after: .zero)
            server.flags.candidate = JoinCandidate(name: "renamed", peerURLs: [server.url])
        case 3:
            let clone: JoinServer = addServer(scheme: "", expected: 0)
            clone.flags.candidate = server.flags.candidate
            start(clone, after: .zero)
            // A clone that outlived its original would take its place, and be reached at its address.
            try scheduler.run(for: pause)
            servers.removeLast().stop()
        case 4:
            start(addServer(scheme: scheduler.random.element(["http", "https"]), expected: 0), after: .zero)
        default:
            let other: JoinServer = scheduler.random.element(servers)
            if other !== server {
                restart(other, wiping: scheduler.random.coin(), after: scheduler.span(upTo: 900))
            }
            try scheduler.run(for: scheduler.span(upTo: 500))
            try leave(server)
        }
        try scheduler.run(for: pause)
    }
}
