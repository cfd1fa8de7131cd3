import Automata
import CSimulatedLibc
import FileAccess
import Glibc

// One server loses data that it has acknowledged. The others have it, so clients must lose nothing.
extension Site {
    /// The server restarts empty, with its usual flags.
    func wipe() async {
        let server: ServerUnit = anyServerFavoringFounder()
        // A server that may bootstrap alone does so if it cannot reach its cluster, which is a known limitation.
        if server.mayBootstrapAlone { await World.wait(.seconds(3)) }
        let isCalm: Bool = server.mayBootstrapAlone || World.oneIn(3)
        await restart(server, amidOutages: !isCalm) { server.machine.remove("data") }
        guard isCalm else { return }
        // A rolling replacement stops the next server as soon as this one says that it is ready.
        await server.awaitReadyMessage()
        let next: ServerUnit = anyServer(except: server)
        faults.inject(.crash, at: next, in: self, for: .seconds(600))
        await expectService(from: servers.filter { $0 !== next }, within: .seconds(30))
        faults.endAll()
    }

    /// The volume of the WAL is not mounted. The server may refuse to start until the operator has emptied its directory.
    func loseWAL() async {
        let server: ServerUnit = anyServer()
        server.mayExit = true
        updateJoinLists()
        await restart(server, amidOutages: true) { server.machine.remove("data/log") }
        await faults.awaitEnd()
        await restart(server, amidOutages: false) { server.machine.remove("data") }
    }

    /// All servers restart before the volumes of their WALs are mounted, so none remembers what the others have voted.
    func startWithoutWALs() async {
        for server: ServerUnit in servers { server.kill() }
        for server: ServerUnit in servers {
            server.machine.move("data/log", to: "unmounted")
            server.mayExit = true
            server.start()
        }
        await World.wait(.seconds(8))
        for server: ServerUnit in servers {
            server.kill()
            server.machine.move("unmounted", to: "data/log")
            server.start()
        }
    }

    func rollBack() async {
        let server: ServerUnit = anyServerFavoringFounder()
        // A snapshot of the disk looks like the original, so it is safe only while a peer that knows better is reachable.
        let isSnapshot: Bool = World.oneIn(3)
        server.machine.copy("data", to: "old")
        await restart(server, amidOutages: !isSnapshot) {
            server.machine.copy("old", to: "data")
            if !isSnapshot { server.machine.properties.generation += 1 }
        }
    }

    /// A machine is saved with its memory, its server restarts, and the machine is later reverted, as after a failed upgrade.
    func revertMachine() async {
        let server: ServerUnit = anyServer()
        let snapshot: ServerUnit.Snapshot = server.saveAndRestart()
        await disturbSometimes()
        await awaitHealth()
        // The revert is safe only if a reachable peer knows better. A member records the others' votes about once a second.
        await World.wait(.seconds(3))
        await restart(server, amidOutages: true) { server.revert(to: snapshot) }
    }

    /// The disk drops the last writes to the WAL without a trace.
    func loseLastWrites() async {
        let server: ServerUnit = anyServer()
        let segment: String = lastSegment(of: server)
        server.machine.copy(segment, to: "old")
        await restart(server, amidOutages: true) {
            if segment == lastSegment(of: server) { server.machine.copy("old", to: segment) }
        }
        // A rolling restart stops the next server after the ready message or /readyz, so the repair must be over by then.
        if World.random.coin() {
            await server.awaitReadyMessage()
        } else {
            await faults.awaitEnd()
            await expectService(from: [server], within: .seconds(90))
            server.guest?.onDiskBusy = {}
        }
        if await metric("synod_wal_repair_pending", of: server) == 1 {
            World.fail("\(server.name) reports that it is ready while it repairs its WAL")
        }
    }

    func makeBlockUnreadable() async {
        let server: ServerUnit = anyServerFavoringFounder()
        startEmptyIfPeersAreForgotten(server)
        defer { server.remedy = nil }
        await restart(server, amidOutages: true) {
            let path: String = server.machine.path(lastSegment(of: server))
            var status = stat()
            stat(path, &status)
            // The first block has the header. A member that cannot read it must be started empty.
            let blocks: Int = max(1, Self.contents(path).usedBytes / 4096)
            server.machine.properties.unreadable_block = UInt64(World.random.number(in: 1...blocks))
            server.machine.properties.unreadable_inode = UInt64(status.st_ino)
        }
        await awaitHealth()
        server.machine.properties.unreadable_inode = 0
    }

    func flipBit() async {
        let server: ServerUnit = anyServerFavoringFounder()
        startEmptyIfPeersAreForgotten(server)
        defer { server.remedy = nil }
        // Soon after a cluster has grown, only the WAL of its first server lists the others. Its records follow a header block.
        let hitsFirstRecords: Bool = server.mayBootstrapAlone && World.random.coin()
        if hitsFirstRecords { server.kill() }
        await restart(server, amidOutages: true) {
            let store: String = server.machine.names(in: "data").first { $0.hasPrefix("store-") } ?? ""
            let path: String = server.machine.path(
                hitsFirstRecords || World.random.coin() ? lastSegment(of: server) : "data/\(store)/data.mdb")
            var (bytes, used) = Self.contents(path)
            guard used > 0, !hitsFirstRecords || bytes.count >= 5120 else { return }
            let offset: Int =
                hitsFirstRecords ? 4096 + World.random.index(1024) : World.random.index(used)
            World.trace("a bit flips at byte \(offset) of \(path)")
            bytes[offset] ^= 1 << World.random.index(8)
            do { try LocalFile.write(bytes, to: path, mode: 0o600) } catch { World.fail("\(error)") }
        }
        if server.remedy != nil { await awaitHealth() }
    }

    func expectWALsToRotate() async {
        guard let limit: Int = plan.walSegmentBytes else { return }
        for server: ServerUnit in servers {
            // A reused segment can have old bytes beyond the limit, and then only its successor shows the rotation.
            let segment: String = lastSegment(of: server)
            await World.expect("\(server.name) starts a new WAL segment", within: .seconds(30)) {
                lastSegment(of: server) != segment
                    || Self.contents(server.machine.path(segment)).usedBytes <= limit
            }
        }
    }

    /// Damages the server's files while it is stopped. Another server may be away before that and a third one afterward, so
    /// that a quorum can depend on what the damaged one remembers.
    private func restart(_ server: ServerUnit, amidOutages: Bool, _ damage: () -> Void) async {
        var others: [ServerUnit] = World.random.shuffled(servers.filter { $0 !== server })
        func maybeLoseAnother(for span: TimeSpan) {
            guard amidOutages, !World.oneIn(8) else { return }
            // After a partition or a freeze, a server still gets what was sent to it meanwhile.
            let kind: FaultInjector.Kind =
                World.oneIn(3) ? World.random.element([.partition, .freeze]) : .crash
            faults.inject(kind, at: others.removeLast(), in: self, for: span)
        }
        maybeLoseAnother(for: .seconds(600))
        await World.wait(World.span(milliseconds: 1000...5000))
        await server.stop()
        World.trace("the files of \(server.name) are damaged, removed or rolled back")
        damage()
        faults.endAll()
        maybeLoseAnother(for: World.span(milliseconds: 4000...10_000))
        server.start()
    }

    /// Just after a cluster of one has grown, damage can hide the other voters from its first server, which then exits.
    private func startEmptyIfPeersAreForgotten(_ server: ServerUnit) {
        guard server.mayBootstrapAlone else { return }
        func startEmpty() {
            updateJoinLists()
            server.machine.remove("data")
        }
        server.remedy = ("its readable data lists no other voter", startEmpty)
    }

    /// The flags and old files of the server from which the cluster grew can make it pass for the only voter.
    private func anyServerFavoringFounder() -> ServerUnit {
        (World.random.coin() ? servers.first(where: \.mayBootstrapAlone) : nil) ?? anyServer()
    }

    /// The segment in use. The spares beside it hold nothing that the server needs.
    private func lastSegment(of server: ServerUnit) -> String {
        let names: [String] = server.machine.names(in: "data/log")
        return "data/log/" + (names.last { $0.hasSuffix(".wal") && !$0.hasPrefix("spare-") } ?? "")
    }

    private static func contents(_ path: String) -> (bytes: [UInt8], usedBytes: Int) {
        let bytes: [UInt8] = (try? LocalFile.read(path)) ?? []
        return (bytes, bytes.lastIndex { $0 != 0 } ?? 0)
    }
}
