import Automata

/// Servers that have data, but are not members of the site's cluster. Anybody may switch them on again.
@Simulated struct OtherCluster {
    let servers: [ServerUnit]
    /// Whether the operator has declared the site's cluster their successor.
    let isReplaced: Bool

    func someServers() -> [ServerUnit] {
        let count: Int = World.random.coin() ? servers.count : World.random.number(in: 1...servers.count)
        return Array(World.random.shuffled(servers).prefix(count))
    }
}

// Servers of an earlier or a copied cluster run beside the site's. See docs/operations/lifecycle.md.
extension Site {
    /// The operator gives the cluster up, and bootstraps an empty one on some of its machines. The others are forgotten.
    func startOver() async {
        await stopEverything()
        let former: [ServerUnit] = World.random.shuffled(servers)
        let reused: [ServerUnit] = Array(former.prefix(World.random.number(in: 1...former.count - 1)))
        for server: ServerUnit in reused {
            for file: String in ServerUnit.files { server.machine.remove(file) }
        }
        let nothing: [ListChecker.Knowledge] = workload.lists.map { _ in ListChecker.Knowledge() }
        workload.rewind(between: nothing, and: nothing)
        workload.forgetRevisions()
        // Until the new cluster has a voter of its own, nothing tells it from one that wiped members have bootstrapped.
        let earlier: [OtherCluster] = otherClusters
        otherClusters = []
        await bootstrap(reusing: reused)
        otherClusters = earlier
        leaveBehind(Array(former.dropFirst(reused.count)), areReplaced: false)
    }

    /// The operator rehearses a recovery on spare machines, which can reach the cluster and may have its flags.
    func rehearseRecovery() async {
        let (source, copy): (ServerUnit, ServerUnit) = (anyServer(), newServer())
        if World.random.coin() {
            await takeBackup()
            let path: String = backups[backups.count - 1].path
            await copy.run(["restore", path, copy.soleMemberFlag] + copy.identityFlags)
            copy.clusterFlags = World.oneIn(4) ? [copy.soleMemberFlag] : [joinFlag]
        } else {
            source.machine.copy("data", to: "../" + copy.machine.path("data"))
            copy.clusterFlags = [joinFlag, "--force-new-cluster"]
            copy.extraFlags.append("--name=\(source.name)")
        }
        var copies: [ServerUnit] = [copy]
        if World.oneIn(3) {
            copies.append(newServer())
            copies[1].clusterFlags = ["--join=\(copy.machine.host)"]
        }
        leaveBehind(copies, areReplaced: false)
        for server: ServerUnit in copies {
            server.start()
            await server.awaitReadyMessage()
        }
    }

    /// The servers run again when the procedure is over, and from then on among the faults of later procedures.
    func leaveBehind(_ former: [ServerUnit], areReplaced: Bool) {
        for server: ServerUnit in former {
            server.mayBeReplaced = areReplaced
            // A restore could not tell whose archive the operator means.
            if plan.archives { server.extraFlags.append("--backup-to=backups") }
        }
        unmetClusters.append(OtherCluster(servers: former, isReplaced: areReplaced))
    }

    func meetOtherClusters() async {
        while let other: OtherCluster = unmetClusters.popLast() {
            await meet(other)
            otherClusters.append(other)
        }
    }

    /// The site's cluster must keep serving while the other one runs, and must stop it if it is its successor.
    private func meet(_ other: OtherCluster) async {
        let returning: [ServerUnit] = other.someServers()
        let isDisturbed: Bool = World.random.coin()
        let partition: TimeSpan? =
            isDisturbed && World.random.coin() ? World.span(milliseconds: 2000...12_000) : nil
        for server: ServerUnit in returning {
            World.trace("\(server.name) of another cluster is switched on")
            if let partition { faults.cutOff(server.machine, from: servers, for: partition, isOneWay: false) }
            if World.oneIn(4) { faults.inject(.clockStep, at: server, in: self, for: .seconds(5)) }
            server.start()
        }
        if isDisturbed {
            await disturbSometimes()
            await faults.awaitEnd()
        }
        if other.isReplaced {
            for server: ServerUnit in returning { await expectToGiveWay(server, mayHaveServed: isDisturbed) }
        }
        // A server calls the addresses of its --join every 4 s, and a decision can take two election timeouts more.
        await World.wait(World.span(milliseconds: 2000...14_000))
        await awaitHealth()
        for server: ServerUnit in other.servers { server.kill() }
    }

    /// - Parameter mayHaveServed: A fault may have hidden the successor when the server started. Otherwise clients use it too.
    private func expectToGiveWay(_ server: ServerUnit, mayHaveServed: Bool) async {
        await World.expect("\(server.name) stops beside its cluster's successor", within: .seconds(30)) {
            if !mayHaveServed, await workload.isServed(by: server.machine) {
                World.fail("\(server.name) serves clients beside its cluster's successor")
            }
            return server.hasGivenWay
        }
    }
}
