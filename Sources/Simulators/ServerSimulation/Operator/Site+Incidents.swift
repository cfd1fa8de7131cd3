import Automata
import CSimulatedLibc

// Incidents after which every disk still holds what it has acknowledged.
extension Site {
    /// Long enough for the sessions in use to expire, and for their locks to pass on.
    private var longOutage: TimeSpan {
        World.span(milliseconds: plan.clientAPIs.contains(.consul) ? 35_000...55_000 : 12_000...25_000)
    }

    func loseOneServer() async {
        await workload.awaitLongHolds()
        // The server of a lock holder has the most to get wrong.
        let used: [ServerUnit] = servers.filter { server in
            workload.holders.contains { $0.latestServer === server.machine }
        }
        let lost: ServerUnit = used.isEmpty || World.oneIn(6) ? anyServer() : World.random.element(used)
        let end: Instant = World.now + longOutage
        let kind: FaultInjector.Kind = World.random.element(
            World.random.coin() ? [.partition, .cannotSend] : FaultInjector.Kind.outages)
        if ![.powerFailure, .freeze].contains(kind) { await expectClientsToBeTold(by: lost) }
        faults.inject(kind, at: lost, in: self, for: .seconds(600))
        await World.wait(.seconds(1))
        await expectService(from: servers.filter { $0 !== lost }, within: .seconds(30))
        await World.wait(end.since(World.now))
        faults.endAll()
        if kind != .cannotSend { await dropOutgoingPackets() }
    }

    /// This outage is the hardest for a server to notice, because it still hears its leader. It lasts until the clients know.
    private func dropOutgoingPackets() async {
        guard plan.servedAPIs != [.chubby] else { return }
        await awaitHealth()
        let server: ServerUnit = anyServer()
        let timers: [Watchdog] = await expectClientsToBeTold(by: server)
        faults.inject(.cannotSend, at: server, in: self, for: .seconds(600))
        while !timers.allSatisfy(\.isStopped) { await World.wait(.milliseconds(200)) }
        faults.endAll()
    }

    /// Opens the connections that a server must end when it has lost its quorum, which it is about to.
    ///
    /// - Returns: A timer for each connection, which stops when it ends.
    @discardableResult
    private func expectClientsToBeTold(by server: ServerUnit) async -> [Watchdog] {
        let observer = ClientProcess("observer", on: workload.operatorMachine) { [server.machine] }
        var waits: [(name: String, wait: @Simulated () async throws -> Void)] = []
        if plan.servedAPIs.contains(.consul) {
            waits.append(("a Consul blocking query", await ConsulWireClient(observer).openIdleQuery()))
        }
        if plan.servedAPIs.contains(.etcd) {
            for stream in (try? await EtcdWireClient(observer).openStreamsThatNeedQuorum()) ?? [] {
                waits.append(("an etcd stream", { _ = try await stream.receive(within: .seconds(60)) }))
            }
        }
        let session = ZooKeeperSession(observer, timeoutMilliseconds: 40_000)
        if plan.servedAPIs.contains(.zookeeper), (try? await session.idle(for: .zero)) != nil {
            waits.append(("a ZooKeeper connection", { try await session.idle(for: .seconds(60)) }))
        }
        return waits.map { name, wait in
            let timer = Watchdog(.seconds(11), "\(server.name) keeps \(name) open without a quorum")
            Simulated.start {
                try? await wait()
                timer.stop()
            }
            return timer
        }
    }

    /// A waiter's server is cut off. Every lock passes on, and the server returns with whatever it still had to propose.
    func passLocksOnDuringOutage() async {
        // Only etcd's waiters leave a request at their server.
        for _ in 0..<(plan.clientAPIs.contains(.etcd) ? 3 : 1) { await cutWaiterOff() }
    }

    private func cutWaiterOff() async {
        await workload.awaitLongHolds()
        let used: [ServerUnit] = servers.filter { server in
            workload.waiters.contains { $0.waitsAt === server.machine }
        }
        let lost: ServerUnit = used.isEmpty ? anyServer() : World.random.element(used)
        faults.inject(.partition, at: lost, in: self, for: .seconds(600))
        let end: Instant = World.now + .seconds(12)
        repeat {
            await World.wait(.milliseconds(500))
        } while World.now < end && workload.waiters.contains { $0.waitsAt === lost.machine }
        workload.releaseLocks()
        await World.wait(World.span(milliseconds: 1000...3000))
        faults.endAll()
        await World.wait(.seconds(5))
    }

    /// A server misses more of the log than the others keep, while its clients stay with it. The transfer may fail.
    func catchUpFromCheckpoint() async {
        let lagging: ServerUnit =
            servers.first { server in workload.watchers.contains { $0.latestServer === server.machine } }
            ?? anyServer()
        faults.inject(.partition, at: lagging, in: self, for: .seconds(600))
        for _ in 0..<60 { _ = await workload.isServed(by: anyServer(except: lagging).machine) }
        // No later write may have to remind the server of its watchers.
        workload.areWritersPaused = true
        await World.wait(.seconds(2))
        faults.endAll()
        if World.oneIn(3) { await fillDisk(of: lagging) }
        await workload.expectWatchersToCatchUp()
        workload.areWritersPaused = false
        await awaitHealth()
        faults.inject(.crash, at: lagging, in: self, for: .milliseconds(100))
    }

    func cutClientsOff() async {
        await workload.awaitLongHolds()
        // Such a holder keeps its connection, so only its agent can tell it.
        if let holder: ClientProcess = workload.holders.first(where: \.usesClientAgent) {
            faults.cutOff(holder.machine, from: servers, for: longOutage)
            await awaitHealth()
            await workload.awaitLongHolds()
        }
        // A renewal must count although its server fails right after the response.
        if !World.oneIn(3), let holder: ClientProcess = await workload.awaitRenewal(),
            let server: ServerUnit = servers.first(where: { $0.machine === holder.latestServer })
        {
            faults.inject(
                World.random.element(FaultInjector.Kind.outages), at: server, in: self, for: .seconds(3))
            return faults.cutOff(holder.machine, from: servers, for: longOutage)
        }
        let clients: [Machine] = workload.holders.map(\.machine)
        faults.cutOff(
            World.random.element(clients.isEmpty ? workload.machines : clients), from: servers,
            for: longOutage)
        await disturbSometimes()
    }

    /// A server freezes while it waits for its peers on behalf of a lock holder, whose later requests are lost.
    func delayLastResponse() async {
        await workload.awaitLongHolds()
        guard let client: ClientProcess = World.random.shuffled(workload.holders).first else { return }
        var slow: ServerUnit?
        let asked = Condition()
        client.onNextRequest = { [self] machine in
            slow = servers.first { $0.machine === machine }
            asked.signal()
        }
        _ = await asked.wait(until: World.now + .seconds(10)) { slow != nil }
        if let slow {
            faults.inject(.cannotReceive, at: slow, in: self, for: .milliseconds(100))
            await World.wait(.milliseconds(50))
            faults.inject(.freeze, at: slow, in: self, for: World.span(milliseconds: 500...4000))
        }
        faults.cutOff(client.machine, from: servers, for: longOutage, isOneWay: true)
    }

    /// A partition of a lock holder heals in one direction only, so what its server has sent meanwhile arrives late.
    func delayLastEvent() async {
        await workload.awaitLongHolds()
        guard let client: ClientProcess = World.random.shuffled(workload.holders).first else { return }
        // TCP's backoff delays a message to about a third of one of the session timeouts in use, or a little more.
        // A shorter partition can end before the server notices that its last event was lost.
        let partition: TimeSpan =
            World.random.coin()
            ? .seconds(World.random.element([1, 2, 4])) : World.span(milliseconds: 300...1500)
        faults.cutOff(client.machine, from: servers, for: partition, isOneWay: false)
        faults.cutOff(client.machine, from: servers, for: longOutage, isOneWay: true)
        guard World.random.coin(),
            let server: ServerUnit = servers.first(where: { $0.machine === client.latestServer })
        else { return }
        // The kernel keeps retransmitting for a server that has frozen, or has closed the connection and exited.
        await World.wait(World.span(milliseconds: 0...1000))
        if plan.clientAPIs == [.zookeeper], World.random.coin() {
            return faults.inject(.freeze, at: server, in: self, for: longOutage)
        }
        await server.terminate()
        server.start()
    }

    /// The servers are as far apart as continents. Round trips stay well below the election timeout, so all must serve.
    func delayPeerTraffic() async {
        let latency: TimeSpan = World.span(milliseconds: 100...200)
        World.trace("packets between servers take \(latency) longer")
        for server: ServerUnit in servers { server.machine.extraLatency = latency }
        await World.wait(World.span(milliseconds: 2000...8000))
        await expectService(from: servers, within: .seconds(60))
        for server: ServerUnit in servers { server.machine.extraLatency = plan.peerLatency }
    }

    /// Nobody reads a server's stdout and stderr. It must keep serving, and stop when it is told to.
    func blockOutput() async {
        let server: ServerUnit = anyServer()
        server.machine.properties.is_output_blocked = true
        // This has an entry in the audit log.
        let administrator = ClientProcess("administrator", on: workload.operatorMachine) { [server.machine] }
        _ = try? await EtcdWireClient(administrator).call("Maintenance/Defragment") { _ in }
        await disturb(times: 2, [.partition, .freeze, .connectionReset])
        await awaitHealth()
        if World.random.coin() { await server.terminate() }
        server.machine.properties.is_output_blocked = false
        server.start()
    }

    func fillDisk(of server: ServerUnit) async {
        World.trace("the disk of \(server.name) is full")
        server.machine.properties.is_thinly_provisioned = World.random.coin()
        (server.machine.properties.is_disk_full, server.mayExit) = (true, true)
        await World.wait(World.span(milliseconds: 1000...8000))
        await disturbSometimes()
        await faults.awaitEnd()
        await expectService(from: servers.filter { $0 !== server }, within: .seconds(30))
        World.trace("the disk of \(server.name) has space")
        server.machine.properties.is_disk_full = false
        await World.wait(.seconds(1))
    }

    func failSync() async {
        let server: ServerUnit = anyServer()
        server.mayExit = true
        for _ in 0..<World.random.number(in: 1...3) {
            World.trace("the next fsync of \(server.name) fails")
            server.guest?.send(SIM_FAIL_SYNC)
            _ = await workload.isServed(by: server.machine)
            await World.wait(World.span(milliseconds: 1000...3000))
        }
    }
}
