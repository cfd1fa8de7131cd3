import Automata

// The procedures of the manual that bring data back. Each may lose only what the manual says.
extension Site {
    /// A key is overwritten by mistake.
    func undo() async {
        let (api, key): (API, String) = (World.random.element(plan.clientAPIs), "setting-\(World.now)")
        let user = ClientProcess("user", on: workload.operatorMachine, servers: workload.servers)
        func set(_ value: String) async {
            await World.expect("a write succeeds", within: .seconds(60)) {
                let keys: any KeyClient = api.keyClient(in: user)
                return (try? await keys.write(key, value, ifVersion: keys.read(key).version)) == true
            }
        }
        await set("right")
        await World.wait(.seconds(1))
        let server: ServerUnit = anyServer()
        let status = HTTPClient.Response(body: await server.admin("status", "--json"))
        await set("wrong")
        await disturbSometimes()
        await server.admin(
            "undo", api.path(of: key), "--api=\(api)", "--to=\(status.number("revision"))", "--yes")
        await World.expect("the undone key can be read", within: .seconds(60)) {
            guard let found: Versioned = try? await api.keyClient(in: user).read(key) else { return false }
            guard found.value == "right" else { World.fail("after an undo, \(key) is \"\(found.value)\"") }
            return true
        }
    }

    /// Operators restore more than once: as a drill, or because they give a first attempt up.
    func restore() async {
        for remaining: Int in (0..<World.random.element([1, 2, 3, 3])).reversed() {
            await World.wait(World.span(milliseconds: 3000...9000))
            if plan.archives, remaining == 0 || World.oneIn(4) {
                await restoreArchive()
            } else {
                if backups.isEmpty || World.oneIn(4) { await takeBackup() }
                await restore(World.random.element(backups))
            }
        }
    }

    /// A majority is lost for good. The same server may have to save the cluster once more.
    func loseMajority() async {
        let isNewest: Bool = World.oneIn(3)
        let survivor: ServerUnit = isNewest ? await addUnlistedServer() : anyServer()
        await loseAll(but: survivor, areReplaced: isNewest || World.random.coin())
        guard World.oneIn(3) else { return }
        await awaitHealth()
        await loseAll(but: survivor, areReplaced: false)
    }

    /// - Parameter areReplaced: Automation starts empty machines in their place, which must not bootstrap beside the survivor.
    private func loseAll(but survivor: ServerUnit, areReplaced: Bool) async {
        let earliest: [ListChecker.Knowledge] = await knowledge(at: survivor)
        let lost: [ServerUnit] = servers.filter { $0 !== survivor }
        for server: ServerUnit in lost { server.kill() }
        await World.wait(World.span(milliseconds: 0...3000))
        if areReplaced {
            // An empty server listens for a second, so it must still hear a survivor that pauses for less.
            faults.inject(.freeze, at: survivor, in: self, for: World.span(milliseconds: 700...900))
            for server: ServerUnit in lost {
                server.machine.remove("data")
                server.start()
            }
            await World.wait(World.span(milliseconds: 3000...8000))
        }
        await stopEverything()
        workload.rewind(between: earliest, and: workload.knowledge)
        if !areReplaced { leaveBehind(lost, areReplaced: false) }
        await forceNewCluster(from: survivor)
    }

    func forceNewCluster(from survivor: ServerUnit) async {
        survivor.clusterFlags.append("--force-new-cluster")
        survivor.start()
        await rebuild(from: [survivor])
    }

    func promoteStandby() async {
        let standby: ServerUnit = newServer()
        let earliest: [ListChecker.Knowledge] = workload.knowledge
        await create(standby)
        standby.clusterFlags = [standby.soleMemberFlag]
        standby.start()
        await World.wait(World.span(milliseconds: 1000...4000))
        await disturbSometimes()
        let cutover: [String] = ["migrate", "cutover", "--data-dir=data", "--yes"]
        // A standby that crashes during the command completes the cutover when it restarts.
        let done: String = "the migration has finished"
        if World.oneIn(3) {
            await stopEverything()
            workload.rewind(between: earliest, and: workload.knowledge)
            await standby.run(cutover + ["--force"], orFind: done)
            leaveBehind(servers, areReplaced: true)
        } else {
            // The clients keep writing to the primary, which must acknowledge nothing that the standby lacks.
            await standby.run(cutover, orFind: done)
            await World.wait(World.span(milliseconds: 0...3000))
            await stopEverything()
        }
        await rebuild(from: [standby])
    }

    /// A fault can interrupt the command. It must then detach the standby, or say that it could not.
    private func create(_ standby: ServerUnit) async {
        await awaitHealth()
        let sources: String = servers.map { "\($0.machine.host):\(ServerUnit.adminPort)" }.joined(
            separator: ",")
        if World.random.coin() {
            faults.schedule(afterMilliseconds: 0...World.random.element([20, 200])) { [self] in
                await disturb(times: 2, [.crash, .freeze, .partition, .connectionReset])
            }
        }
        var isWarned: Bool = false
        await standby.run(
            ["migrate", "start", "--from=synod", "--source=\(sources)"] + standby.identityFlags
        ) { (output: String) in
            isWarned = isWarned || output.contains("may still keep changes for this standby")
            guard output.contains("already has a standby") else { return }
            guard isWarned else {
                World.fail("a failed migrate start has silently left its standby attached")
            }
            await anyServer().run(
                ["migrate", "abort", "--data-dir=data", "--yes"], orFind: "no migration has been started")
        }
        await awaitHealth()
    }

    /// A backup is restored with its own revisions, as is the default for ZooKeeper's users. A client that has seen later
    /// ones keeps running, and must not go on with its session as if nothing had happened.
    func restoreKeepingRevisions() async {
        guard plan.servedAPIs.contains(.zookeeper) else { return }
        let client = ClientProcess("survivor", on: workload.operatorMachine, servers: workload.servers)
        let session = ZooKeeperSession(client, timeoutMilliseconds: 40_000)
        try? await session.idle(for: .zero)
        await takeBackup()
        for _ in 0..<50 {
            _ = try? await session.call(.setData, JuteRecord(path: "/").text("").int(-1))
        }
        await restoreFiles(backups[backups.count - 1], ["--keep-revisions"])
        let audit: AuditChecker? = AuditChecker(of: anyServer(), in: self)
        for server: ServerUnit in servers { server.start() }
        session.acceptExpiry()
        await World.expect("a ZooKeeper client gets a session", within: .seconds(60)) {
            (try? await session.call(.exists, JuteRecord(path: "/").flag(false))) != nil
        }
        await audit?.finish()
        workload.forgetRevisions()
        workload.start()
    }

    /// What the server is sure to hold.
    func knowledge(at server: ServerUnit) async -> [ListChecker.Knowledge] {
        let known: [ListChecker.Knowledge] = workload.knowledge
        await expectService(from: [server], within: .seconds(30))
        // A server applies an entry as soon as it is chosen, which can be before its own WAL has it.
        await World.wait(.milliseconds(500))
        return known
    }

    func stopEverything() async {
        faults.endAll()
        workload.stop()
        for server: ServerUnit in servers { await server.stop() }
    }

    /// Grows what is left to the planned size.
    func rebuild(from survivors: [ServerUnit]) async {
        servers = survivors
        workload.start()
        await awaitHealth()
        // The flag takes effect again only after a start without it.
        if survivors[0].clusterFlags.contains("--force-new-cluster") {
            if servers.count < plan.size, World.random.coin() {
                addServer()
                await awaitHealth()
            }
            await restartInTurn { _ in updateJoinLists() }
        }
        while servers.count < plan.size { addServer() }
    }

    func takeBackup() async {
        let (server, path): (ServerUnit, String) = (anyServer(), "../\(backups.count).backup")
        let earliest: [ListChecker.Knowledge] = await knowledge(at: server)
        let command: [String] = (World.random.coin() ? ["admin"] : []) + ["backup", path, "--data-dir=data"]
        // A fault can keep the quorum away. The member has what `earliest` says in any case.
        if await !server.attempt(command).succeeded { await server.run(command + ["--stale"]) }
        backups.append(Backup(path: path, earliest: earliest, latest: workload.knowledge))
        await World.wait(World.span(milliseconds: 0...2000))
    }

    /// The first failure can leave a gap in the archive, and the second can prevent the backup that follows a gap.
    private func failPowerTwice() async {
        await failPower()
        await faults.awaitEnd()
        await World.wait(World.span(milliseconds: 50...1000))
        for server: ServerUnit in servers {
            faults.inject(.powerFailure, at: server, in: self, for: .milliseconds(100))
        }
        await faults.awaitEnd()
    }

    /// A failed backup can keep a gap in the archive open until it is retried. The archive's metric must show that.
    private func awaitRetriedBackups() async {
        let archived: String = "synod_archive_last_success_timestamp_seconds"
        for server: ServerUnit in servers where await metric("synod_backup_failures_total", of: server) != 0 {
            let before: Int = await metric(archived, of: server) ?? 0
            await World.expect("the archive of \(server.name) advances", within: .seconds(70)) { [self] in
                await metric(archived, of: server) ?? 0 > before
            }
        }
    }

    private func restoreArchive() async {
        if plan.trimsWAL, World.oneIn(3) { await failPowerTwice() }
        let older: [String] = servers[0].machine.names(in: "../backups")
        await awaitHealth()
        await awaitRetriedBackups()
        let earliest: [ListChecker.Knowledge] = workload.knowledge
        await World.wait(.seconds(4))
        await stopEverything()
        // A segment is named changes-MEMBER-TIMELINE-TIME-SLOTS.archive.
        let segment: String? = servers[0].machine.names(in: "../backups").first {
            $0.hasSuffix(".archive") && !older.contains($0)
        }
        guard let segment else { World.fail("no change has been archived for 4 s") }
        let flags: [String] = ["--to=latest", "--from-cluster=\(segment.split(separator: "-")[2])"]
        await restore(Backup(path: "../backups", earliest: earliest, latest: workload.knowledge), flags)
    }

    private func restore(_ backup: Backup, _ flags: [String] = []) async {
        await restoreFiles(backup, flags)
        workload.start()
        let first: ServerUnit = World.random.element(servers)
        first.start()
        // A server that finds no quorum opens its client ports after 5 s, before it has raised its revision.
        if World.oneIn(3) { await World.wait(World.span(milliseconds: 6000...10000)) }
        for server: ServerUnit in servers where server !== first { server.start() }
        await awaitHealth()
    }

    private func restoreFiles(_ backup: Backup, _ flags: [String]) async {
        await stopEverything()
        for server: ServerUnit in servers {
            server.machine.remove("data")
            server.clusterFlags = [initialClusterFlag]
            await server.run(["restore", backup.path, initialClusterFlag] + flags + server.identityFlags)
        }
        workload.rewind(between: backup.earliest, and: backup.latest)
    }
}
