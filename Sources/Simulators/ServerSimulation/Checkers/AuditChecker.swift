import FileAccess
import Glibc

/// Writes through a new or restored server at the first possible moment, as a start script does, and expects that in its audit log.
/// The log must also lose nothing when the server crashes in the middle of a write or of a rotation.
@Simulated final class AuditChecker {
    nonisolated static let fileName: String = "audit.log"

    private let server: ServerUnit
    private let client: ClientProcess
    private let keys: any KeyClient
    /// Sets the keys apart from those that the log has already.
    private let prefix: String
    private var isWritten: Bool = false

    /// Call it before the server starts.
    init?(of server: @autoclosure () -> ServerUnit, in site: Site) {
        guard site.plan.hasAuditFile else { return nil }
        let server: ServerUnit = server()
        (self.server, prefix) = (server, "audit-\(World.now.since(.zero).nanoseconds)-")
        client = ClientProcess("start-script", on: site.workload.operatorMachine) { [server.machine] }
        keys = World.random.element(site.plan.clientAPIs).keyClient(in: client)
        Simulated.start { [self] in
            await write("first")
            if World.oneIn(3) {
                server.interrupt(losingPower: site.plan.toleratesTornWrites && World.random.coin())
            }
            isWritten = true
        }
    }

    func finish() async {
        await World.expect("\(server.name) accepts a first write", within: .seconds(30)) { isWritten }
        await expectInLog("the first write", [prefix + "first\""])
        switch World.random.index(3) {
        case 0: await crashWhileWriting()
        case 1: await crashDuringRotation()
        default: break
        }
        client.crash()
    }

    private var path: String { server.machine.path(Self.fileName) }
    private var log: [UInt8] { (try? LocalFile.read(path)) ?? [] }

    private func write(_ key: String) async {
        while (try? await keys.write(prefix + key, "", ifVersion: 0)) == nil {
            await client.wait(.milliseconds(5))
        }
    }

    /// Threads do not switch between two writes to a file, so the end of the log is removed after the crash instead.
    private func crashWhileWriting() async {
        await World.wait(World.span(milliseconds: 500...3000))
        server.kill()
        let bytes: [UInt8] = log
        let lines: [ArraySlice<UInt8>] = bytes.split(separator: UInt8(ascii: "\n"))
        let start: Int = lines.lastIndex { $0.starts(with: #"{"type":"start""#.utf8) } ?? lines.count
        let lost: [ArraySlice<UInt8>] = Array(
            lines.dropFirst(start + 1).filter { $0.starts(with: #"{"type":"change""#.utf8) }
                .suffix(World.random.number(in: 1...lines.count + 1)))
        if let first: ArraySlice<UInt8> = lost.first {
            World.trace("fault: crash of \(server.name) before its last \(lost.count) audited changes")
            truncate(path, first.startIndex + (World.random.coin() ? World.random.index(first.count) : 0))
        }
        server.start()
        // A change of the server's own has the time at which it was applied, and a restart can apply it again.
        let afterTime: [String] = lost.map { (line: ArraySlice<UInt8>) in
            String(decoding: line.split(separator: UInt8(ascii: ","), maxSplits: 2).last ?? [], as: UTF8.self)
        }
        await expectInLog("the changes before its crash", afterTime)
    }

    private func crashDuringRotation() async {
        var isDone: Bool = false
        Simulated.start { [self] in
            await write("rotated")
            isDone = true
        }
        await World.expect("\(server.name) accepts a write", within: .seconds(60)) { isDone }
        World.trace("fault: crash of \(server.name) during the rotation of its audit log")
        server.kill()
        let isLogged: Bool = String(decoding: log, as: UTF8.self).contains(prefix + "rotated\"")
        server.machine.move(Self.fileName, to: Self.fileName + ".1")
        server.start()
        await expectInLog("the write before its rotation", isLogged ? [] : [prefix + "rotated\""])
    }

    private func expectInLog(_ description: String, _ texts: [String]) async {
        await server.awaitReadyMessage()
        await World.expect("the audit log of \(server.name) has \(description)", within: .seconds(10)) {
            let bytes: [UInt8] = log
            let text = String(decoding: bytes, as: UTF8.self)
            // Zeros are sectors that a power failure has lost, because changes are not fsynced.
            return texts.allSatisfy { text.contains($0) }
                || text.contains(#""type":"gap""#) || bytes.first != 0 && bytes.contains(0)
        }
    }
}
