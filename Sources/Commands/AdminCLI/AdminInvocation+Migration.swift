import AdminAPI
import CommandSupport
import Coordination
import Glibc
import TextForms

// The commands of `synod migrate`.
extension AdminInvocation {
    /// How long the member may be unreachable while a command waits for a result.
    private static let outageSeconds: Int = 30
    /// How long `start` and `abort` wait to hear from the source.
    private static let contactSeconds: Int = 10

    func startMigration() throws -> Int32 {
        _ = try client.send(
            .POST, "migration/start", flags.filter { MigrationSource.parameters.contains($0.key) })
        let status: AdminJSON = try poll(seconds: Self.contactSeconds) {
            $0["problem"].text != nil || $0["position"].integer != 0 && $0["lagSeconds"].integer != nil
        }
        show(status) { Self.printMigration(status) }
        guard status["migration"]["problem"].text != nil else { return 0 }
        progress("The cluster keeps trying. Run start again with other flags, or synod migrate abort.")
        return 1
    }

    func migrationStatus() throws -> Int32 {
        let status: AdminJSON = try client.send(.GET, "migration")
        show(status) { Self.printMigration(status) }
        return status["migration"]["problem"].text == nil && status["standby"]["state"].text != "lost" ? 0 : 1
    }

    func requestOfMigration(isCutover: Bool) throws -> Int32 {
        if isCutover {
            try confirm(
                isSet("force")
                    ? "This cluster will accept writes even if the source has later ones or still runs. Continue?"
                    : "The source will stop accepting writes, and this cluster will take over. Continue?")
        }
        let parameters: [String: String?] = [
            "timeout": flags["timeout"], "force": isSet("force") ? "true" : nil,
        ]
        let request: Int =
            try client.send(.POST, isCutover ? "migration/cutover" : "migration/verify", parameters)[
                "request"
            ].integer ?? 0
        var shown: String = ""
        let status: AdminJSON = try poll(seconds: .max) { (migration: AdminJSON) in
            if migration == .null || migration["result"]["request"].integer ?? 0 >= request { return true }
            let line: String = migration["phase"].cell + (migration["problem"].text.map { ": " + $0 } ?? "")
            if line != shown { progress(line) }
            shown = line
            return false
        }
        let (migration, result): (AdminJSON, AdminJSON) = (status["migration"], status["migration"]["result"])
        let isFinished: Bool = migration["phase"].text == "finished"
        show(status) {
            for line in [result["summary"]] + result["details"].list { print(printable(line.cell)) }
            if !result["success"].isTrue, !result["details"].list.isEmpty {
                print("If the differences persist, start again with a new, empty target.")
            }
            guard isCutover else { return }
            let revision: Int = status["revision"].integer ?? 0
            let place: String =
                migration["from"].text == "zookeeper"
                ? "zxid 0x\(String(revision, radix: 16))" : "revision \(revision)"
            print(
                isFinished
                    ? "this cluster accepts writes after \(place)"
                    : "no cutover: this cluster stays read-only")
        }
        return (isCutover ? isFinished : result["success"].isTrue) ? 0 : 1
    }

    func abortMigration() throws -> Int32 {
        let standby: AdminJSON = try client.send(.GET, "migration")["standby"]
        try confirm(
            standby == .null
                ? "This cluster will stop following its source. Continue?"
                : standby["state"].text == "fenced"
                    ? "This cluster will accept writes again, although its standby may have taken over. Continue?"
                    : "The standby will be detached, and cannot resume. Continue?")
        _ = try client.send(.POST, "migration/abort")
        let status: AdminJSON = try poll(seconds: Self.contactSeconds) {
            $0["phase"].text != "aborted" || $0["sourceReleased"].isTrue
        }
        show(status) { Self.printMigration(status) }
        return status["migration"]["phase"].text != "aborted" || status["migration"]["sourceReleased"].isTrue
            ? 0 : 1
    }

    /// Returns the first status whose migration meets the condition, or the last one within the time.
    private func poll(seconds: Int, until condition: (AdminJSON) -> Bool) throws -> AdminJSON {
        let start: Int = time(nil)
        var lastContact: Int = start
        while true {
            do {
                let status: AdminJSON = try client.send(.GET, "migration", patienceSeconds: 5)
                lastContact = time(nil)
                if condition(status["migration"]) || lastContact - start > seconds { return status }
            } catch let error as UsageError {
                guard time(nil) - lastContact < Self.outageSeconds else {
                    throw UsageError(
                        message: "\(error.message). The request goes on; ask another member for its status")
                }
            }
            _ = Glibc.poll(nil, 0, 50)
        }
    }

    private static func printMigration(_ status: AdminJSON) {
        let lines: [String] = migrationLines(status)
        print(lines.isEmpty ? "no migration and no standby" : lines.joined(separator: "\n"))
    }

    static func migrationLines(_ status: AdminJSON) -> [String] {
        let (migration, standby): (AdminJSON, AdminJSON) = (status["migration"], status["standby"])
        var lines: [String] = []
        if migration != .null { lines += describe(migration) }
        switch standby["state"].text {
        case nil: break
        case "fenced"?:
            lines.append("fenced: the standby is taking over or has done so. If it has, stop this cluster")
        case "lost"?:
            lines.append(
                "standby lost: it fell more than \(standby["limitBytes"].sizeCell) behind. Run synod migrate abort, and "
                    + "create the standby again")
        default:
            lines.append(
                "standby attached: \(standby["backlogBytes"].sizeCell) of at most \(standby["limitBytes"].sizeCell) wait for it"
            )
        }
        return lines.map(printable)
    }

    private static func describe(_ migration: AdminJSON) -> [String] {
        let position: Int = migration["position"].integer ?? 0
        let place: String =
            switch SourceKind(rawValue: migration["from"].cell) {
            case .etcd?: "revision \(position)"
            case .zookeeper?: "zxid 0x\(String(position, radix: 16))"
            case .consul?: "index \(position)"
            case .synod?, nil: "log entry \(position)"
            }
        let lag: String = migration["lagSeconds"].integer.map { ", lag \($0) s" } ?? ""
        var lines: [String] = [
            "\(migration["phase"].cell): \(migration["from"].cell) at \(migration["source"].cell), \(place)\(lag)"
        ]
        if migration["phase"].text == "aborted", !migration["sourceReleased"].isTrue {
            lines.append("the source has not confirmed that it is unfenced; the cluster keeps trying")
        }
        if let problem: String = migration["problem"].text { lines.append("problem: " + problem) }
        if let summary: String = migration["result"]["summary"].text {
            lines.append("last result: " + summary)
        }
        return lines
    }
}
