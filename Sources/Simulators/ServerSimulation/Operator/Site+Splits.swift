import Automata

// The two known limitations in which a second history comes about. Clients stay away while the manual promises them nothing,
// and are judged as usual from the moment at which the two sides have met.
extension Site {
    /// The server from which the cluster grew is wiped, and restarts where no other machine can reach it.
    func bootstrapSecondCluster() async {
        guard let server: ServerUnit = servers.first(where: \.mayBootstrapAlone) else { return }
        await server.stop()
        server.machine.remove("data")
        server.mayBeReplaced = true
        let partition: TimeSpan = World.span(milliseconds: 4000...12_000)
        faults.inject(.partition, at: server, in: self, for: partition)
        // TCP and the peers both back off, so the first contact takes a few seconds. Two election timeouts follow it.
        for client: Machine in workload.machines {
            faults.cutOff(client, from: [server], for: partition + .seconds(10))
        }
        server.start()
        await faults.awaitEnd()
        _ = await workload.isServed(by: server.machine)
        server.kill()
        server.machine.remove("data")
        server.mayBeReplaced = false
        server.start()
    }

    /// A minority returns on snapshots of its disks while the only server that knows better is down, and forms a quorum with
    /// the servers that have missed the writes since the snapshots.
    func forkLog() async {
        let roles: [ServerUnit] = World.random.shuffled(servers)
        let witness: ServerUnit = roles[0]
        let forgetful: [ServerUnit] = Array(roles[1...roles.count / 2])
        let absent: [ServerUnit] = roles.suffix(roles.count / 2)
        for server: ServerUnit in absent { await server.stop() }
        for server: ServerUnit in forgetful { server.machine.copy("data", to: "old") }
        let atSnapshot: [ListChecker.Knowledge] = workload.knowledge
        await expectService(from: [witness] + forgetful, within: .seconds(30))
        let witnessed: [ListChecker.Knowledge] = await knowledge(at: witness)
        // A member records what it knows of the others' votes about once a second.
        await World.wait(.seconds(3))
        await stopEverything()
        let latest: [ListChecker.Knowledge] = workload.knowledge

        for server: ServerUnit in forgetful { server.machine.copy("old", to: "data") }
        workload.rewind(between: atSnapshot, and: latest)
        for server: ServerUnit in forgetful + absent { server.start() }
        await expectService(from: forgetful + absent, within: .seconds(90))

        workload.rewind(between: witnessed, and: latest)
        for server: ServerUnit in servers { server.mayExit = true }
        witness.start()
        await World.wait(World.span(milliseconds: 6000...20_000))
        _ = await workload.isServed(by: anyServer().machine)
        await stopEverything()
        await forceNewCluster(from: witness)
    }
}
