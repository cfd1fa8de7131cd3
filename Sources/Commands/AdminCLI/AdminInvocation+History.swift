import AdminAPI
import CommandSupport

// `history`, `undo` and `top`.
extension AdminInvocation {
    func history() throws -> Int32 {
        guard (operand(0) == nil) != (flags["prefix"] == nil) else {
            throw UsageError(
                message: "usage: synod admin history KEY, or synod admin history --prefix=PREFIX", exitCode: 2
            )
        }
        let response: AdminJSON = try sendLong(
            "history",
            [
                "key": operand(0), "prefix": flags["prefix"], "api": flags["api"], "limit": flags["limit"],
                "before": flags["before"],
            ])
        show(response) {
            let changes: [AdminJSON] = response["changes"].list
            if changes.isEmpty {
                print(
                    operand(0) == nil
                        ? "no changes are recorded"
                        : "no changes of this key are recorded; for a tree, use --prefix")
            } else {
                printTable(
                    ["TIME", "REVISION", "API", "PRINCIPAL", "ADDRESS", "ACTION", "KEY"],
                    changes.map(Self.row(ofChange:)))
            }
            if response["truncated"].isTrue {
                print(
                    "For earlier changes, add --before=\(changes.last?["revision"].cell ?? "") or raise --limit."
                )
            } else if response["completeAfterRevision"].integer ?? 0 > 1 {
                let since: String = response["completeSince"].text.map { " (\($0))" } ?? ""
                print(
                    "This member's history is complete after revision \(response["completeAfterRevision"].cell)\(since)."
                )
            }
            for note in response["notes"].list { print(printable(note.cell)) }
        }
        return 0
    }

    private static func row(ofChange change: AdminJSON) -> [String] {
        let others: Int = (change["count"].integer ?? 1) - 1
        let kind: String = change["kind"].cell == "key" ? "" : change["kind"].cell + " "
        return ["time", "revision", "api", "principal", "address", "action"].map { change[$0].cell }
            + [kind + change["key"].cell + (others > 0 ? " and \(others) more" : "")]
    }

    func undo() throws -> Int32 {
        guard let prefix: String = flags["prefix"], let target: String = flags["to"] else {
            throw UsageError(
                message: "usage: synod admin undo --prefix=PREFIX --to=REVISION|TIME", exitCode: 2)
        }
        let common: [String: String?] = [
            "prefix": prefix, "deleted-only": "\(isSet("deleted-only"))", "limit": flags["limit"],
        ]
        var parameters: [String: String?] = common
        parameters["api"] = flags["api"]
        switch try PointInTime(target) {
        case .revision(let revision): parameters["revision"] = "\(revision)"
        case .time(let time): parameters["time"] = "\(time)"
        }
        let preview: AdminJSON = try sendLong("undo/preview", parameters)
        let revision: String = preview["revision"].cell
        let pending: [AdminJSON] = preview["apis"].list.filter { !$0["changes"].list.isEmpty }
        let failures: [AdminJSON] = preview["apis"].list.filter { $0["error"].text != nil }
        if !wantsJSON { Self.printPreview(preview, isEmpty: pending.isEmpty) }
        guard !isSet("dry-run"), !pending.isEmpty else {
            show(preview) {}
            return failures.isEmpty ? 0 : 1
        }
        try confirm("Write these changes?")
        let wayBack: String =
            "To take this undo back, run it again with --to=\(preview["previewed"].cell)"
            + (isSet("deleted-only") ? " and without --deleted-only." : ".")
        // It comes first, because the command may be interrupted.
        if !wantsJSON { writeAll(wayBack + "\n", to: 1) }
        let results: [AdminJSON] = try pending.map { (planned: AdminJSON) in
            let api: String = planned["api"].cell
            progress("undoing the changes in \(api)")
            let result: AdminJSON = try client.send(
                .POST, "undo",
                common.merging(["api": api, "revision": revision, "previewed": preview["previewed"].cell]) {
                    $1
                },
                patienceSeconds: Self.longPatienceSeconds)
            guard !wantsJSON else { return result }
            if result["skip"] != planned["skip"] { Self.printSkipped(result) }
            writeAll(
                "\(api): \(result["create"].cell) created, \(result["update"].cell) updated, \(result["delete"].cell) deleted, "
                    + "\(result["skip"].cell) skipped\n", to: 1)
            return result
        }
        let untouched: [AdminJSON] = preview["apis"].list.filter { $0["changes"].list.isEmpty }
        show([
            "revision": preview["revision"], "previewed": preview["previewed"], "apis": results + untouched,
        ]) {}
        return failures.isEmpty ? 0 : 1
    }

    /// It writes unbuffered, so that it precedes the question and the progress on standard error.
    private static func printPreview(_ preview: AdminJSON, isEmpty: Bool) {
        func say(_ line: String) { writeAll(printable(line) + "\n", to: 1) }
        for api in preview["apis"].list {
            if let error: String = api["error"].text { say("\(api["api"].cell): cannot be undone: \(error)") }
            let total: Int = ["create", "update", "delete"].reduce(0) { $0 + (api[$1].integer ?? 0) }
            guard total > 0 || api["skip"].integer ?? 0 > 0 else { continue }
            say(
                "\(api["api"].cell): back to revision \(preview["revision"].cell): \(api["create"].cell) to create, "
                    + "\(api["update"].cell) to update, \(api["delete"].cell) to delete, \(api["skip"].cell) to skip"
            )
            for change in api["changes"].list { say("  \(change["action"].cell) \(change["key"].cell)") }
            if total > api["changes"].list.count { say("  and \(total - api["changes"].list.count) more") }
            printSkipped(api)
            for warning in api["warnings"].list { say("  warning: \(warning.cell)") }
        }
        let isBlocked: Bool = preview["apis"].list.contains {
            $0["error"].text != nil || $0["skip"].integer ?? 0 > 0
        }
        if isEmpty { say(isBlocked ? "nothing can be undone" : "nothing to undo") }
    }

    private static func printSkipped(_ api: AdminJSON) {
        let listed: [AdminJSON] = api["skipped"].list
        for key in listed {
            writeAll(printable("  skip \(key["key"].cell): \(key["reason"].cell)") + "\n", to: 1)
        }
        let others: Int = (api["skip"].integer ?? 0) - listed.count
        if others > 0 { writeAll("  and skip \(others) more; raise --limit to list them\n", to: 1) }
    }

    func top() throws -> Int32 {
        _ = try client.send(.GET, "status")
        guard let period: Int64 = Int64(flags["seconds"] ?? "5"), (1...300).contains(period) else {
            throw UsageError(message: "--seconds must be a number from 1 to 300")
        }
        if !wantsJSON { progress("counting requests for \(period) s") }
        let response: AdminJSON = try client.send(
            .GET, "top", ["seconds": flags["seconds"], "limit": flags["limit"]], patienceSeconds: period + 30)
        let seconds: Int = max(1, response["seconds"].integer ?? 1)
        func rates(_ row: AdminJSON) -> [String] {
            ["reads", "writes", "refused"].map { (name: String) -> String in
                let tenths: Int = ((row[name].integer ?? 0) * 10 + seconds / 2) / seconds
                return tenths >= 100 || tenths == 0 ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)"
            }
        }
        show(response) {
            let headings: [String] = ["API", "READS/S", "WRITES/S", "REFUSED/S"]
            if response["clients"].list.isEmpty {
                print("no requests")
            } else {
                printTable(
                    headings + ["ADDRESS", "PRINCIPAL"],
                    response["clients"].list.map {
                        [$0["api"].cell] + rates($0) + [$0["address"].cell, $0["principal"].cell]
                    })
                print("")
                printTable(
                    headings + ["KEY"],
                    response["keys"].list.map { [$0["api"].cell] + rates($0) + [$0["key"].cell] })
            }
            if !response["exact"].isTrue {
                print("There were too many clients or keys to count all, so the rates are lower bounds.")
            }
            for note in response["notes"].list { print(printable(note.cell)) }
        }
        return 0
    }
}
