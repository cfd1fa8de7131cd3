import AdminAPI
import CommandSupport
import Coordination
import TextForms

// The commands that change the cluster, and the backup.
extension AdminInvocation {
    /// Changes one member, and says what has become of it.
    func change(_ route: String, _ parameters: [String: String?], done: String) throws -> Int32 {
        let response: AdminResponse<ChangedMember> = try client.request(.POST, route, parameters)
        show(response.json) { print("\(printable(response.member)) \(done)") }
        return 0
    }

    func addMember() throws -> Int32 {
        let name: String = operands[0]
        guard !name.isEmpty, !name.contains(where: { "=,".contains($0) || $0.isWhitespace }) else {
            throw UsageError(
                message: "a member's name cannot be empty, or contain a space, a comma or an equals sign",
                exitCode: 2)
        }
        guard try !client.status().members.contains(where: { $0.name == name })
        else {
            throw UsageError(
                message:
                    "the cluster already has a member named \(name); remove it first, or choose another name")
        }
        let response: AdminResponse<AddedMember> = try client.request(
            .POST, "members/add", ["peer-urls": operands[1], "learner": "\(flags.isTrue("learner"))"])
        show(response.json) {
            let others: [String] = response.otherMembers.flatMap { (member: AddedMember.Other) in
                member.peerURLs.map { "\(member.name)=\($0)" }
            }
            let cluster: [String] = others + response.peerURLs.map { "\(name)=\($0)" }
            print(
                "added member \(response.id). Start it with an empty data directory and these flags:")
            print("  --name=\(name)\n  --initial-cluster-state=existing")
            print("  --initial-advertise-peer-urls=\(response.peerURLs.listCell)")
            print("  --initial-cluster=\(printable(cluster.joined(separator: ",")))")
        }
        return 0
    }

    func transferLeadership() throws -> Int32 {
        let response: AdminResponse<TransferredLeadership> = try client.request(
            .POST, "leader/transfer", ["member": operand(0)], patienceSeconds: 40)
        show(response.json) { print("\(printable(response.leader)) is the leader") }
        return 0
    }

    func clearAlarm() throws -> Int32 {
        if operands[0].uppercased() == "CORRUPT" {
            try confirm(
                "Members may hold different data, and will serve it once the alarm is cleared. Clear it?")
        }
        let response: AdminResponse<ClearedAlarms> = try client.request(
            .POST, "alarms/clear", ["alarm": operands[0]])
        show(response.json) {
            let alarm: String = response.alarm
            print(
                response.cleared == 0
                    ? "no \(alarm) alarm is raised" : "cleared the \(alarm) alarm")
            for member in response.membersOverQuota {
                print(
                    "warning: \(printable(member)) is still over its quota, so the alarm may return; delete data and "
                        + "run synod admin defrag")
            }
            for member: String in response.membersWithFullDisk {
                print(
                    "warning: \(printable(member)) is still out of disk space, so the alarm may return; free or add "
                        + "space on its machine")
            }
        }
        return 0
    }

    func compact() throws -> Int32 {
        let revision: String = operand(0).map { "revision \($0)" } ?? "the current revision"
        try confirm("Discard etcd's history before \(revision)? Clients can then no longer read or watch it.")
        let response: AdminResponse<CompactedHistory> = try requestLong(
            "compact", ["revision": operand(0)], isChange: true)
        show(response.json) {
            print("the history is compacted up to revision \(response.compactRevision)")
        }
        return 0
    }

    func defragment() throws -> Int32 {
        try forMembers(named: operand(0)) { (member: String, label: String) in
            progress("defragmenting \(label)")
            return try client.request(
                .POST, "defrag", ["member": member], patienceSeconds: Self.longPatienceSeconds)
        } describe: { (store: DefragmentedStore) in
            "the store file went from \(byteSize(store.storeBytesBefore)) to \(byteSize(store.storeBytes))"
        }
    }

    func setLogLevel() throws -> Int32 {
        try forMembers(named: operand(1)) { (member: String, _: String) in
            try client.request(.POST, "log-level", ["member": member, "level": operands[0]])
        } describe: { (changed: ChangedLogLevel) in
            "the log level is \(changed.level)"
        }
    }

    /// Runs `body` for one member or for each in turn. A member that fails does not stop the others.
    private func forMembers<Body: AdminMessage>(
        named name: String?, _ body: (_ member: String, _ label: String) throws -> AdminResponse<Body>,
        describe: (Body) -> String
    ) throws -> Int32 {
        let all: [(String, String)] = try client.status().members.map { ($0.id, $0.label) }
        var (results, exitCode): ([JSONValue], Int32) = ([], 0)
        for (member, label) in name.map({ [($0, $0)] }) ?? all {
            do {
                let result: AdminResponse<Body> = try body(member, label)
                results.append(["member": label, "result": result.json])
                if !wantsJSON { writeAll(printable("\(label): \(describe(result.body))") + "\n", to: 1) }
            } catch let failure as AdminFailure {
                results.append(["member": label, "error": failure.message])
                progress("synod admin: \(failure.message)")
                exitCode = 1
            }
        }
        show(["members": results]) {}
        return exitCode
    }

    func backup() throws -> Int32 {
        guard !wantsJSON else {
            throw UsageError(
                message: "backup prints no JSON; run synod backup verify --json on the file", exitCode: 2)
        }
        let file = try BackupFile(operands[0], keys: try BackupKeys(path: flags[BackupKeys.flagName]))
        do {
            try client.stream(
                .GET, "backup", ["stale": flags.isTrue("stale") ? "true" : nil], patienceSeconds: 60,
                into: file.write)
            try file.finish()
        } catch {
            file.discard()
            throw (error as? CheckpointError).map {
                UsageError(message: "the backup failed verification: the data is \($0)")
            } ?? error
        }
        return 0
    }
}
