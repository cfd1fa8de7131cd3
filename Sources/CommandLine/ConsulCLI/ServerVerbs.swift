import CommandSupport
import ConsulDialect
import TextForms

/// What operators do with a server, and with the members of its cluster.
enum ServerVerbs {
    /// The settings of `autopilot`, with the flag that sets each.
    private static let settings: [(field: String, flag: String, kind: ServerFlag.Kind, help: String)] = [
        (
            "CleanupDeadServers", "cleanup-dead-servers", .bool,
            "Whether to remove failed servers automatically."
        ),
        (
            "LastContactThreshold", "last-contact-threshold", .duration,
            "Longest time that a healthy server may go without contact with the leader."
        ),
        (
            "MaxTrailingLogs", "max-trailing-logs", .unsigned,
            "Most log entries by which a healthy server may trail the leader."
        ),
        ("MinQuorum", "min-quorum", .unsigned, "Fewest servers to keep when failed servers are removed."),
        (
            "ServerStabilizationTime", "server-stabilization-time", .duration,
            "Time for which a new server must be healthy before it becomes a voter."
        ),
        (
            "RedundancyZoneTag", "redundancy-zone-tag", .text,
            "Node metadata key that names a server's redundancy zone."
        ),
        (
            "DisableUpgradeMigration", "disable-upgrade-migration", .bool,
            "Whether to turn off automated upgrade migrations."
        ),
        (
            "UpgradeVersionTag", "upgrade-version-tag", .text,
            "Node metadata key that overrides a server's version in upgrade migrations."
        ),
    ]

    static let all: [ConsulVerb] = [
        ConsulVerb(
            name: "operator raft list-peers", abstract: "List the servers and their roles in consensus.",
            body: listPeers),
        ConsulVerb(
            name: "operator raft remove-peer", abstract: "Remove a server from the cluster.",
            details: """
                Select the server with either -address or -id, as consul operator raft list-peers \
                prints them.
                """,
            flags: [
                .option("address", .text, "Peer address of the server to remove, as HOST:PORT."),
                .option("id", .text, "ID of the server to remove."),
            ],
            body: removePeer),
        ConsulVerb(
            name: "operator autopilot get-config", abstract: "Print the Autopilot configuration.",
            details: "It decides when dead servers are removed and new ones get their votes."
        ) { _, caller in
            let found = try caller.json("operator/autopilot/configuration")
            for setting in settings {
                let text = found.string(setting.field)
                writeAll("\(setting.field) = \(setting.kind == .text ? "\"\(text)\"" : text)\n", to: 1)
            }
        },
        ConsulVerb(
            name: "operator autopilot set-config", abstract: "Change the Autopilot configuration.",
            details: "It overrides the servers' files. The settings for zones and upgrades have no effect.",
            flags: settings.map { .option($0.flag, $0.kind, $0.help) }, body: setConfiguration),
        ConsulVerb(
            name: "leave", abstract: "Leave the cluster and shut down the agent.",
            details: """
                The agent joins again when you restart it. The last voter remains a member, and so does \
                a server that synod serve has started; remove that one with synod leave.
                """
        ) { _, caller in
            _ = try caller.ask("agent/leave", .PUT, doing: "Error leaving")
            writeAll("Graceful leave complete\n", to: 1)
        },
        ConsulVerb(
            name: "force-leave", form: "NODE",
            abstract: "Remove a failed client agent or server from the cluster.",
            flags: [
                .option("prune", .bool, "Also remove the node from the member list, which Synod always does.")
            ]
        ) { line, caller in
            guard line.words.count == 1 else { throw UsageError(message: "Name exactly one node") }
            _ = try caller.ask(
                "agent/force-leave/\(ConsulCaller.escaped(line.words[0], keeping: ""))", .PUT,
                line.isTrue("prune") ? [("prune", "")] : [], doing: "Error force leaving")
        },
        ConsulVerb(
            name: "reload", abstract: "Reload the services and checks in the agent's configuration files.",
            details: """
                If a file is invalid, the command fails and nothing changes. Other settings need a restart, \
                and the agent's log names those that have changed.
                """
        ) { _, caller in
            _ = try caller.ask("agent/reload", .PUT, doing: "Error reloading")
            writeAll("Configuration reload triggered\n", to: 1)
        },
        ConsulVerb(
            name: "join", form: "ADDRESS...", abstract: "Tell the agent the addresses of servers.",
            details: """
                A client agent uses the servers from then on. A server that has no cluster yet bootstraps \
                or joins one with them. A member of a cluster invites servers that have none.
                """, body: join),
    ]

    private static func join(_ line: VerbLine, _ caller: ConsulCaller) throws {
        guard !line.words.isEmpty else {
            throw UsageError(message: "At least one address to join must be specified.")
        }
        let joined: Int = line.words.count { (address: String) in
            do {
                _ = try caller.ask(
                    "agent/join/\(ConsulCaller.escaped(address, keeping: ":"))", .PUT,
                    doing: "Error joining address '\(address)'")
                return true
            } catch {
                writeAll(((error as? UsageError)?.message ?? "\(error)") + "\n", to: 2)
                return false
            }
        }
        guard joined > 0 else { throw UsageError(message: "Failed to join any nodes.") }
        writeAll("Successfully joined cluster by contacting \(joined) nodes.\n", to: 1)
    }

    private static func listPeers(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let found = try caller.json("operator/raft/configuration", doing: "Error getting peers")
        let rows = (found["Servers"]?.elements ?? []).map { server in
            [
                server.string("Node"), server.string("ID"), server.string("Address"),
                server.string("Leader") == "true" ? "leader" : "follower", server.string("Voter"),
                server.string("ProtocolVersion"),
            ]
        }
        writeAll(columns([["Node", "ID", "Address", "State", "Voter", "RaftProtocol"]] + rows), to: 1)
    }

    private static func removePeer(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let failure = "Error removing peer"
        let given = ["address", "id"].compactMap { flag in line.text(flag).map { (flag, $0) } }.filter {
            !$0.1.isEmpty
        }
        guard let whom = given.first else {
            throw UsageError(message: "\(failure): an address or id is required for the peer to remove")
        }
        guard given.count == 1 else {
            throw UsageError(message: "\(failure): cannot remove a peer by both address and id")
        }
        _ = try caller.ask("operator/raft/peer", .DELETE, [whom], doing: failure)
        writeAll("Removed peer with \(whom.0) \"\(whom.1)\"\n", to: 1)
    }

    private static func setConfiguration(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let path = "operator/autopilot/configuration"
        let known = try caller.json(path)
        let changed = known.fields.map { member -> JSONValue.Member in
            guard let setting = settings.first(where: { $0.field == member.name }),
                let text = line.text(setting.flag)
            else { return member }
            let value: JSONValue =
                switch setting.kind {
                case .bool: .flag(line.isTrue(setting.flag))
                case .unsigned: .number(text)
                default: .text(text)
                }
            return .init(name: member.name, value: value)
        }
        let reply = try caller.ask(
            path, .PUT, [("cas", known.string("ModifyIndex"))], body: JSONValue.members(changed).encoded(),
            doing: "Error setting Autopilot configuration")
        guard reply.text.hasPrefix("true") else {
            throw UsageError(message: "Configuration could not be atomically updated, please try again")
        }
        writeAll("Configuration updated!\n", to: 1)
    }
}
