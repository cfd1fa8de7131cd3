import CommandSupport
import ConsulDialect

/// `consul acl`: tokens, and what they may do.
enum AccessVerbs {
    /// What there is to be created, looked at and removed.
    private struct Kind: Sendable {
        /// `policy`
        let name: String
        /// `policies`, the list that there is of them.
        let list: String
        let flags: [ServerFlag]
        let describe: @Sendable (JSONValue, _ isInList: Bool) -> String
    }

    private static let description = ServerFlag.option("description", .text, "What it is for.")
    private static let links: [ServerFlag] = [
        .option("policy-id", .text, "Id of a policy; may be given again."),
        .option("policy-name", .text, "Name of a policy; may be given again."),
        .option("service-identity", .text, "SERVICE or SERVICE:DC1,DC2; may be given again."),
        .option("node-identity", .text, "NODE:DC; may be given again."),
    ]

    private static let policy = Kind(
        name: "policy", list: "policies",
        flags: [
            description, .option("name", .text, "Its name."),
            .option("rules", .text, "Its rules, @FILE or -."),
            .option("valid-datacenter", .text, "Where it counts; may be given again."),
        ], describe: AccessForms.policy)
    private static let role = Kind(
        name: "role", list: "roles", flags: [description, .option("name", .text, "Its name.")] + links,
        describe: AccessForms.role)
    private static let token = Kind(
        name: "token", list: "tokens",
        flags: [
            description, .option("accessor", .text, "By which id it is spoken of."),
            .option("secret", .text, "What it is."), .option("local", .bool, "For this datacenter alone."),
            .option("expires-ttl", .text, "For how long it counts."),
            .option("role-id", .text, "Id of a role; may be given again."),
            .option("role-name", .text, "Name of a role; may be given again."),
        ] + links, describe: AccessForms.token)

    static let all: [ConsulVerb] =
        [
            ConsulVerb(name: "acl bootstrap", abstract: "Make the first token, which may do everything.") {
                _, caller in
                let reply = try caller.ask("acl/bootstrap", .PUT, doing: "Failed ACL bootstrapping")
                writeAll(AccessForms.token(try ConsulCaller.json(reply.body), false), to: 1)
            },
            ConsulVerb(
                name: "acl set-agent-token", form: "KIND TOKEN",
                abstract: "Say by which token a server acts itself: default, agent, master or replication."
            ) { line, caller in
                guard line.words.count == 2 else {
                    throw UsageError(message: "Missing arguments <token type> <token>")
                }
                guard ["default", "agent", "master", "replication"].contains(line.words[0]) else {
                    throw UsageError(message: "Unknown token type")
                }
                _ = try caller.ask(
                    "agent/token/\(line.words[0])", .PUT,
                    body: JSONValue.object(["Token": .text(line.words[1])]).encoded(),
                    doing: "Failed to set ACL token \"\(line.words[0])\"")
                writeAll("ACL token \"\(line.words[0])\" set successfully\n", to: 1)
            },
            ConsulVerb(
                name: "acl token clone", abstract: "Make a token with the rights of another.",
                flags: [description, .option("id", .text, "Accessor id of that, or how it begins.")]
            ) { line, caller in
                let id = try id(of: token, line, caller)
                let wanted = JSONValue.object(["Description": .text(line.text("description") ?? "")])
                let reply = try caller.ask(
                    "acl/token/\(id)/clone", .PUT, body: wanted.encoded(), doing: "Error cloning token")
                writeAll(AccessForms.token(try ConsulCaller.json(reply.body), false), to: 1)
            },
        ] + [policy, role, token].flatMap(verbs)

    private static func verbs(_ kind: Kind) -> [ConsulVerb] {
        let selection: [ServerFlag] =
            [.option("id", .text, "Its id, or how that begins.")]
            + (kind.name == "token" ? [] : [.option("name", .text, "Its name.")])
        let own =
            kind.name == "token" ? [ServerFlag.option("self", .bool, "The one by which this is asked.")] : []
        let merges: [ServerFlag] =
            (kind.name == "policy"
            ? []
            : ["merge-policies", "merge-service-identities", "merge-node-identities"]
                + (kind.name == "token" ? ["merge-roles"] : []))
            .map { .option($0, .bool, "Beside those that it has, and not in their place.") }
        @Sendable func show(_ value: JSONValue) { writeAll(kind.describe(value, false), to: 1) }
        let base = "acl \(kind.name)"
        return [
            ConsulVerb(name: "\(base) create", abstract: "Make a \(kind.name).", flags: kind.flags) {
                line, caller in
                if kind.name != "token", line.text("name") ?? "" == "" {
                    throw UsageError(message: "Missing require '-name' flag")
                }
                let wanted = try fields(line, of: .members([]), caller)
                let reply = try caller.ask(
                    "acl/\(kind.name)", .PUT, body: wanted.encoded(),
                    doing: "Failed to create new \(kind.name)")
                show(try ConsulCaller.json(reply.body))
            },
            ConsulVerb(name: "\(base) list", abstract: "List what there is.") { _, caller in
                let found = try caller.json(
                    "acl/\(kind.list)", doing: "Failed to retrieve the \(kind.name) list")
                for each in found.elements { writeAll(kind.describe(each, true), to: 1) }
                if kind.name != "token" { writeAll("\n", to: 1) }
            },
            ConsulVerb(name: "\(base) read", abstract: "Print one.", flags: selection + own) { line, caller in
                let id = line.has("self") ? "self" : try id(of: kind, line, caller)
                show(try caller.json("acl/\(kind.name)/\(id)", doing: "Error reading \(kind.name) \"\(id)\""))
            },
            ConsulVerb(
                name: "\(base) update", abstract: "Change one.",
                flags: [.option("id", .text, "Its id, or how that begins.")] + kind.flags + merges
            ) { line, caller in
                guard line.text("id") ?? "" != "" || kind.name == "policy" else {
                    throw UsageError(
                        message: "Cannot update a \(kind.name) without specifying the -id parameter")
                }
                let id = try id(of: kind, line, caller)
                let known = try caller.json(
                    "acl/\(kind.name)/\(id)", doing: "Error when retrieving current \(kind.name)")
                let reply = try caller.ask(
                    "acl/\(kind.name)/\(id)", .PUT, body: try fields(line, of: known, caller).encoded(),
                    doing: "Error updating \(kind.name) \(id)")
                show(try ConsulCaller.json(reply.body))
            },
            ConsulVerb(name: "\(base) delete", abstract: "Remove one.", flags: selection) { line, caller in
                let id = try id(of: kind, line, caller)
                _ = try caller.ask(
                    "acl/\(kind.name)/\(id)", .DELETE, doing: "Error deleting \(kind.name) \"\(id)\"")
                let title = kind.name.prefix(1).uppercased() + kind.name.dropFirst()
                writeAll("\(title) \"\(id)\" deleted successfully\n", to: 1)
            },
        ]
    }

    /// The whole id of what a line speaks of by name or by the beginning of its id.
    private static func id(of kind: Kind, _ line: VerbLine, _ caller: ConsulCaller) throws -> String {
        let (start, name) = (line.text("id") ?? "", line.text("name") ?? "")
        let failure = "Error determining \(kind.name) ID"
        guard !start.isEmpty || !name.isEmpty else {
            throw UsageError(
                message: kind.name == "token"
                    ? "Must specify the -id parameter" : "Must specify either the -id or -name parameters")
        }
        guard start.count < 36 else { return start }
        let field = kind.name == "token" ? "AccessorID" : "ID"
        let found = try caller.json("acl/\(kind.list)", doing: failure).elements.filter {
            start.isEmpty ? $0.string("Name") == name : $0.string(field).hasPrefix(start)
        }
        guard let first = found.first else {
            throw UsageError(
                message:
                    "\(failure): No such \(kind.name) \(start.isEmpty ? "with name \(name)" : "ID with prefix: \(start)")"
            )
        }
        guard found.count == 1 else {
            throw UsageError(message: "\(failure): \(found.count) begin with \(start)")
        }
        return first.string(field)
    }

    // MARK: What is sent

    /// What there is, with what the line changes.
    private static func fields(_ line: VerbLine, of known: JSONValue, _ caller: ConsulCaller) throws
        -> JSONValue
    {
        var members = known.fields
        func set(_ name: String, _ value: JSONValue) {
            members.removeAll { $0.name == name }
            members.append(.init(name: name, value: value))
        }
        for (flag, field) in [
            ("name", "Name"), ("description", "Description"), ("accessor", "AccessorID"),
            ("secret", "SecretID"),
            ("expires-ttl", "ExpirationTTL"),
        ] {
            if let text = line.text(flag) { set(field, .text(text)) }
        }
        if line.text("local") != nil { set("Local", .flag(line.has("local"))) }
        if let rules = line.text("rules") {
            do { set("Rules", .text(String(decoding: try VerbLine.content(of: rules), as: UTF8.self))) } catch
            {
                throw UsageError(message: "Error loading rules: \(error.message)")
            }
        }
        if !line.texts("valid-datacenter").isEmpty {
            set("Datacenters", .texts(line.texts("valid-datacenter")))
        }
        // A token or a role has the links that are named, and no others unless they are to be merged.
        for (field, flag) in [("Policies", "policy"), ("Roles", "role")] {
            let isKnown = known.fields.contains { $0.name == field }
            let named =
                line.texts("\(flag)-id").map { JSONValue.object(["ID": .text($0)]) }
                + line.texts("\(flag)-name").map { JSONValue.object(["Name": .text($0)]) }
            guard isKnown || !named.isEmpty else { continue }
            set(
                field,
                .list((line.has("merge-\(field.lowercased())") ? known[field]?.elements ?? [] : []) + named))
        }
        for (field, flag) in [("ServiceIdentities", "service"), ("NodeIdentities", "node")] {
            let named = line.texts("\(flag)-identity").map { identity($0, isOfNode: flag == "node") }
            guard known.fields.contains(where: { $0.name == field }) || !named.isEmpty else { continue }
            set(
                field,
                .list((line.has("merge-\(flag)-identities") ? known[field]?.elements ?? [] : []) + named))
        }
        return .members(members)
    }

    private static func identity(_ text: String, isOfNode: Bool) -> JSONValue {
        let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
        let places = parts.count > 1 ? parts[1].split(separator: ",").map(String.init) : []
        guard !isOfNode else {
            return .object(["NodeName": .text(parts.first ?? ""), "Datacenter": .text(places.first ?? "")])
        }
        return .object(["ServiceName": .text(parts.first ?? ""), "Datacenters": .texts(places)])
    }
}
