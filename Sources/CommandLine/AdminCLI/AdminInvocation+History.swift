import AdminAPI
import CommandSupport
import TextForms

// `history`, `undo` and `top`.
extension AdminInvocation {
    func history() throws -> Int32 {
        guard (operand(0) == nil) != (flags["prefix"] == nil) else {
            throw UsageError(
                message: "usage: synod admin history KEY, or synod admin history --prefix=PREFIX", exitCode: 2
            )
        }
        let response: AdminResponse<AdminHistory> = try requestLong(
            "history",
            [
                "key": operand(0), "prefix": flags["prefix"], "api": flags["api"], "limit": flags["limit"],
                "before": flags["before"],
            ])
        show(response.json) {
            let changes: [AdminHistory.Change] = response.changes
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
            if response.truncated {
                print(
                    "For earlier changes, add --before=\(changes.last?.revision.description ?? "") or raise --limit."
                )
            } else if response.completeAfterRevision > 1 {
                let since: String = response.completeSince.map { " (\($0))" } ?? ""
                print(
                    "This member's history is complete after revision \(response.completeAfterRevision)\(since)."
                )
            }
            for note in response.notes { print(printable(note)) }
        }
        return 0
    }

    private static func row(ofChange change: AdminHistory.Change) -> [String] {
        let kind: String = change.kind == "key" ? "" : change.kind + " "
        let others: String = change.count > 1 ? " and \(change.count - 1) more" : ""
        return [
            change.time, "\(change.revision)", change.api, change.principal.cell, change.address.cell,
            change.action, kind + change.key + others,
        ]
    }

    func undo() throws -> Int32 {
        let (key, single): (String?, String?) = (operand(0), flags["revision"])
        guard (single == nil) != (flags["to"] == nil), key == nil || flags["prefix"] == nil,
            single != nil || key != nil || flags["prefix"] != nil
        else {
            throw UsageError(
                message:
                    "usage: synod admin undo --prefix=PREFIX --to=REVISION|TIME, with KEY in place of --prefix for one key, "
                    + "or synod admin undo --revision=REVISION", exitCode: 2)
        }
        let common: [String: String?] = [
            "prefix": flags["prefix"], "key": key, "only-revision": single,
            "deleted-only": "\(flags.isTrue("deleted-only"))",
            "limit": flags["limit"],
        ]
        var parameters: [String: String?] = common
        parameters["api"] = flags["api"]
        switch try flags["to"].map({ try PointInTime($0) }) {
        case .revision(let revision)?: parameters["revision"] = "\(revision)"
        case .time(let time)?: parameters["time"] = "\(time)"
        case nil: break
        }
        switch try flags["until"].map({ try PointInTime($0) }) {
        case .revision(let revision)?: parameters["until"] = "\(revision)"
        case .time(let time)?: parameters["until-time"] = "\(time)"
        case nil: break
        }
        let preview: AdminResponse<AdminUndoPreview> = try requestLong("undo/preview", parameters)
        var (pending, untouched, exitCode): ([AdminUndo], [JSONValue], Int32) = ([], [], 0)
        for (api, json) in zip(preview.apis, preview.json[field: "apis"].list) {
            if case .refused = api { exitCode = 1 }
            if case .planned(let plan) = api, plan.valuesNotKept > 0 { exitCode = 1 }
            if case .planned(let plan) = api, !plan.changes.isEmpty {
                pending.append(plan)
            } else {
                untouched.append(json)
            }
        }
        if !wantsJSON { Self.printPreview(preview.body, isEmpty: pending.isEmpty) }
        guard !flags.isTrue("dry-run"), !pending.isEmpty else {
            show(preview.json) {}
            return exitCode
        }
        try confirm("Write these changes?")
        let wayBack: String =
            single != nil
            ? "To take this undo back, undo its revisions, which follow \(preview.previewed)."
            : "To take this undo back, run it again with --to=\(preview.previewed)"
                + ["deleted-only", "until"].filter { flags[$0] != nil }.map { " and without --\($0)" }
                .joined() + "."
        // It comes first, because the command may be interrupted.
        if !wantsJSON { writeAll(wayBack + "\n", to: 1) }
        let revisions: [String: String?] = [
            "revision": single == nil ? "\(preview.revision)" : nil, "previewed": "\(preview.previewed)",
            "until": preview.until.map { "\($0)" },
        ]
        let results: [JSONValue] = try pending.map { (planned: AdminUndo) in
            progress("undoing the changes in \(planned.api)")
            var parameters: [String: String?] = common.merging(revisions) { $1 }
            parameters["api"] = planned.api
            let result: AdminResponse<AdminUndo> = try client.request(
                .POST, "undo", parameters, patienceSeconds: Self.longPatienceSeconds)
            if result.valuesNotKept > 0 { exitCode = 1 }
            guard !wantsJSON else { return result.json }
            if result.skip != planned.skip { Self.printSkipped(result.body) }
            for warning in result.warnings where !planned.warnings.contains(warning) {
                writeAll(printable("  warning: \(warning)") + "\n", to: 1)
            }
            writeAll(
                "\(planned.api): \(result.create) created, \(result.update) updated, \(result.delete) deleted, \(result.skip) skipped\n",
                to: 1)
            return result.json
        }
        show(["revision": preview.revision, "previewed": preview.previewed, "apis": results + untouched]) {}
        return exitCode
    }

    /// It writes unbuffered, so that it precedes the question and the progress on standard error.
    private static func printPreview(_ preview: AdminUndoPreview, isEmpty: Bool) {
        func say(_ line: String) { writeAll(printable(line) + "\n", to: 1) }
        var isBlocked: Bool = false
        for api in preview.apis {
            switch api {
            case .refused(let refusal):
                say("\(refusal.api): cannot be undone: \(refusal.error)")
                isBlocked = true
            case .planned(let plan):
                let total: Int = plan.create + plan.update + plan.delete
                guard total > 0 || plan.skip > 0 else { continue }
                say(
                    "\(plan.api): back to revision \(preview.revision): \(plan.create) to create, "
                        + "\(plan.update) to update, \(plan.delete) to delete, \(plan.skip) to skip")
                for change in plan.changes { say("  \(change.action) \(change.key)") }
                if total > plan.changes.count { say("  and \(total - plan.changes.count) more") }
                printSkipped(plan)
                for warning in plan.warnings { say("  warning: \(warning)") }
                if plan.skip > 0 { isBlocked = true }
            }
        }
        if isEmpty { say(isBlocked ? "nothing can be undone" : "nothing to undo") }
    }

    private static func printSkipped(_ undo: AdminUndo) {
        for key in undo.skipped { writeAll(printable("  skip \(key.key): \(key.reason)") + "\n", to: 1) }
        let others: Int = undo.skip - undo.skipped.count
        if others > 0 { writeAll("  and skip \(others) more; raise --limit to list them\n", to: 1) }
    }

    func top() throws -> Int32 {
        _ = try client.send(.GET, "status")
        let period: Int64 = try flags.integer("seconds", in: 1...300, default: 5)
        if !wantsJSON { progress("counting requests for \(period) s") }
        let response: AdminResponse<AdminTop> = try client.request(
            .GET, "top", ["seconds": flags["seconds"], "limit": flags["limit"]], patienceSeconds: period + 30)
        let seconds: Int = max(1, response.seconds)
        func rates(_ row: some RequestCounts) -> [String] {
            [row.reads, row.writes, row.refused].map { (count: Int) -> String in
                let tenths: Int = (count * 10 + seconds / 2) / seconds
                return tenths >= 100 || tenths == 0 ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)"
            }
        }
        show(response.json) {
            let headings: [String] = ["API", "READS/S", "WRITES/S", "REFUSED/S"]
            if response.clients.isEmpty {
                print("no requests")
            } else {
                printTable(
                    headings + ["ADDRESS", "PRINCIPAL"],
                    response.clients.map {
                        [$0.api] + rates($0) + [$0.address, $0.principal.cell]
                    })
                print("")
                printTable(
                    headings + ["KEY"],
                    response.keys.map { [$0.api] + rates($0) + [$0.key] })
            }
            if !response.exact {
                print("There were too many clients or keys to count all, so the rates are lower bounds.")
            }
            for note in response.notes { print(printable(note)) }
        }
        return 0
    }
}
