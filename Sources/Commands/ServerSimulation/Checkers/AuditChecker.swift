import FileAccess

/// Writes through a new server at the first possible moment, as a start script does, and expects that in its audit log.
@Simulated final class AuditChecker {
    nonisolated static let fileName: String = "audit.log"
    private static let key: String = "first"

    private let server: ServerUnit
    private let client: ClientProcess
    private var isWritten: Bool = false

    /// Call it before the server starts.
    init(of server: ServerUnit, in site: Site) {
        self.server = server
        client = ClientProcess("start-script", on: site.workload.operatorMachine) { [server.machine] }
        let keys: any KeyClient = World.random.element(site.plan.clientAPIs).keyClient(in: client)
        Simulated.start { [self] in
            while (try? await keys.write(Self.key, "", ifVersion: 0)) == nil {
                await client.wait(.milliseconds(5))
            }
            if World.oneIn(3) {
                server.interrupt(losingPower: site.plan.toleratesTornWrites && World.random.coin())
            }
            isWritten = true
        }
    }

    func finish() async {
        await World.expect("\(server.name) accepts a first write", within: .seconds(30)) { isWritten }
        client.crash()
        await server.awaitReadyMessage()
        await World.expect("the audit log of \(server.name) has the first write", within: .seconds(10)) {
            let bytes: [UInt8] = (try? LocalFile.read(server.machine.path(Self.fileName))) ?? []
            let log = String(decoding: bytes, as: UTF8.self)
            // Zeros are sectors that a power failure has lost, because changes are not fsynced.
            return log.contains(Self.key + "\"") || log.contains("\"type\":\"gap\"")
                || bytes.first != 0 && bytes.contains(0)
        }
    }
}
