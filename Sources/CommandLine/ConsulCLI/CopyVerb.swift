import CommandSupport
import ConsulDialect
import TextForms

/// Brings everything that clients have made at one server to another, over HTTP: from a Consul to a Synod, or back.
enum CopyVerb {
    static let verb = ConsulVerb(
        name: "copy",
        abstract:
            "Copy data from another Consul or Synod cluster.",
        details: """
            Copies keys, external nodes with their services and checks, prepared queries, and ACL \
            policies, roles and tokens into the cluster at -http-addr. It overwrites keys of the \
            same name and deletes nothing. Sessions, expiring tokens and nodes that run an agent \
            are skipped. See docs/migrating/consul.md.
            """,
        flags: [
            .option("from", .text, "Address of the source cluster's HTTP API: HOST:PORT or a URL. Required."),
            .option("from-token", .text, "ACL token for reading from the source cluster."),
        ]
    ) { line, target in
        guard let address = line.text("from"), !address.isEmpty else {
            throw UsageError(message: "Missing source cluster: specify -from=HOST:PORT")
        }
        let trust = line.given.filter { ["ca-file", "client-cert", "client-key"].contains($0.flag) }
        let token = line.text("from-token").map { [(flag: "token", value: $0)] } ?? []
        let source = try ConsulCaller(
            VerbLine(given: trust + token + [("http-addr", address)], words: []), environment: [:])
        let copy = Copy(source: source, target: target)
        try copy.accessLists()
        try copy.keys()
        try copy.nodes()
        try copy.queries()
    }
}

private struct Copy {
    let source: ConsulCaller
    let target: ConsulCaller

    private func say(_ text: String) { writeAll(text + "\n", to: 1) }

    // MARK: Keys

    /// Of one transaction, which every version takes.
    private static let mostKeys = 64
    private static let mostBytes = 256 << 10

    func keys() throws {
        let pairs = try ConsulCaller.json(try source.find("kv/", [("recurse", "")]).body).elements
        var (batch, bytes): ([JSONValue], Int) = ([], 0)
        func write() throws {
            guard !batch.isEmpty else { return }
            _ = try target.ask(
                "txn", .PUT, body: JSONValue.list(batch).encoded(), doing: "Error writing keys")
            (batch, bytes) = ([], 0)
        }
        for pair in pairs {
            let (key, value) = (pair.string("Key"), pair.string("Value"))
            guard value.utf8.count < Self.mostBytes else {
                _ = try target.ask(
                    "kv/\(ConsulCaller.escaped(key))", .PUT, [("flags", pair.string("Flags"))],
                    body: try pair.decodedValue(), doing: "Error writing key \(key)")
                continue
            }
            if batch.count == Self.mostKeys || bytes + value.utf8.count > Self.mostBytes { try write() }
            bytes += value.utf8.count + key.utf8.count
            batch.append(
                .object([
                    "KV": .object([
                        "Verb": .text("set"), "Key": .text(key), "Value": .text(value),
                        "Flags": .number(pair.string("Flags")),
                    ])
                ]))
        }
        try write()
        say("\(pairs.count) keys")
    }

    // MARK: Catalog

    /// Those that every version takes; what a newer one tells besides an older one would refuse.
    private static let serviceFields = [
        "ID", "Service", "Tags", "Meta", "Address", "TaggedAddresses", "Port", "Weights", "EnableTagOverride",
        "Kind", "Proxy", "Connect", "Locality", "SocketPath",
    ]
    private static let checkFields = ["CheckID", "Name", "Status", "Notes", "Output", "ServiceID"]

    /// What an agent has registered it registers again where it goes; only what nobody looks after is copied.
    func nodes() throws {
        var (copied, left) = (0, 0)
        for node in try source.json("catalog/nodes").elements {
            let name = ConsulCaller.escaped(node.string("Node"), keeping: "")
            let checks = try source.json("health/node/\(name)").elements
            guard !checks.contains(where: { $0.string("CheckID") == "serfHealth" }) else {
                left += 1
                continue
            }
            let services = try source.json("catalog/node/\(name)")["Services"]?.fields.map(\.value) ?? []
            let base: [JSONValue.Member] = [
                .init(name: "ID", value: .text(node.string("ID"))),
                .init(name: "Node", value: node["Node"] ?? .null),
                .init(name: "Address", value: node["Address"] ?? .null),
                .init(name: "TaggedAddresses", value: node["TaggedAddresses"] ?? .null),
                .init(name: "NodeMeta", value: node["Meta"] ?? .null),
            ]
            func register(_ more: [JSONValue.Member]) throws {
                _ = try target.ask(
                    "catalog/register", .PUT, body: JSONValue.members(base + more).encoded(),
                    doing: "Error registering node \(node.string("Node"))")
            }
            try register([])
            for service in services {
                try register([.init(name: "Service", value: service.keeping(Self.serviceFields))])
            }
            if !checks.isEmpty {
                try register([
                    .init(name: "Checks", value: .list(checks.map { $0.keeping(Self.checkFields) }))
                ])
            }
            copied += 1
        }
        say("\(copied) nodes; skipped \(left) that run an agent, which registers its own services")
    }

    // MARK: Queries

    func queries() throws {
        let known = Set(try target.json("query").elements.map { $0.string("Name") })
        let missing = try source.json("query").elements.filter { !known.contains($0.string("Name")) }
        for query in missing {
            let fields = query.fields.filter {
                !["ID", "CreateIndex", "ModifyIndex", "Session"].contains($0.name)
            }
            _ = try target.ask(
                "query", .POST, body: JSONValue.members(fields).encoded(),
                doing: "Error creating query \(query.string("Name"))")
        }
        say("\(missing.count) prepared queries")
    }

    // MARK: Access lists

    /// Tokens keep their secrets, so that no client needs another.
    func accessLists() throws {
        let tokens: [JSONValue]
        do { tokens = try source.json("acl/tokens").elements } catch let error as UsageError {
            guard error.message.contains("ACL support disabled") else { throw error }
            return say("no ACLs to copy: they are disabled in the source cluster")
        }
        var count = 0
        for (kind, list) in [("policy", "policies"), ("role", "roles")] {
            let known = Set(try target.json("acl/\(list)").elements.map { $0.string("Name") })
            for each in try source.json("acl/\(list)").elements where !known.contains(each.string("Name")) {
                let whole = try source.json("acl/\(kind)/\(each.string("ID"))")
                try create(kind, whole, named: each.string("Name"))
                count += 1
            }
        }
        let known = Set(try target.json("acl/tokens").elements.map { $0.string("AccessorID") })
        // Those that end by themselves, as of who has logged in, would not do so there.
        let lasting = tokens.filter {
            $0.string("AuthMethod").isEmpty && ["", "null"].contains($0.string("ExpirationTime"))
        }
        for token in lasting where !known.contains(token.string("AccessorID")) {
            let whole = try source.json("acl/token/\(token.string("AccessorID"))")
            try create("token", whole, named: token.string("AccessorID"))
            count += 1
        }
        say("\(count) policies, roles and tokens")
    }

    private func create(_ kind: String, _ whole: JSONValue, named name: String) throws {
        // What it is linked to is known by name, as ids are given anew.
        let fields = whole.fields.compactMap { member -> JSONValue.Member? in
            switch member.name {
            case "ID", "CreateIndex", "ModifyIndex", "Hash", "CreateTime", "Legacy": return nil
            case "Policies", "Roles":
                let names = member.value.elements.map { JSONValue.object(["Name": .text($0.string("Name"))]) }
                return .init(name: member.name, value: .list(names))
            default: return member
            }
        }
        _ = try target.ask(
            "acl/\(kind)", .PUT, body: JSONValue.members(fields).encoded(),
            doing: "Error creating \(kind) \(name)")
    }
}

extension JSONValue {
    fileprivate func keeping(_ names: [String]) -> JSONValue {
        .members(fields.filter { names.contains($0.name) })
    }
}
