import Automata

/// A cluster as its operator sees it: the servers that should be running, and the clients that use them.
@Simulated final class Site {
    struct Backup {
        let path: String
        /// What clients knew before and after it was taken.
        let (earliest, latest): ([ListChecker.Knowledge], [ListChecker.Knowledge])
    }

    let plan: SitePlan
    let workload: Workload
    let faults = FaultInjector()
    var servers: [ServerUnit] = []
    var backups: [Backup] = []
    /// The names of servers that were turned off for good while they may have been joining. They can remain as learners.
    var interruptedJoins: [String] = []
    /// The clusters that the latest procedure has left behind.
    var unmetClusters: [OtherCluster] = []
    /// Those of earlier procedures.
    var otherClusters: [OtherCluster] = []
    var hasRunScripts: Bool = false
    var hasPreferredLeader: Bool = false
    private var serverCount: Int = 0

    init(_ plan: SitePlan) {
        (self.plan, workload) = (plan, Workload(plan.clientAPIs))
        workload.servers = { self.servers.map(\.machine) }
    }

    var initialClusterFlag: String {
        "--initial-cluster=" + servers.map { "\($0.name)=\($0.peerURL)" }.joined(separator: ",")
    }

    var joinFlag: String { "--join=" + servers.map(\.machine.host).joined(separator: ",") }

    func anyServer(except excluded: ServerUnit? = nil) -> ServerUnit {
        World.random.element(servers.filter { $0 !== excluded })
    }

    /// A server with an empty disk that is set up like the others.
    func newServer() -> ServerUnit {
        serverCount += 1
        let server = ServerUnit("s\(serverCount)", plan)
        if let model: ServerUnit = servers.first {
            (server.extraFlags, server.peerScheme) = (model.extraFlags, model.peerScheme)
            server.servedAPIs = model.servedAPIs
        }
        return server
    }

    func bootstrap(reusing emptied: [ServerUnit] = []) async {
        servers = emptied + (emptied.count..<plan.size).map { _ in newServer() }
        let isDisturbed: Bool = World.oneIn(4)
        workload.start()
        let audit: AuditChecker? = AuditChecker(of: anyServer(), in: self)
        for server: ServerUnit in World.random.shuffled(servers) {
            server.clusterFlags =
                switch plan.bootstrap {
                case .initialCluster: [initialClusterFlag]
                case .expectedSize: [joinFlag, "--bootstrap-expect=\(plan.size)"]
                case .growth: server === servers[0] ? server.flagsToBootstrapAlone : [joinFlag]
                }
            server.start()
            await World.wait(World.span(milliseconds: 0...500))
        }
        if isDisturbed { await disturb(times: 2) }
        await awaitHealth()
        if let audit {
            await audit.finish()
            await awaitHealth()
        }
        guard plan.bootstrap == .initialCluster, plan.size > 1, World.random.coin() else { return }
        for server: ServerUnit in servers { server.clusterFlags.append("--initial-cluster-state=existing") }
    }

    /// After a change of the members, the operator gives all of them the new list.
    func updateJoinLists() {
        for server: ServerUnit in servers { server.clusterFlags = [joinFlag] }
    }

    /// Starts faults that end by themselves, a few moments apart.
    func disturb(times: Int = 1, _ kinds: [FaultInjector.Kind] = FaultInjector.Kind.allCases) async {
        for _ in 0..<times {
            if !otherClusters.isEmpty, World.random.coin() {
                faults.switchOn(
                    World.random.element(otherClusters).someServers(),
                    for: World.span(milliseconds: 2000...10_000))
            }
            faults.inject(
                World.random.element(kinds), at: anyServer(), in: self,
                for: World.span(milliseconds: 100...6000))
            await World.wait(World.span(milliseconds: 0...2500))
        }
    }

    /// Half of all procedures meet a fault. No power fails, because a torn write beside a lost disk can cost the quorum.
    func disturbSometimes() async {
        if World.random.coin() { await disturb(FaultInjector.Kind.allCases.filter { $0 != .powerFailure }) }
    }

    /// Once the faults are over, every server must become a ready voter that serves clients, without any command.
    func awaitHealth() async {
        await faults.awaitEnd()
        var starts: [Int] = []
        while starts != servers.map(\.starts) {
            starts = servers.map(\.starts)
            await expectService(from: servers, within: .seconds(90))
        }
        for server: ServerUnit in servers {
            server.mayExit = false
            server.guest?.onDiskBusy = {}
        }
    }

    func expectService(from servers: [ServerUnit], within limit: TimeSpan) async {
        for server: ServerUnit in servers {
            await World.expect(
                "\(server.name) serves clients:\n  \(server.guest?.lastLines ?? "")", within: limit
            ) {
                await get("/readyz", from: server) != nil
                    ? await workload.isServed(by: server.machine) : false
            }
        }
    }

    /// Nil if the server does not respond.
    func metric(_ name: String, of server: ServerUnit) async -> Int? {
        await get("/metrics", from: server)?.split(separator: "\n").first { $0.hasPrefix(name + " ") }
            .flatMap { Int($0.dropFirst(name.count + 1)) }
    }

    /// The body of a successful response from the server's metrics port.
    private func get(_ target: String, from server: ServerUnit) async -> String? {
        let monitor = ClientProcess("monitor", on: workload.operatorMachine) { [server.machine] }
        return try? await HTTPClient(monitor, port: ServerUnit.metricsPort).send("GET \(target)").body
    }
}
