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

    private static let description = ServerFlag.option("description", .text, "Human-readable description.")
    private static let links: [ServerFlag] = [
        .option("policy-id", .text, "ID of a policy to attach. Can be repeated."),
        .option("policy-name", .text, "Name of a policy to attach. Can be repeated."),
        .option(
            "service-identity", .text,
            "Service identity to attach, as SERVICE or SERVICE:DC1,DC2. Can be repeated."),
        .option("node-identity", .text, "Node identity to attach, as NODE:DATACENTER. Can be repeated."),
    ]

    private static let policy = Kind(
        name: "policy", list: "policies",
        flags: [
            description, .option("name", .text, "Name of the policy."),
            .option(
                "rules", .text,
                """
                Rules of the policy in HCL or JSON. Use @FILE to read a file, or - to read standard \
                input.
                """),
            .option(
                "valid-datacenter", .text,
                """
                Datacenter in which the policy is valid. Can be repeated. A new policy is valid in all \
                datacenters by default.
                """),
        ], describe: AccessForms.policy)
    private static let role = Kind(
        name: "role", list: "roles",
        flags: [description, .option("name", .text, "Name of the role.")] + links,
        describe: AccessForms.role)
    private static let token = Kind(
        name: "token", list: "tokens",
        flags: [
            description,
            .option("accessor", .text, "Accessor ID of a new token, as a UUID. Default: a random UUID."),
            .option("secret", .text, "Secret ID of a new token, as a UUID. Default: a random UUID."),
            .option("local", .bool, "Mark a new token as local to this datacenter."),
            .option(
                "expires-ttl", .text,
                """
                Time after which a new token expires, from 1m to 24h. By default, it does not expire.
                """),
            .option("role-id", .text, "ID of a role to attach. Can be repeated."),
            .option("role-name", .text, "Name of a role to attach. Can be repeated."),
        ] + links, describe: AccessForms.token)

    static let all: [ConsulVerb] =
        [
            ConsulVerb(
                name: "acl bootstrap", abstract: "Create the initial management token.",
                details: """
                    The token has unlimited permissions. The ACL system can be bootstrapped only once, so \
                    store the SecretID that this command prints.
                    """
            ) {
                _, caller in
                let reply = try caller.ask("acl/bootstrap", .PUT, doing: "Failed ACL bootstrapping")
                writeAll(AccessForms.token(try ConsulCaller.json(reply.body), false), to: 1)
            },
            ConsulVerb(
                name: "acl set-agent-token", form: "TYPE TOKEN",
                abstract: "Set one of a server's own ACL tokens.",
                details: """
                    TYPE is default, agent, master or replication. Synod uses only the default token, for \
                    DNS queries and for HTTP requests without a token. The change applies to one server \
                    and lasts until that server restarts.
                    """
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
                name: "acl token clone", abstract: "Create a token with the permissions of another token.",
                flags: [
                    description,
                    .option("id", .text, "Accessor ID of the token to clone, or a unique prefix of that ID."),
                ]
            ) { line, caller in
                let id = try id(of: token, line, caller)
                let wanted = JSONValue.object(["Description": .text(line.text("description") ?? "")])
                let reply = try caller.ask(
                    "acl/token/\(id)/clone", .PUT, body: wanted.encoded(), doing: "Error cloning token")
                writeAll(AccessForms.token(try ConsulCaller.json(reply.body), false), to: 1)
            },
        ] + [policy, role, token].flatMap(verbs)

    private static func verbs(_ kind: Kind) -> [ConsulVerb] {
        let idName: String = kind.name == "token" ? "Accessor ID" : "ID"
        let idFlag: ServerFlag = .option(
            "id", .text, "\(idName) of the \(kind.name), or a unique prefix of that ID.")
        let selection: [ServerFlag] =
            [idFlag]
            + (kind.name == "token" ? [] : [.option("name", .text, "Name of the \(kind.name).")])
        let own =
            kind.name == "token"
            ? [ServerFlag.option("self", .bool, "Read the token that this request uses.")] : []
        let roles: [String] = kind.name == "token" ? ["roles"] : []
        let merged: [String] =
            kind.name == "policy" ? [] : ["policies", "service-identities", "node-identities"] + roles
        var merges: [ServerFlag] = merged.map { (name: String) -> ServerFlag in
            let words: String = name.replacing("-", with: " ")
            return .option(
                "merge-\(name)", .bool, "Keep the \(kind.name)'s current \(words) and add the given ones.")
        }
        if kind.name != "policy" {
            merges.append(
                .option(
                    "no-merge", .bool,
                    "Detach everything from the \(kind.name) that this command does not specify or merge."))
        }
        let updateDetails: String =
            switch kind.name {
            case "policy": "Select the policy with -id or -name. Fields that you omit keep their values."
            case "role":
                """
                Select the role with -id. The policies and identities that you specify are added to the \
                current ones. Use -no-merge to replace them.
                """
            default:
                """
                Select the token with -id. The policies, roles, service identities or node identities that \
                you specify replace the current ones of that kind, and the other kinds stay attached. Use \
                the merge options to add to them instead.
                """
            }
        @Sendable func show(_ value: JSONValue) { writeAll(kind.describe(value, false), to: 1) }
        let base = "acl \(kind.name)"
        return [
            ConsulVerb(name: "\(base) create", abstract: "Create an ACL \(kind.name).", flags: kind.flags) {
                line, caller in
                if kind.name != "token", line.text("name") ?? "" == "" {
                    throw UsageError(message: "Missing require '-name' flag")
                }
                let wanted = try fields(line, of: .members([]), kind)
                let reply = try caller.ask(
                    "acl/\(kind.name)", .PUT, body: wanted.encoded(),
                    doing: "Failed to create new \(kind.name)")
                show(try ConsulCaller.json(reply.body))
            },
            ConsulVerb(name: "\(base) list", abstract: "List the ACL \(kind.list).") { _, caller in
                let found = try caller.json(
                    "acl/\(kind.list)", doing: "Failed to retrieve the \(kind.name) list")
                for each in found.elements { writeAll(kind.describe(each, true), to: 1) }
                if kind.name != "token" { writeAll("\n", to: 1) }
            },
            ConsulVerb(name: "\(base) read", abstract: "Print an ACL \(kind.name).", flags: selection + own) {
                line, caller in
                let id = line.has("self") ? "self" : try id(of: kind, line, caller)
                show(try caller.json("acl/\(kind.name)/\(id)", doing: "Error reading \(kind.name) \"\(id)\""))
            },
            ConsulVerb(
                name: "\(base) update", abstract: "Update an ACL \(kind.name).", details: updateDetails,
                flags: [idFlag] + kind.flags + merges
            ) { line, caller in
                guard line.text("id") ?? "" != "" || kind.name == "policy" else {
                    throw UsageError(
                        message: "Cannot update a \(kind.name) without specifying the -id parameter")
                }
                let id = try id(of: kind, line, caller)
                let known = try caller.json(
                    "acl/\(kind.name)/\(id)", doing: "Error when retrieving current \(kind.name)")
                let reply = try caller.ask(
                    "acl/\(kind.name)/\(id)", .PUT, body: try fields(line, of: known, kind).encoded(),
                    doing: "Error updating \(kind.name) \(id)")
                show(try ConsulCaller.json(reply.body))
            },
            ConsulVerb(name: "\(base) delete", abstract: "Delete an ACL \(kind.name).", flags: selection) {
                line, caller in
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
            throw UsageError(
                message: "\(failure): \(found.count) IDs start with \(start); use a longer prefix")
        }
        return first.string(field)
    }

    // MARK: What is sent

    /// What there is, with what the line changes.
    private static func fields(_ line: VerbLine, of known: JSONValue, _ kind: Kind) throws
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
        func attach(_ named: [JSONValue], as field: String, mergeFlag: String, identifiedBy keys: [String]) {
            let current: [JSONValue] = known[field]?.elements ?? []
            guard !current.isEmpty || !named.isEmpty else { return }
            let mergesByDefault: Bool = kind.name == "role" || named.isEmpty
            let merges: Bool = line.has(mergeFlag) || mergesByDefault && !line.has("no-merge")
            // A named attachment replaces a current one that has the same values in the keys that it sets.
            let kept: [JSONValue] = current.filter { old in
                merges && !named.contains { new in keys.allSatisfy { new[$0] == nil || new[$0] == old[$0] } }
            }
            set(field, .list(kept + named))
        }
        for (field, flag) in [("Policies", "policy"), ("Roles", "role")] {
            let named =
                line.texts("\(flag)-id").map { JSONValue.object(["ID": .text($0)]) }
                + line.texts("\(flag)-name").map { JSONValue.object(["Name": .text($0)]) }
            attach(named, as: field, mergeFlag: "merge-\(field.lowercased())", identifiedBy: ["ID", "Name"])
        }
        for (field, flag) in [("ServiceIdentities", "service"), ("NodeIdentities", "node")] {
            let named = line.texts("\(flag)-identity").map { identity($0, isOfNode: flag == "node") }
            attach(
                named, as: field, mergeFlag: "merge-\(flag)-identities",
                identifiedBy: ["ServiceName", "NodeName", "Datacenter"])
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
