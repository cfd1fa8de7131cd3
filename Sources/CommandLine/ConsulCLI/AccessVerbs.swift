import CommandSupport
import ConsulDialect
import FoundationEssentials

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
    private static let links: [ServerFlag] =
        [
            .option("policy-id", .text, "ID of a policy to attach. Can be repeated."),
            .option("policy-name", .text, "Name of a policy to attach. Can be repeated."),
            .option(
                "service-identity", .text,
                "Service identity to attach, as SERVICE or SERVICE:DC1,DC2. Can be repeated."),
            .option("node-identity", .text, "Node identity to attach, as NODE:DATACENTER. Can be repeated."),
            TemplatedPolicyVerbs.variableFlag,
        ] + TemplatedPolicyVerbs.flags(prefix: "", purpose: "to attach")
    private static let accessorFlag: ServerFlag = .option(
        "accessor-id", .text, "Accessor ID of the token, or a unique prefix of that ID.")
    private static let agentTokenTypes: [String] = [
        "default", "agent", "dns", "config_file_service_registration", "recovery", "master", "replication",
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
                name: "acl bootstrap", form: "[FILE]", abstract: "Create the initial management token.",
                details: """
                    The token has unlimited permissions. The ACL system can be bootstrapped only once, so \
                    store the SecretID that this command prints. To choose the secret yourself, put a UUID in FILE, \
                    or use - to read standard input.
                    """, flags: [OutputFormat.flag]
            ) { line, caller in
                try line.refuse(beyond: 1, "0 or 1")
                let format = try OutputFormat(line)
                var body: [UInt8] = []
                if let file: String = line.words.first {
                    let secret: String = try text(of: file == "-" ? file : "@" + file)
                    guard UUID(uuidString: secret) != nil else {
                        throw UsageError(message: "The bootstrap secret must be a UUID")
                    }
                    body = JSONValue.object(["BootstrapSecret": .text(secret)]).encoded()
                }
                let reply = try caller.ask(
                    "acl/bootstrap", .PUT, body: body, doing: "Failed ACL bootstrapping")
                format.show(try ConsulCaller.json(reply.body), AccessForms.token)
            },
            ConsulVerb(
                name: "acl set-agent-token", form: "TYPE TOKEN",
                abstract: "Set one of the agent's own ACL tokens.",
                details: """
                    TYPE is one of \(agentTokenTypes.joined(separator: ", ")). For TOKEN, use @FILE to read a file, \
                    or - to read standard input. The change lasts until the agent restarts, unless \
                    acl.enable_token_persistence is set.
                    """
            ) { line, caller in
                guard line.words.count == 2 else {
                    throw UsageError(message: "Missing arguments <token type> <token>")
                }
                guard agentTokenTypes.contains(line.words[0]) else {
                    throw UsageError(message: "Unknown token type")
                }
                let type: String =
                    ["recovery", "master"].contains(line.words[0]) ? "agent_master" : line.words[0]
                _ = try caller.ask(
                    "agent/token/\(type)", .PUT,
                    body: JSONValue.object(["Token": .text(try text(of: line.words[1]))]).encoded(),
                    doing: "Failed to set ACL token \"\(line.words[0])\"")
                writeAll("ACL token \"\(line.words[0])\" set successfully\n", to: 1)
            },
            ConsulVerb(
                name: "acl token clone", abstract: "Create a token with the permissions of another token.",
                flags: [
                    description,
                    .option("id", .text, "Accessor ID of the token to clone, or a unique prefix of that ID."),
                    accessorFlag,
                ] + OutputFormat.flags
            ) { line, caller in
                let format = try OutputFormat(line)
                let id = try id(of: token, line, caller)
                let wanted = JSONValue.object(["Description": .text(line.text("description") ?? "")])
                let reply = try caller.ask(
                    "acl/token/\(id)/clone", .PUT, body: wanted.encoded(), doing: "Error cloning token")
                format.show(try ConsulCaller.json(reply.body), AccessForms.token)
            },
        ] + [policy, role, token].flatMap(verbs)

    private static func text(of word: String) throws(UsageError) -> String {
        trimmed(try VerbLine.text(of: word))
    }

    private static func verbs(_ kind: Kind) -> [ConsulVerb] {
        let idName: String = kind.name == "token" ? "Accessor ID" : "ID"
        let idFlag: ServerFlag = .option(
            "id", .text, "\(idName) of the \(kind.name), or a unique prefix of that ID.")
        let selection: [ServerFlag] =
            [idFlag]
            + (kind.name == "token" ? [accessorFlag] : [.option("name", .text, "Name of the \(kind.name).")])
        let own =
            kind.name == "token"
            ? [
                ServerFlag.option("self", .bool, "Read the token that this request uses."),
                .option("expanded", .bool, "Also print the token's roles and policies."),
            ] : []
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
            merges += TemplatedPolicyVerbs.flags(prefix: "append-", purpose: "to add to the current ones")
            merges += TemplatedPolicyVerbs.flags(
                prefix: "replace-", purpose: "to attach instead of the current ones")
        } else {
            merges.append(.option("no-merge", .bool, "Reset the fields that this command does not specify."))
        }
        if kind.name == "token" {
            merges.append(accessorFlag)
            for flag in kind.flags where ["-id", "-name", "-identity"].contains(where: flag.name.hasSuffix) {
                merges.append(
                    .option("append-\(flag.name)", .text, "\(flag.help) The current ones stay attached."))
            }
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
                Select the token with -accessor-id. The policies, roles, service identities or node identities that \
                you specify replace the current ones of that kind, and the other kinds stay attached. Use \
                the append options to add to them instead.
                """
            }
        let base = "acl \(kind.name)"
        return [
            ConsulVerb(
                name: "\(base) create", abstract: "Create an ACL \(kind.name).",
                flags: kind.flags + OutputFormat.flags
            ) {
                line, caller in
                let format = try OutputFormat(line)
                if kind.name != "token", line.text("name") ?? "" == "" {
                    throw UsageError(message: "Missing require '-name' flag")
                }
                let wanted = try AccessRequest.body(line, changing: .members([]), kind: kind.name, caller)
                let reply = try caller.ask(
                    "acl/\(kind.name)", .PUT, body: wanted.encoded(),
                    doing: "Failed to create new \(kind.name)")
                format.show(try ConsulCaller.json(reply.body), kind.describe)
            },
            ConsulVerb(
                name: "\(base) list", abstract: "List the ACL \(kind.list).", flags: OutputFormat.flags
            ) { line, caller in
                let format = try OutputFormat(line)
                let found = try caller.json(
                    "acl/\(kind.list)", doing: "Failed to retrieve the \(kind.name) list")
                format.show(found, kind.describe)
                if kind.name != "token", !format.isJSON { writeAll("\n", to: 1) }
            },
            ConsulVerb(
                name: "\(base) read", abstract: "Print an ACL \(kind.name).",
                flags: selection + own + OutputFormat.flags
            ) {
                line, caller in
                let id = line.isTrue("self") ? "self" : try id(of: kind, line, caller)
                let found: JSONValue = try caller.json(
                    "acl/\(kind.name)/\(id)", doing: "Error reading \(kind.name) \"\(id)\"")
                guard line.isTrue("expanded") else {
                    return try OutputFormat(line).show(found, kind.describe)
                }
                try OutputFormat(line).show(try expanded(found, caller), AccessForms.expandedToken)
            },
            ConsulVerb(
                name: "\(base) update", abstract: "Update an ACL \(kind.name).", details: updateDetails,
                flags: [idFlag] + kind.flags + merges + OutputFormat.flags
            ) { line, caller in
                let format = try OutputFormat(line)
                guard !givenID(line).isEmpty || kind.name == "policy" else {
                    throw UsageError(
                        message: "Cannot update a \(kind.name) without specifying the -id parameter")
                }
                let id = try id(of: kind, line, caller)
                let known = try caller.json(
                    "acl/\(kind.name)/\(id)", doing: "Error when retrieving current \(kind.name)")
                let reply = try caller.ask(
                    "acl/\(kind.name)/\(id)", .PUT,
                    body: try AccessRequest.body(line, changing: known, kind: kind.name, caller).encoded(),
                    doing: "Error updating \(kind.name) \(id)")
                format.show(try ConsulCaller.json(reply.body), kind.describe)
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

    private static func expanded(_ token: JSONValue, _ caller: ConsulCaller) throws -> JSONValue {
        func linked(_ kind: Kind, from holders: [JSONValue]) throws -> [JSONValue] {
            let ids: [String] = holders.flatMap { $0[kind.list]?.elements ?? [] }.map { $0.string("ID") }
            return try Set(ids).sorted().map { try caller.json("acl/\(kind.name)/\($0)") }
        }
        let roles: [JSONValue] = try linked(role, from: [token])
        let more: JSONValue = .object([
            "ExpandedRoles": .list(roles),
            "ExpandedPolicies": .list(try linked(policy, from: [token] + roles)),
        ])
        return .members(token.fields + more.fields)
    }

    private static func givenID(_ line: VerbLine) -> String {
        line.text("accessor-id") ?? line.text("id") ?? ""
    }

    /// The whole id of what a line speaks of by name or by the beginning of its id.
    private static func id(of kind: Kind, _ line: VerbLine, _ caller: ConsulCaller) throws -> String {
        let (start, name) = (givenID(line), line.text("name") ?? "")
        guard !start.isEmpty || !name.isEmpty else {
            throw UsageError(
                message: kind.name == "token"
                    ? "Must specify the -id parameter" : "Must specify either the -id or -name parameters")
        }
        if kind.name == "token", start == "anonymous" { return "00000000-0000-0000-0000-000000000002" }
        return try id(startingWith: start, orNamed: name, of: kind.name, in: kind.list, caller)
    }

    static func id(
        startingWith start: String, orNamed name: String = "", of kind: String, in list: String,
        _ caller: ConsulCaller
    ) throws -> String {
        guard start.count < 36 else { return start }
        let failure = "Error determining \(kind) ID"
        let field = kind == "token" ? "AccessorID" : "ID"
        let found = try caller.json("acl/\(list)", doing: failure).elements.filter {
            start.isEmpty ? $0.string("Name") == name : $0.string(field).hasPrefix(start)
        }
        guard let first = found.first else {
            throw UsageError(
                message:
                    "\(failure): No such \(kind) \(start.isEmpty ? "with name \(name)" : "ID with prefix: \(start)")"
            )
        }
        guard found.count == 1 else {
            throw UsageError(
                message: "\(failure): \(found.count) IDs start with \(start); use a longer prefix")
        }
        return first.string(field)
    }

}
