import CommandSupport
import ConsulDialect
import TextForms

/// What operators do with a server, and with the members of its cluster.
enum ServerVerbs {
    /// The settings of `autopilot`, with the flag that sets each.
    private static let settings: [(field: String, flag: String, kind: ServerFlag.Kind)] = [
        ("CleanupDeadServers", "cleanup-dead-servers", .bool),
        ("LastContactThreshold", "last-contact-threshold", .duration),
        ("MaxTrailingLogs", "max-trailing-logs", .unsigned),
        ("MinQuorum", "min-quorum", .unsigned),
        ("ServerStabilizationTime", "server-stabilization-time", .duration),
        ("RedundancyZoneTag", "redundancy-zone-tag", .text),
        ("DisableUpgradeMigration", "disable-upgrade-migration", .bool),
        ("UpgradeVersionTag", "upgrade-version-tag", .text),
    ]

    static let all: [ConsulVerb] = [
        ConsulVerb(
            name: "operator raft list-peers", abstract: "List the servers that agree on the log.",
            body: listPeers),
        ConsulVerb(
            name: "operator raft remove-peer", abstract: "Remove a server from those that agree.",
            flags: [.option("address", .text, "Its HOST:PORT."), .option("id", .text, "Its id.")],
            body: removePeer),
        ConsulVerb(name: "operator autopilot get-config", abstract: "Print how dead servers are dealt with.")
        { _, caller in
            let found = try caller.json("operator/autopilot/configuration")
            for setting in settings {
                let text = found.string(setting.field)
                writeAll("\(setting.field) = \(setting.kind == .text ? "\"\(text)\"" : text)\n", to: 1)
            }
        },
        ConsulVerb(
            name: "operator autopilot set-config", abstract: "Change it.",
            flags: settings.map { .option($0.flag, $0.kind, "\($0.field).") }, body: setConfiguration),
        ConsulVerb(name: "leave", abstract: "End a server as its operator would.") { _, caller in
            _ = try caller.ask("agent/leave", .PUT, doing: "Error leaving")
            writeAll("Graceful leave complete\n", to: 1)
        },
        ConsulVerb(name: "reload", abstract: "Let a server read its files again.") { _, caller in
            _ = try caller.ask("agent/reload", .PUT, doing: "Error reloading")
            writeAll("Configuration reload triggered\n", to: 1)
        },
        ConsulVerb(
            name: "force-leave", form: "NODE", abstract: "Say that a member that has failed is gone.",
            flags: [.option("prune", .bool, "Forget it altogether.")]
        ) { line, caller in
            guard line.words.count == 1 else {
                throw UsageError(message: "A single node name must be specified.")
            }
            _ = try caller.ask(
                "agent/force-leave/\(ConsulCaller.escaped(line.words[0], keeping: ""))", .PUT,
                line.has("prune") ? [("prune", "1")] : [], doing: "Error force leaving")
        },
    ]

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
                case .bool: .flag(GoSyntax.bool(text) == true)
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
