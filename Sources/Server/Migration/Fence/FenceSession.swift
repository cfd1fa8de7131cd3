import AdminAPI
import AdminCLI
import CommandSupport
import Coordination
import NIOCore
import TextForms

/// Connects the servers on this machine with the migration's record.
final class FenceSession {
    private(set) var servers: [FencedServer] = []
    private var clients: [AdminClient]

    init(_ clients: [AdminClient]) { self.clients = clients }

    /// A failure moves on to the next member.
    private func asking<Value>(_ body: (AdminClient) throws -> Value) throws -> Value {
        do { return try body(clients[0]) } catch {
            clients.append(clients.removeFirst())
            throw error
        }
    }

    func record() throws -> MigrationRecord {
        try asking { (client: AdminClient) in
            let response: AdminResponse<EncodedMigration> = try client.request(
                .GET, "migration/record", patienceSeconds: 3)
            return try MigrationRecord(decoding: Base64.decode(response.record)[...])
        }
    }

    func add(_ server: FencedServer) { servers.append(server) }

    /// Carries out what the record asks for, and reports whatever the record does not show yet.
    func step(_ record: MigrationRecord, isLast: Bool = false) throws {
        for server in servers { server.step(record) }
        for server in servers {
            var wanted: SourceServer = server.server
            wanted.agent = server.report
            wanted.agent.isPresent = !isLast
            var shown: FenceReport? = record.ensemble[wanted.name]?.agent
            shown?.tail = wanted.agent.tail
            guard shown != nil, shown != wanted.agent else { continue }
            var sent = MigrationRecord()
            (sent.id, sent.ensemble.servers) = (record.id, [wanted])
            try asking { try $0.upload("migration/report", sent.encoded, patienceSeconds: 3) }
        }
    }

    static func interval(for record: MigrationRecord?) -> Int {
        record?.phase == .fencing || record?.phase == .verifying ? 40 : 300
    }
}
