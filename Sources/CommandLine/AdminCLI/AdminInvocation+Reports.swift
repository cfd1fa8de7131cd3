import AdminAPI
import Glibc
import TextForms

// The commands that change nothing.
extension AdminInvocation {
    func status() throws -> Int32 {
        let status: AdminResponse<AdminStatus> = try client.status()
        show(status.json) {
            guard !status.members.isEmpty else {
                return print(
                    "unavailable: the member waits for the other initial members, which its log names")
            }
            let leader: String = status.leader.map { "leader \(printable($0))" } ?? "no leader"
            print(
                "\(status.health): \(leader), \(status.healthyVoters) of \(status.voters) voters healthy, "
                    + "failure tolerance \(status.failureTolerance), revision \(status.revision)"
            )
            if status.health == "split" {
                print("a second cluster accepts writes too; synod admin doctor names its servers")
            }
            for alarm in status.alarms {
                print("alarm: \(alarm.alarm) on \(printable(alarm.member))")
            }
            if status.migration?.phase != "finished" || status.standby != nil {
                for line in Self.migrationLines(status.migration, status.standby) { print(line) }
            }
            print("")
            printTable(
                ["MEMBER", "ROLE", "STATE", "LAG", "RELEASE", "IN USE", "FILE", "QUOTA", "LAST BACKUP"],
                status.members.map { (member: AdminStatus.Member) -> [String] in
                    [
                        member.label, member.role,
                        member.reachable ? (member.error == nil ? "up" : "up, no report") : "unreachable",
                        member.lag.cell, member.release.cell, member.storeBytesInUse.map(byteSize).cell,
                        member.storeBytes.map(byteSize).cell, member.quotaBytes.map(byteSize).cell,
                        Self.age(of: member.lastBackupUnixSeconds ?? 0),
                    ]
                })
        }
        return status.health == "unavailable" || status.health == "split" ? 1 : 0
    }

    private static func age(of unixSeconds: Int) -> String {
        guard unixSeconds > 0 else { return "-" }
        let seconds: Int = max(0, time(nil) - unixSeconds)
        return
            timeSpan(seconds: seconds) + " ago"
    }

    func doctor() throws -> Int32 {
        let response: AdminResponse<AdminFindings> = try client.request(.GET, "doctor")
        let isForUpgrade: Bool = flags.isTrue("upgrade")
        let findings: [Finding] =
            isForUpgrade
            ? UpgradeCheck.obstacles(try client.status().body, response.findings) : response.findings
        show(isForUpgrade ? ["findings": findings] : response.json) {
            if findings.isEmpty { print(isForUpgrade ? "ready for a rolling upgrade" : "no problems found") }
            for finding in findings {
                print(
                    "\(finding.severity.rawValue): \(printable(finding.problem))\n  \(printable(finding.remedy))"
                )
            }
            for note in response.notes where !isForUpgrade { print("note: \(printable(note))") }
        }
        return findings.contains { $0.severity == .error } ? 1 : 0
    }

    func listMembers() throws -> Int32 {
        let status: AdminResponse<AdminStatus> = try client.status()
        show(["members": status.json[field: "members"]]) {
            printTable(
                ["MEMBER", "ID", "ROLE", "PEER URLS", "CLIENT URLS"],
                status.members.map {
                    [
                        $0.label, $0.id, $0.role, $0.peerURLs.listCell,
                        $0.clientURLs.listCell,
                    ]
                })
        }
        return 0
    }

    func listAlarms() throws -> Int32 {
        let status: AdminResponse<AdminStatus> = try client.status()
        show(["alarms": status.json[field: "alarms"]]) {
            guard !status.alarms.isEmpty else { return print("no alarms") }
            printTable(["ALARM", "MEMBER"], status.alarms.map { [$0.alarm, $0.member] })
        }
        return 0
    }

    func usage() throws -> Int32 {
        let response: AdminResponse<AdminUsage> = try requestLong(
            "usage",
            ["api": operand(0), "prefix": operand(1), "depth": flags["depth"], "limit": flags["limit"]])
        func rows(_ api: AdminUsage.API) -> [[String]] {
            func row(_ keys: Int, _ bytes: Int, _ historyBytes: Int, _ prefix: String) -> [String] {
                [
                    api.api, "\(keys)", byteSize(bytes), api.api == "etcd" ? byteSize(historyBytes) : "-",
                    prefix,
                ]
            }
            return [row(api.keys, api.bytes, api.historyBytes, "(total)")]
                + api.prefixes.map {
                    row($0.keys, $0.bytes, $0.historyBytes, $0.prefix.isEmpty ? "(no prefix)" : $0.prefix)
                }
        }
        show(response.json) {
            printTable(["API", "KEYS", "SIZE", "HISTORY", "PREFIX"], response.apis.flatMap(rows))
            for api in response.apis where api.truncated {
                let bound: String = api.exact ? "" : ", and their sizes are lower bounds"
                print("Only the largest prefixes of \(api.api) are listed\(bound).")
            }
        }
        return 0
    }

    func locks() throws -> Int32 {
        let response: AdminResponse<AdminLocks> = try requestLong(
            "locks", ["api": operand(0), "prefix": operand(1), "limit": flags["limit"]])
        show(response.json) {
            let rows: [[String]] = response.locks.flatMap(Self.rows(ofLock:))
            if rows.isEmpty {
                print("no locks")
            } else {
                printTable(["API", "LOCK", "STATE", "TOKEN", "OWNER"], rows)
            }
            if response.truncated {
                print("There are more locks. Name an API and a prefix, or raise --limit.")
            }
            for blocker in response.chubbyBlockers {
                let writes: String =
                    blocker.path.map { "a write to \($0)" } ?? "all writes after a fail-over"
                print(
                    printable(
                        "Chubby \(blocker.owner) has held up \(writes) for \(blocker.waitedMilliseconds) ms."
                    ))
            }
            for note in response.notes { print(printable(note)) }
        }
        return 0
    }

    private static func rows(ofLock lock: AdminLocks.Lock) -> [[String]] {
        func rows(_ listed: [AdminLocks.Contender], of count: Int, _ state: String) -> [[String]] {
            let rows: [[String]] = listed.map {
                [lock.api, lock.name, state + ($0.shared ? " (shared)" : ""), $0.fencingToken.cell, $0.owner]
            }
            return rows
                + (count > listed.count
                    ? [[lock.api, lock.name, state, "-", "\(count - listed.count) more"]] : [])
        }
        return rows(lock.holders, of: lock.holderCount, "holds")
            + rows(lock.waiters, of: lock.waiterCount ?? 0, "waits")
    }
}
