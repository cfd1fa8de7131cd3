import Automata

// Routine events that a cluster handles with one command or with none.
extension Site {
    /// A successor starts while a voter is away. That voter may return at any moment, with its data or without.
    func replaceUnattended() async {
        if servers.contains(where: \.mayBootstrapAlone) { await restartInTurn { _ in updateJoinLists() } }
        // The leader spares such a server until it has recorded its new flags, which it tries once a second.
        await World.wait(.seconds(2))
        let lost: ServerUnit = anyServer()
        lost.isEnabled = false
        addServer()
        let kind: FaultInjector.Kind = World.random.element([.crash, .powerFailure, .partition, .freeze])
        faults.inject(kind, at: lost, in: self, for: World.span(milliseconds: 12_000...25_000))
        await World.wait(World.span(milliseconds: 0...18_000))
        await disturbSometimes()
        await faults.awaitEnd()
        if lost.guest == nil, World.random.coin() {
            lost.machine.remove("data")
            interruptedJoins.append(lost.name)
        }
        await runBriefly(lost)
        forget(lost)
        for server: ServerUnit in servers {
            await World.expect("\(server.name) counts \(plan.size) voters", within: .seconds(60)) {
                await World.wait(.seconds(1))
                return await metric("synod_voters", of: server) == plan.size
            }
        }
    }

    /// Two rolling restarts, and the cluster must be whole after each server's.
    func turnOnPeerTLS() async {
        guard servers[0].peerScheme == "http" else { return }
        updateJoinLists()
        // The peer secret of a secured cluster replaces the certificates.
        let flags: [String] = plan.hasConsulACLs ? [] : ["--peer-auto-tls"]
        await restartInTurn { ($0.peerScheme, $0.extraFlags) = ("https", flags + ["--peer-tls-transition"]) }
        await restartInTurn { $0.extraFlags = flags }
    }

    /// The other APIs are turned on while a server is down, so no running server has heard which release it has.
    func turnOnAllAPIs() async {
        // Beside a secured API, the later procedures would need credentials.
        guard !plan.hasConsulACLs else { return }
        let absent: ServerUnit = anyServer()
        await absent.stop()
        for server: ServerUnit in servers { server.servedAPIs = API.allCases }
        for server: ServerUnit in servers where server !== absent {
            await server.terminate()
            server.start()
            // A torn write would block elections until the absent server returns.
            server.guest?.onDiskBusy = {}
        }
        let user = ClientProcess("user", on: workload.operatorMachine, servers: workload.servers)
        for api: API in API.allCases {
            await World.expect("\(api) takes a write without \(absent.name)", within: .seconds(60)) {
                (try? await api.keyClient(in: user).write("first-\(World.now)", "x", ifVersion: 0)) == true
            }
        }
        absent.start()
    }

    /// A majority is lost for good, and `synod admin recover` must keep what any survivor has.
    func recoverQuorum() async {
        let survivors: [ServerUnit] = Array(World.random.shuffled(servers).prefix(servers.count / 2))
        if survivors.count > 1 {
            faults.inject(.partition, at: survivors[1], in: self, for: .seconds(600))
            await World.wait(.seconds(3))
        }
        let earliest: [ListChecker.Knowledge] = await knowledge(at: survivors[0])
        let lost: [ServerUnit] = servers.filter { server in !survivors.contains { $0 === server } }
        for server: ServerUnit in lost { server.kill() }
        faults.endAll()
        await World.wait(.seconds(5))
        for server: ServerUnit in survivors {
            await World.expect("\(server.name) gives up its leader", within: .seconds(10)) {
                await metric("etcd_server_has_leader", of: server) == 0
            }
        }
        workload.stop()
        workload.rewind(between: earliest, and: workload.knowledge)
        // A power failure can end the command after the recovery has begun. `rebuild` checks the result.
        await World.random.element(survivors).admin("recover", "--yes", orFind: "has a leader")
        leaveBehind(lost, areReplaced: true)
        await rebuild(from: survivors)
    }
}
