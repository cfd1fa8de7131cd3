import Coordination
import TextForms

// What the target of a migration serves to `synod migrate fence`.
extension AdminServer {
    /// It may be outdated, which `FenceAgent` allows for.
    func recordForAgents() throws -> JSONValue {
        guard var record: MigrationRecord = try service.read({ try MigrationRecord.read(from: $0) }) else {
            throw AdminFailure.conflict("no migration has been started; run synod migrate start")
        }
        record.removeSecrets()
        record.ensemble.removeTails()
        return EncodedMigration(record: String(decoding: Base64.encode(record.encoded), as: UTF8.self)).json
    }

    func noteFenceReport(_ arguments: AdminArguments) async throws -> JSONValue {
        guard let sent = try? MigrationRecord(decoding: arguments.body[...]), sent.ensemble.servers.count == 1
        else {
            throw AdminFailure.invalid("the body is not the report of one server")
        }
        var command = MigrationCommand(.noteServer)
        (command.record.id, command.record.ensemble.servers) = (sent.id, sent.ensemble.servers)
        try await propose(command)
        return [:]
    }
}
