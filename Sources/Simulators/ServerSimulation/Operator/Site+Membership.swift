import Automata

// The procedures of docs/operations/membership.md, and routine commands.
extension Site {
    @discardableResult
    func addServer() -> ServerUnit {
        let server: ServerUnit = newServer()
        servers.append(server)
        updateJoinLists()
        server.start()
        return server
    }

    /// The other servers keep their flags, which therefore do not name the new one.
    func addUnlistedServer() async -> ServerUnit {
        let server: ServerUnit = newServer()
        server.clusterFlags = [joinFlag]
        servers.append(server)
        server.start()
        await awaitHealth()
        return server
    }

    /// etcd's way: a command adds the member, which then starts with the whole list.
    private func addServerByCommand(onCutOff: (ServerUnit) -> Void = { _ in }) async {
        await awaitHealth()
        // A member that is cut off still gives the new server its outdated list.
        let absent: ServerUnit? = servers.count >= 3 && World.random.coin() ? anyServer() : nil
        if let absent {
            faults.inject(.partition, at: absent, in: self, for: .seconds(600))
            onCutOff(absent)
        }
        let server: ServerUnit = newServer()
        await anyServer(except: absent).admin("member", "add", server.name, server.peerURL, orFind: "already")
        servers.append(server)
        updateJoinLists()
        server.clusterFlags = [initialClusterFlag, "--initial-cluster-state=existing"]
        if World.random.coin() {
            faults.inject(.partition, at: server, in: self, for: .seconds(World.random.element([2, 5, 40])))
        }
        server.start()
        await expectService(from: [server], within: .seconds(90))
        faults.endAll()
    }

    /// While the cluster has an extra voter, the leader may remove one that is cut off. That one must then join again.
    private func rejoinIfRemoved(_ absent: ServerUnit) {
        // The default --dead-member-timeout is 15 s, and counts from the last response before the partition.
        let tooEarly: Range<Instant> = World.now..<World.now + .seconds(14)
        func startEmpty() {
            if servers.flatMap(\.deadVoterRemovals).contains(where: tooEarly.contains) {
                World.fail("\(absent.name) was removed after a short outage")
            }
            World.trace("\(absent.name) was removed, and starts empty")
            absent.machine.remove("data")
        }
        absent.remedy = ("the member has been permanently removed", startEmpty)
    }

    /// A server joins, and then any one leaves.
    func joinAndLeave() async {
        if World.random.coin() { addServer() } else { await addServerByCommand(onCutOff: rejoinIfRemoved) }
        await disturbSometimes()
        await awaitHealth()
        for server: ServerUnit in servers { server.remedy = nil }
        let leaving: ServerUnit = anyServer()
        leaving.isEnabled = false
        await leaving.run(["leave", "--data-dir=data"])
        // Until it exits, its clients do not learn that the sessions of its node have ended.
        await World.expect("\(leaving.name) exits", within: .seconds(4)) { leaving.guest == nil }
        forget(leaving)
    }

    /// A machine is lost. It may come back with its data after its member was removed, and clients may still use it.
    func replace() async {
        let lost: ServerUnit = anyServer()
        lost.kill()
        await disturbSometimes()
        await remove(lost)
        guard World.random.coin() else {
            forget(lost)
            return await addServerByCommand()
        }
        addServer()
        if World.random.coin() { await runBriefly(lost) }
        forget(lost)
    }

    /// - Parameter change: Applied to each server while it is stopped.
    func restartInTurn(_ change: (ServerUnit) -> Void = { _ in }) async {
        for server: ServerUnit in World.random.shuffled(servers) {
            await server.terminate()
            change(server)
            // SIGTERM must also work at any moment of a start.
            while World.oneIn(3) {
                server.start()
                await World.wait(World.span(milliseconds: 0...600))
                await server.terminate()
            }
            server.start()
            await awaitHealth()
        }
    }

    func maintain() async {
        await removeInterruptedJoins()
        await disturbSometimes()
        for _ in 0..<3 {
            let server: ServerUnit = anyServer()
            switch World.random.index(4) {
            case 0: await server.admin("leader", "transfer", anyServer().name)
            case 1:
                if World.random.coin() { await failPowerDuringDefragmentation(through: server) }
                await server.admin("defrag")
            case 2: await server.admin("compact", "--yes")
            default: await server.admin(World.random.element(["status", "doctor", "du", "locks"]))
            }
            guard World.random.coin() else { continue }
            faults.inject(.powerFailure, at: server, in: self, for: .milliseconds(100))
            await awaitHealth()
        }
    }

    /// For a server that may have been removed, and may therefore exit.
    func runBriefly(_ server: ServerUnit) async {
        server.start()
        server.isEnabled = false
        await World.wait(World.span(milliseconds: 100...4000))
        server.kill()
    }

    func forget(_ server: ServerUnit) {
        servers.removeAll { $0 === server }
        updateJoinLists()
        workload.restartLibraries()
    }
}
