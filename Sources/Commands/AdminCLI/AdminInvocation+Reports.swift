import AdminAPI
import Glibc
import TextForms

// The commands that change nothing.
extension AdminInvocation {
    func status() throws -> Int32 {
        let status: AdminJSON = try client.send(.GET, "status")
        show(status) {
            guard !status["members"].list.isEmpty else {
                return print(
                    "unavailable: the member waits for the other initial members, which its log names")
            }
            let leader: String = status["leader"].text.map { "leader \(printable($0))" } ?? "no leader"
            print(
                "\(status["health"].cell): \(leader), \(status["healthyVoters"].cell) of \(status["voters"].cell) voters healthy, "
                    + "failure tolerance \(status["failureTolerance"].cell), revision \(status["revision"].cell)"
            )
            for alarm in status["alarms"].list {
                print("alarm: \(alarm["alarm"].cell) on \(printable(alarm["member"].cell))")
            }
            if status["migration"]["phase"].text != "finished" || status["standby"] != .null {
                for line in Self.migrationLines(status) { print(line) }
            }
            print("")
            printTable(
                ["MEMBER", "ROLE", "STATE", "LAG", "RELEASE", "IN USE", "FILE", "QUOTA", "LAST BACKUP"],
                status["members"].list.map { (member: AdminJSON) -> [String] in
                    [
                        member.memberLabel, member["role"].cell,
                        member["reachable"].isTrue ? "up" : "unreachable",
                        member["lag"].cell, member["release"].cell, member["storeBytesInUse"].sizeCell,
                        member["storeBytes"].sizeCell, member["quotaBytes"].sizeCell,
                        Self.age(of: member["lastBackupUnixSeconds"].integer ?? 0),
                    ]
                })
        }
        return status["health"].text == "unavailable" ? 1 : 0
    }

    private static func age(of unixSeconds: Int) -> String {
        guard unixSeconds > 0 else { return "-" }
        let seconds: Int = max(0, time(nil) - unixSeconds)
        return
            (seconds < 120 ? "\(seconds) s" : seconds < 7200 ? "\(seconds / 60) min" : "\(seconds / 3600) h")
            + " ago"
    }

    func doctor() throws -> Int32 {
        let response: AdminJSON = try client.send(.GET, "doctor")
        let findings: [AdminJSON] = response["findings"].list
        show(response) {
            if findings.isEmpty { print("no problems found") }
            for finding in findings {
                print(
                    "\(finding["severity"].cell): \(printable(finding["problem"].cell))\n  \(printable(finding["remedy"].cell))"
                )
            }
        }
        return findings.contains { $0["severity"].text == "error" } ? 1 : 0
    }

    func listMembers() throws -> Int32 {
        let members: [AdminJSON] = try client.send(.GET, "status")["members"].list
        show(["members": members]) {
            printTable(
                ["MEMBER", "ID", "ROLE", "PEER URLS", "CLIENT URLS"],
                members.map {
                    [
                        $0.memberLabel, $0["id"].cell, $0["role"].cell, $0["peerURLs"].listCell,
                        $0["clientURLs"].listCell,
                    ]
                })
        }
        return 0
    }

    func listAlarms() throws -> Int32 {
        let alarms: [AdminJSON] = try client.send(.GET, "status")["alarms"].list
        show(["alarms": alarms]) {
            guard !alarms.isEmpty else { return print("no alarms") }
            printTable(["ALARM", "MEMBER"], alarms.map { [$0["alarm"].cell, $0["member"].cell] })
        }
        return 0
    }

    func usage() throws -> Int32 {
        let response: AdminJSON = try sendLong(
            "usage",
            ["api": operand(0), "prefix": operand(1), "depth": flags["depth"], "limit": flags["limit"]])
        let apis: [AdminJSON] = response["apis"].list
        func row(_ api: AdminJSON, _ amounts: AdminJSON, _ prefix: String) -> [String] {
            let history: String = api["api"].text == "etcd" ? amounts["historyBytes"].sizeCell : "-"
            return [api["api"].cell, amounts["keys"].cell, amounts["bytes"].sizeCell, history, prefix]
        }
        show(response) {
            printTable(
                ["API", "KEYS", "SIZE", "HISTORY", "PREFIX"],
                apis.flatMap { (api: AdminJSON) -> [[String]] in
                    [row(api, api, "(total)")]
                        + api["prefixes"].list.map {
                            row(api, $0, $0["prefix"].cell.isEmpty ? "(no prefix)" : $0["prefix"].cell)
                        }
                })
            for api in apis where api["truncated"].isTrue {
                let bound: String = api["exact"].isTrue ? "" : ", and their sizes are lower bounds"
                print("Only the largest prefixes of \(api["api"].cell) are listed\(bound).")
            }
        }
        return 0
    }

    func locks() throws -> Int32 {
        let response: AdminJSON = try sendLong(
            "locks", ["api": operand(0), "prefix": operand(1), "limit": flags["limit"]])
        show(response) {
            let rows: [[String]] = response["locks"].list.flatMap(Self.rows(ofLock:))
            if rows.isEmpty {
                print("no locks")
            } else {
                printTable(["API", "LOCK", "STATE", "TOKEN", "OWNER"], rows)
            }
            if response["truncated"].isTrue {
                print("There are more locks. Name an API and a prefix, or raise --limit.")
            }
            for blocker in response["chubbyBlockers"].list {
                let writes: String =
                    blocker["path"].text.map { "a write to \($0)" } ?? "all writes after a fail-over"
                print(
                    printable(
                        "Chubby \(blocker["owner"].cell) has held up \(writes) for \(blocker["waitedMilliseconds"].cell) ms."
                    ))
            }
            for note in response["notes"].list { print(printable(note.cell)) }
        }
        return 0
    }

    private static func rows(ofLock lock: AdminJSON) -> [[String]] {
        let name: [String] = [lock["api"].cell, lock["name"].cell]
        return [("holder", "holds"), ("waiter", "waits")].flatMap {
            (kind: String, state: String) -> [[String]] in
            let listed: [AdminJSON] = lock[kind + "s"].list
            let omitted: Int = (lock[kind + "Count"].integer ?? 0) - listed.count
            let rows: [[String]] = listed.map {
                name + [
                    state + ($0["shared"].isTrue ? " (shared)" : ""), $0["fencingToken"].cell,
                    $0["owner"].cell,
                ]
            }
            return rows + (omitted > 0 ? [name + [state, "-", "\(omitted) more"]] : [])
        }
    }
}
