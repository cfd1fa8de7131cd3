import Coordination
import TextForms

/// What `synod migrate check` is to look at.
package struct MigrationCheckRequest: Sendable {
    package let source: MigrationSource
    /// Nil unless this cluster follows that source.
    package let record: MigrationRecord?
    /// Whether the next step is the cutover, and not the start.
    package let isForCutover: Bool
    package let dead: [String]
    package let freeDiskBytes: Int?
}

extension AdminServer {
    func checkMigration(_ arguments: AdminArguments) async throws -> JSONValue {
        let isNamed: Bool = MigrationSource.parameters.contains { arguments[$0] != nil }
        let named: MigrationSource? = isNamed ? try namedSource(arguments) : nil
        try await catchUp()
        let (stored, hasStandby): (MigrationRecord?, Bool) = try service.read {
            (try MigrationRecord.read(from: $0), try StandbySlot.read(from: $0) != nil)
        }
        let record: MigrationRecord? = stored?.phase == .finished ? nil : stored
        guard let source: MigrationSource = named ?? record?.source else {
            throw AdminFailure.conflict(
                hasStandby
                    ? "this cluster is the primary; run the command on its standby"
                    : stored == nil
                        ? "no migration has been started; run synod migrate start"
                        : "the migration has finished, and this cluster accepts writes")
        }
        var (findings, notes): ([Finding], [String]) = try await host.check(
            MigrationCheckRequest(
                source: source, record: record, isForCutover: named == nil,
                dead: try deadServers(arguments, of: record),
                freeDiskBytes: host.configuration.freeDiskBytes))
        if source.kind != SourceKind.synod.rawValue, !host.servedAPIs.contains(source.kind) {
            findings.append(
                Finding(
                    named == nil ? .error : .warning, "ports",
                    "This member has no listener for \(source.kind) clients.",
                    remedy: "Restart the members with that API before the cutover."))
        }
        if stored == nil, source.kind != SourceKind.etcd.rawValue,
            host.servedAPIs.contains(SourceKind.etcd.rawValue)
        {
            notes.append("If an etcd is to move into this cluster too, it must come first.")
        }
        return AdminFindings(findings: findings, notes: notes).json
    }
}
