import AdminAPI
import CommandSupport
import Coordination
import Glibc
import TextForms

// The commands of `synod migrate`.
extension AdminInvocation {
    private typealias Status = AdminResponse<AdminMigration>

    /// How long the member may be unreachable while a command waits for a result.
    private static let outageSeconds: Int = 30
    /// How long `start` and `abort` wait to hear from the source.
    private static let contactSeconds: Int = 10

    private static let checks: [String] = [
        "source", "ports", "authentication", "client-addresses", "size", "quota", "disk", "memory", "fence",
        "clients",
    ]

    private func check() throws -> AdminResponse<AdminFindings> {
        try requestLong(
            "migration/check", flags.parameters(MigrationSource.parameters + ["dead"]))
    }

    private static func lines(of findings: [Finding]) -> [String] {
        findings.flatMap { ["\($0.severity.rawValue) (\($0.check)): \($0.problem)", "  " + $0.remedy] }
    }

    func checkMigration() throws -> Int32 {
        let result: AdminResponse<AdminFindings> = try check()
        show(result.json) {
            let verdict: [String] = result.findings.isEmpty ? ["no problems found"] : []
            for line in result.notes + Self.lines(of: result.findings) + verdict {
                print(printable(line))
            }
        }
        return result.findings.contains { $0.severity == .error } ? 1 : 0
    }

    /// Prints the findings, and throws for an error that the operator has not accepted.
    private func requireCheck() throws {
        let accepted: [String] = (flags["accept"] ?? "").split(separator: ",").map(trimmed)
        if let name: String = accepted.first(where: { !Self.checks.contains($0) }) {
            throw UsageError(
                message: "--accept: \(name) is not a check; expected \(Self.checks.joined(separator: ", "))",
                exitCode: 2)
        }
        let findings: [Finding] = try check().findings
        Self.lines(of: findings).forEach(progress)
        guard findings.contains(where: { $0.severity == .error && !accepted.contains($0.check) }) else {
            return
        }
        throw UsageError(
            message: "nothing was changed. Correct the errors, or name those that do not apply in --accept")
    }

    func retireSource() throws -> Int32 {
        try confirm("If the old etcd still runs, a lock can now get a second holder. Is it stopped for good?")
        showMigration(try client.request(.POST, "migration/retire"))
        return 0
    }

    func startMigration() throws -> Int32 {
        try requireCheck()
        _ = try client.send(
            .POST, "migration/start", flags.parameters(MigrationSource.parameters))
        let status: Status = try poll(seconds: Self.contactSeconds) {
            $0?.problem != nil || $0?.position != 0 && $0?.lagSeconds != nil
        }
        showMigration(status)
        guard status.migration?.problem != nil else { return 0 }
        progress("The cluster keeps trying. Run start again with other flags, or synod migrate abort.")
        return 1
    }

    func migrationStatus() throws -> Int32 {
        let status: Status = try client.request(.GET, "migration")
        showMigration(status)
        return status.migration?.problem == nil && status.standby?.state != "lost" ? 0 : 1
    }

    private func forcedCutoverQuestion() throws -> String {
        let status: Status = try client.request(.GET, "migration")
        let consequence: String =
            status.migration?.from == SourceKind.synod.rawValue
            ? " The primary will be stopped as soon as this cluster reaches it, and keeps its data." : ""
        return
            "This cluster will accept writes even if the source has later ones or still runs.\(consequence) Continue?"
    }

    func requestOfMigration(isCutover: Bool) throws -> Int32 {
        if isCutover {
            guard !flags.isTrue("force") || flags["accept"] ?? flags["dead"] == nil else {
                throw UsageError(message: "--accept and --dead have no effect with --force", exitCode: 2)
            }
            if !flags.isTrue("force") { try requireCheck() }
            try confirm(
                flags.isTrue("force")
                    ? forcedCutoverQuestion()
                    : "The source will stop accepting writes, and this cluster will take over. Continue?")
        }
        let parameters: [String: String?] = [
            "timeout": flags["timeout"], "dead": flags["dead"], "force": flags.isTrue("force") ? "true" : nil,
            "keep-revisions": flags.isTrue("keep-revisions") ? "true" : nil,
        ]
        let accepted: AdminResponse<AcceptedMigrationRequest> = try client.request(
            .POST, isCutover ? "migration/cutover" : "migration/verify", parameters)
        var shown: String = ""
        let status: Status = try poll(seconds: .max) { (migration: AdminMigration.Progress?) in
            guard let migration, migration.result?.request ?? 0 < accepted.request else { return true }
            let line: String = migration.phase + (migration.problem.map { ": " + $0 } ?? "")
            if line != shown { progress(line) }
            shown = line
            return false
        }
        let result: AdminMigration.Outcome? = status.migration?.result
        let isFinished: Bool = status.migration?.phase == "finished"
        show(status.json) {
            for line in [(result?.summary).cell] + (result?.details ?? []) { print(printable(line)) }
            if let result, !result.success, result.summary?.contains("difference") == true {
                print(
                    "If the differences persist, abort and start again; after etcd, with a new, empty target."
                )
            }
            guard isCutover else { return }
            let place: String =
                status.migration?.from == "zookeeper"
                ? "zxid 0x\(String(status.revision, radix: 16))" : "revision \(status.revision)"
            if isFinished, status.migration?.heldLeases ?? 0 > 0 {
                print(
                    "Imported leases do not expire while etcd can renew them. Stop etcd, and then run synod migrate retire."
                )
            }
            print(
                isFinished
                    ? "this cluster accepts writes after \(place)"
                    : "no cutover: this cluster stays read-only")
        }
        return (isCutover ? isFinished : result?.success == true) ? 0 : 1
    }

    func abortMigration() throws -> Int32 {
        let before: Status = try client.request(.GET, "migration")
        try confirm(
            before.standby == nil
                ? "This cluster will stop following its source. Continue?"
                : before.standby?.state == "fenced"
                    ? "This cluster will accept writes again, although its standby may have taken over. Continue?"
                    : "The standby will be detached, and cannot resume. Continue?")
        _ = try client.send(.POST, "migration/abort")
        func isReleased(_ migration: AdminMigration.Progress?) -> Bool {
            migration?.phase != "aborted" || migration?.sourceReleased == true
        }
        let status: Status = try poll(seconds: Self.contactSeconds, until: isReleased)
        showMigration(status)
        return isReleased(status.migration) ? 0 : 1
    }

    /// Returns the first status whose migration meets the condition, or the last one within the time.
    private func poll(seconds: Int, until condition: (AdminMigration.Progress?) -> Bool) throws -> Status {
        let start: Int = time(nil)
        var lastContact: Int = start
        while true {
            do {
                let status: Status = try client.request(.GET, "migration", patienceSeconds: 5)
                lastContact = time(nil)
                if condition(status.migration) || lastContact - start > seconds { return status }
            } catch let error as UsageError {
                guard time(nil) - lastContact < Self.outageSeconds else {
                    throw UsageError(
                        message: "\(error.message). The request goes on; ask another member for its status")
                }
            }
            _ = Glibc.poll(nil, 0, 50)
        }
    }

    private func showMigration(_ status: Status) {
        let lines: [String] = Self.migrationLines(status.migration, status.standby)
        show(status.json) {
            print(lines.isEmpty ? "no migration and no standby" : lines.joined(separator: "\n"))
        }
    }

    static func migrationLines(_ migration: AdminMigration.Progress?, _ standby: AdminMigration.Standby?)
        -> [String]
    {
        var lines: [String] = migration.map(describe) ?? []
        guard let standby else { return lines.map(printable) }
        switch standby.state {
        case "fenced":
            lines.append("fenced: the standby is taking over or has done so. If it has, stop this cluster")
        case "lost":
            lines.append(
                "standby lost: it fell more than \(byteSize(standby.limitBytes)) behind, or this cluster needed the space or was forced. "
                    + "Run synod migrate abort, and create the standby again")
        default:
            lines.append(
                "standby attached: \(byteSize(standby.backlogBytes)) of at most \(byteSize(standby.limitBytes)) wait for it"
            )
        }
        return lines.map(printable)
    }

    private static func describe(_ migration: AdminMigration.Progress) -> [String] {
        let position: Int = migration.position
        let place: String =
            switch SourceKind(rawValue: migration.from) {
            case .etcd?: "revision \(position)"
            case .zookeeper?: "zxid 0x\(String(position, radix: 16))"
            case .consul?: "index \(position)"
            case .synod?, nil: "log entry \(position)"
            }
        let lag: String = migration.lagSeconds.map { ", lag \($0) s" } ?? ""
        var lines: [String] = [
            "\(migration.phase): \(migration.from) at \(migration.source), \(place)\(lag)"
        ]
        if migration.phase == "aborted", !migration.sourceReleased {
            lines.append("the source has not confirmed that it is unfenced; the cluster keeps trying")
        }
        for server in migration.servers where server.fence != "none" {
            let advice: String =
                server.fence == "fenced" && !["fencing", "finished"].contains(migration.phase)
                ? "; run synod migrate fence there to lift that, and start the server" : ""
            lines.append("  \(server.name) at \(server.address): \(server.problem ?? server.fence)\(advice)")
        }
        if let count: Int = migration.heldLeases, count > 0 {
            lines.append("held leases: \(count), until etcd has expired them or you run synod migrate retire")
        }
        if let problem: String = migration.problem { lines.append("problem: " + problem) }
        if let summary: String = migration.result?.summary {
            lines.append("last result: " + summary)
        }
        return lines
    }
}
