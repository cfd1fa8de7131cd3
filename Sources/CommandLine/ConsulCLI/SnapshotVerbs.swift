import CommandSupport
import ConsulDialect
import FileAccess

/// `consul snapshot`.
enum SnapshotVerbs {
    static let all: [ConsulVerb] = [
        ConsulVerb(
            name: "snapshot save", form: "FILE",
            abstract: "Save a snapshot of the Consul state to a file.",
            details: """
                The snapshot contains only the data of the Consul API. HashiCorp's Consul cannot restore \
                a snapshot of Synod; use consul copy to move data there.
                """,
            body: save),
        ConsulVerb(
            name: "snapshot restore", form: "FILE", abstract: "Replace the Consul state with a snapshot.",
            details: """
                Changes made through the Consul API since the snapshot was saved are lost. The file may \
                also come from HashiCorp's Consul, and the command then lists what it has skipped.
                """
        ) {
            line, caller in
            let bytes = try content(line)
            let reply: ConsulCaller.Reply = try caller.ask(
                "snapshot", .PUT, body: bytes, doing: "Error restoring snapshot")
            writeAll(reply.text + "Restored snapshot\n", to: 1)
        },
        ConsulVerb(
            name: "snapshot inspect", form: "FILE",
            abstract: "Verify a snapshot's checksums and print its metadata.", flags: [OutputFormat.flag]
        ) {
            line, _ in
            let summary = try verified(try content(line))
            let rows = ["ID", "Size", "Index", "Term", "Version"].map { [$0, summary.string($0)] }
            try OutputFormat(line).show(.object(["Meta": summary])) { _, _ in columns(rows, gap: 6) + "\n" }
        },
    ]

    private static func path(_ line: VerbLine) throws(UsageError) -> String {
        try line.refuse(beyond: 1, "1")
        guard let path = line.words.first else { throw UsageError(message: "Missing FILE argument") }
        return path
    }

    private static func content(_ line: VerbLine) throws(UsageError) -> [UInt8] {
        do { return try ProcessInput.bytes(of: try path(line)) } catch {
            throw line.words.count == 1
                ? UsageError(message: "Error opening snapshot file: \(error.message)") : error
        }
    }

    private static func verified(_ archive: [UInt8]) throws(UsageError) -> JSONValue {
        do { return try SnapshotArchive.summary(of: archive) } catch {
            throw UsageError(message: "Error verifying snapshot: \(error.text)")
        }
    }

    /// Under its name there is a whole snapshot, or what was there before.
    private static func save(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let path = try path(line)
        let reply = try caller.ask("snapshot", doing: "Error saving snapshot")
        let index = try verified(reply.body).string("Index")
        let file = try FileReplacement(path, mode: 0o600)
        try file.write(reply.body)
        try file.commit()
        writeAll("Saved and verified snapshot to index \(index)\n", to: file.isStandardOutput ? 2 : 1)
    }
}
