import CommandSupport
import ConsulDialect

/// What looks at members, nodes and services, and tells them something.
enum CatalogVerbs {
    static let all: [ConsulVerb] = [
        ConsulVerb(
            name: "members", abstract: "List the members of the cluster.",
            flags: [
                .option("detailed", .bool, "Show each member's tags."),
                .option("status", .text, "List only members whose status matches this regular expression."),
                .option("wan", .bool, "List the WAN members, whose names have the form NODE.DATACENTER."),
                .option("segment", .text, "Ignored, because Synod has no network segments."),
            ], body: members),
        ConsulVerb(name: "catalog datacenters", abstract: "List the datacenters.") { _, caller in
            for name in try caller.json("catalog/datacenters").elements { writeAll(name.word + "\n", to: 1) }
        },
        ConsulVerb(
            name: "catalog nodes", abstract: "List the nodes.",
            flags: [
                .option("detailed", .bool, "Also show full node IDs, tagged addresses and metadata."),
                .option("filter", .text, "List only nodes that match this filter expression."),
                .option(
                    "near", .text,
                    """
                    Sort by estimated round-trip time from this node, or from the agent's node for _agent. \
                    Synod uses only the coordinates that clients have stored.
                    """),
                .option(
                    "node-meta", .text, "List only nodes with this metadata, as KEY=VALUE. Can be repeated."),
                .option("service", .text, "List only nodes that provide the service with this name."),
            ], body: nodes),
        ConsulVerb(
            name: "catalog services", abstract: "List the services.",
            flags: [
                .option("node", .text, "List only the services of the node with this name."),
                .option(
                    "node-meta", .text,
                    """
                    List only the services of nodes with this metadata, as KEY=VALUE. Can be repeated.
                    """),
                .option("tags", .bool, "Also show each service's tags."),
            ], body: services),
        ConsulVerb(
            name: "event", form: "[PAYLOAD]", abstract: "Fire a user event.",
            flags: [
                .option("name", .text, "Name of the event. Required."),
                .option("node", .text, "Deliver only to nodes whose name matches this regular expression."),
                .option(
                    "service", .text,
                    """
                    Deliver only to nodes with a service whose name matches this regular expression.
                    """),
                .option(
                    "tag", .text,
                    """
                    Deliver only to nodes where the service has a tag that matches this regular \
                    expression. Requires -service.
                    """),
            ], body: event),
        ConsulVerb(name: "info", abstract: "Print the agent's runtime statistics.") { _, caller in
            for part in try caller.json("agent/self")["Stats"]?.fields.sorted(by: { $0.name < $1.name }) ?? []
            {
                let values = part.value.fields.sorted { $0.name < $1.name }
                let lines = values.map { "\t\($0.name) = \(part.value.string($0.name))\n" }.joined()
                writeAll("\(part.name):\n\(lines)", to: 1)
            }
        },
    ]

    private static func members(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let statuses = ["none", "alive", "leaving", "left", "failed"]
        let expression: Regex<AnyRegexOutput>
        do { expression = try Regex(line.text("status") ?? "") } catch {
            throw UsageError(message: "Failed to compile status regexp: \(line.text("status") ?? "")")
        }
        let found = try caller.json("agent/members", line.isTrue("wan") ? [("wan", "1")] : []).elements
        let rows = found.map {
            member -> (name: String, address: String, status: String, tags: JSONValue, form: String) in
            let status = Int(member.string("Status")) ?? 0
            let (host, port) = (member.string("Addr"), member.string("Port"))
            return (
                member.string("Name"), host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)",
                statuses.indices.contains(status) ? statuses[status] : "\(status)", member["Tags"] ?? .null,
                member.string("ProtocolCur")
            )
        }.filter { $0.status.firstMatch(of: expression) != nil }.sorted { $0.name < $1.name }
        guard !rows.isEmpty else { throw UsageError(message: "", exitCode: 2) }
        guard !line.isTrue("detailed") else {
            let cells = rows.map { row in
                let tags = row.tags.fields.map { tag in
                    // Which part of the network a server is in it does not say itself.
                    let isWhole = tag.name == "segment" && tag.value.word.isEmpty
                    return "\(tag.name)=\(isWhole ? "<all>" : tag.value.word)"
                }.sorted().joined(
                    separator: ",")
                return [row.name, row.address, row.status, tags]
            }
            return writeAll(columns([["Node", "Address", "Status", "Tags"]] + cells), to: 1)
        }
        let head = ["Node", "Address", "Status", "Type", "Build", "Protocol", "DC", "Segment"]
        let cells = rows.map { row in
            let isServer = row.tags.string("role") == "consul"
            return [
                row.name, row.address, row.status, isServer ? "server" : "client",
                String(row.tags.string("build").prefix { $0 != ":" }), row.form, row.tags.string("dc"),
                isServer ? "<all>" : "<default>",
            ]
        }
        writeAll(columns([head] + cells), to: 1)
    }

    private static func metadata(_ line: VerbLine) -> [(String, String)] {
        line.texts("node-meta").map { text in
            let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
            return ("node-meta", "\(parts.first ?? ""):\(parts.count > 1 ? parts[1] : "")")
        }
    }

    private static func nodes(_ line: VerbLine, _ caller: ConsulCaller) throws {
        try line.refuse(beyond: 0, "0")
        let query =
            ["filter", "near"].compactMap { flag in line.text(flag).map { (flag, $0) } } + metadata(line)
        let service = line.text("service").map { "catalog/service/\(ConsulCaller.escaped($0, keeping: ""))" }
        let found = try caller.json(
            service ?? "catalog/nodes", query, doing: "Error listing nodes"
        ).elements
        guard !found.isEmpty else {
            return writeAll("No nodes match the given query - try expanding your search.\n", to: 2)
        }
        let isDetailed = line.isTrue("detailed")
        var seen: Set<String> = []
        let rows = found.filter { seen.insert($0.string("Node")).inserted }.map { node in
            let id = node.string("ID")
            return [
                node.string("Node"), isDetailed ? id : String(id.prefix(8)), node.string("Address"),
                node.string("Datacenter"),
            ] + (isDetailed ? [pairs(node["TaggedAddresses"]), pairs(node["Meta"] ?? node["NodeMeta"])] : [])
        }
        let head = ["Node", "ID", "Address", "DC"] + (isDetailed ? ["TaggedAddresses", "Meta"] : [])
        writeAll(columns([head] + rows), to: 1)
    }

    private static func pairs(_ value: JSONValue?) -> String {
        (value?.fields ?? []).map { "\($0.name)=\($0.value.word)" }.sorted().joined(separator: ", ")
    }

    private static func services(_ line: VerbLine, _ caller: ConsulCaller) throws {
        try line.refuse(beyond: 0, "0")
        var tags: [String: Set<String>] = [:]
        if let node = line.text("node") {
            let path = "catalog/node/\(ConsulCaller.escaped(node, keeping: ""))"
            for service in try caller.json(path, metadata(line), doing: "Error listing services")["Services"]?
                .fields ?? []
            {
                let known = (service.value["Tags"]?.elements ?? []).map(\.word)
                tags[service.value.string("Service"), default: []].formUnion(known)
            }
        } else {
            for service in try caller.json(
                "catalog/services", metadata(line), doing: "Error listing services"
            ).fields {
                tags[service.name] = Set(service.value.elements.map(\.word))
            }
        }
        guard !tags.isEmpty else {
            return writeAll("No services match the given query - try expanding your search.\n", to: 2)
        }
        let rows = tags.sorted { $0.key < $1.key }.map { service in
            line.isTrue("tags")
                ? [service.key, service.value.sorted().joined(separator: ",")] : [service.key]
        }
        writeAll(columns(rows, gap: 6), to: 1)
    }

    private static func event(_ line: VerbLine, _ caller: ConsulCaller) throws {
        guard let name = line.text("name"), !name.isEmpty else {
            throw UsageError(message: "Event name must be specified")
        }
        guard line.words.count < 2 else { throw UsageError(message: "Too many command line arguments.") }
        let query = ["node", "service", "tag"].compactMap { flag in line.text(flag).map { (flag, $0) } }
        let reply = try caller.ask(
            "event/fire/\(ConsulCaller.escaped(name, keeping: ""))", .PUT, query,
            body: Array((line.words.first ?? "").utf8), doing: "Error firing event")
        writeAll("Event ID: \(try ConsulCaller.json(reply.body).string("ID"))\n", to: 1)
    }
}
