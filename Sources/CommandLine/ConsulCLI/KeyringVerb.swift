import CommandSupport
import ConsulDialect
import NIOHTTP1

/// `consul keyring`.
enum KeyringVerb {
    private static let changes: [(flag: String, method: HTTPMethod, progress: String)] = [
        ("install", .POST, "Installing new"), ("use", .PUT, "Changing primary"),
        ("remove", .DELETE, "Removing"),
    ]

    static let verb = ConsulVerb(
        name: "keyring", abstract: "List and rotate the gossip encryption keys.",
        details: """
            To rotate the key of HashiCorp's agents, install the new key, use it, and remove the old \
            key. Make each change in the servers' configuration first. See docs/migrating/consul.md.
            """,
        flags: [
            .option("list", .bool, "List the keys, with the number of agents that have each."),
            .option("list-primary", .bool, "List the keys with which the agents encrypt."),
            .option("install", .text, "Key to distribute to all agents."),
            .option("use", .text, "Installed key with which all agents are to encrypt."),
            .option("remove", .text, "Key to remove from all agents. The primary key cannot be removed."),
            .option("relay-factor", .unsigned, "Number of agents that also relay each response, up to 5."),
            .option("local-only", .bool, "List only the keys of this datacenter."),
        ], body: run)

    private static func run(_ line: VerbLine, _ caller: ConsulCaller) throws {
        try line.refuse(beyond: 0, "0")
        let wanted = changes.filter { line.text($0.flag) != nil }
        guard wanted.count + ["list", "list-primary"].count(where: line.isTrue) == 1 else {
            throw UsageError(message: "Use exactly one of -list, -list-primary, -install, -use and -remove")
        }
        guard wanted.isEmpty || !line.isTrue("local-only") else {
            throw UsageError(message: "-local-only needs -list or -list-primary")
        }
        var query: [(String, String)] = line.texts("relay-factor").suffix(1).map { ("relay-factor", $0) }
        if let change = wanted.first {
            let body: JSONValue = .object(["Key": .text(try line.required(change.flag))])
            writeAll("==> \(change.progress) gossip encryption key...\n", to: 1)
            _ = try caller.ask("operator/keyring", change.method, query, body: body.encoded(), doing: "error")
            return
        }
        if line.isTrue("local-only") { query.append(("local-only", "true")) }
        writeAll(
            "==> Gathering installed \(line.isTrue("list") ? "" : "primary ")encryption keys...\n", to: 1)
        for pool in try caller.json("operator/keyring", query, doing: "error").elements {
            var text: String =
                pool["WAN"] == .flag(true) ? "\nWAN:\n" : "\n\(pool.string("Datacenter")) (LAN):\n"
            for message in pool["Messages"]?.fields ?? [] {
                text += "  ===> \(message.name): \(message.value.word)\n"
            }
            let keys: JSONValue = pool[line.isTrue("list") ? "Keys" : "PrimaryKeys"] ?? .null
            for key in keys.fields {
                text += "  \(key.name) [\(keys.string(key.name))/\(pool.string("NumNodes"))]\n"
            }
            writeAll(text, to: 1)
        }
    }
}
