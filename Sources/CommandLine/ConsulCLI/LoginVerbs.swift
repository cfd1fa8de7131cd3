import CommandSupport
import ConsulDialect
import FileAccess

/// `consul login` and `logout`, and the auth methods and binding rules that logins use.
enum LoginVerbs {
    private struct Field: Sendable {
        let flag: String
        let name: String
        let help: String

        init(_ flag: String, _ name: String, _ help: String) {
            (self.flag, self.name, self.help) = (flag, name, help)
        }

        var option: ServerFlag { .option(flag, .text, help) }

        /// Nil if the flag is not given.
        func value(in line: VerbLine) throws(UsageError) -> JSONValue? {
            guard let text: String = line.text(flag) else { return nil }
            guard flag == "config" else { return flag == "bind-vars" ? line.pairs(flag) : .text(text) }
            let content = Array(try VerbLine.text(of: text).utf8)
            do { return try JSONReader.value(in: content) } catch {
                throw UsageError(message: "-config is not valid JSON: \(error)")
            }
        }
    }

    private struct Resource: Sendable {
        /// As in the command and the path.
        let name: String
        let title: String
        let identifier: Field
        let fields: [Field]
        /// The field that stays when `update` does not merge.
        let fixedField: String

        var isNamed: Bool { identifier.flag == "name" }
    }

    private static let description = Field("description", "Description", "Human-readable description.")
    private static let method = Field("method", "AuthMethod", "Name of the auth method.")
    private static let resources: [Resource] = [
        Resource(
            name: "auth-method", title: "Auth method", identifier: Field("name", "Name", method.help),
            fields: [
                Field("type", "Type", "Type of the auth method, which must be jwt."),
                Field("display-name", "DisplayName", "Name to show in user interfaces."), description,
                Field("max-token-ttl", "MaxTokenTTL", "Time after which the token of a login expires."),
                Field(
                    "token-locality", "TokenLocality",
                    "Whether tokens are marked as local or global. Default: local."),
                Field(
                    "config", "Config",
                    "Configuration in JSON. Use @FILE to read a file, or - to read standard input."),
            ], fixedField: "Type"),
        Resource(
            name: "binding-rule", title: "Binding rule",
            identifier: Field("id", "ID", "ID of the binding rule, or a unique prefix of that ID."),
            fields: [
                method, description,
                Field(
                    "bind-type", "BindType",
                    "What to grant: service, node, role, policy or templated-policy. Default: service."),
                Field("bind-name", "BindName", "Name to grant, in which ${value.NAME} stands for a claim."),
                Field(
                    "selector", "Selector",
                    "Filter on the claims. By default, the rule applies to every login."),
                Field("bind-vars", "BindVars", "Variable of a templated policy, as name=VALUE."),
            ], fixedField: "AuthMethod"),
    ]

    static let all: [ConsulVerb] =
        resources.flatMap(verbs) + [
            ConsulVerb(
                name: "login", abstract: "Exchange a JWT for an ACL token.",
                flags: [
                    method.option, resources[0].fields[0].option,
                    .option("bearer-token-file", .text, "File that contains the JWT."),
                    .option(
                        "token-sink-file", .text, "File to which the secret of the new token is written."),
                    .option(
                        "meta", .text, "Metadata for the token's description, as KEY=VALUE. Can be repeated."),
                ], body: logIn),
            ConsulVerb(name: "logout", abstract: "Delete the ACL token that a login has created.") {
                _, caller in
                _ = try caller.ask("acl/logout", .POST, doing: "Error destroying token")
            },
        ]

    private static func logIn(_ line: VerbLine, _ caller: ConsulCaller) throws {
        guard line.text("type") ?? "jwt" == "jwt" else { throw UsageError(message: "-type must be jwt") }
        let bearer: String = try Secrets.readToken(from: try line.required("bearer-token-file"))
        let request: JSONValue = .object([
            "AuthMethod": .text(try line.required("method")), "BearerToken": .text(bearer),
            "Meta": line.pairs("meta"),
        ])
        let sink = try FileReplacement(try line.required("token-sink-file"), mode: 0o600)
        try sink.write(
            Array(
                try caller.json("acl/login", .POST, body: request, doing: "Error logging in").string(
                    "SecretID"
                ).utf8))
        try sink.commit()
    }

    private static func verbs(_ resource: Resource) -> [ConsulVerb] {
        let (base, path, noun): (String, String, String) = (
            "acl \(resource.name)", "acl/\(resource.name)", resource.title.lowercased()
        )
        let selection: [ServerFlag] = [resource.identifier.option]
        let settings: [ServerFlag] = resource.fields.map(\.option) + OutputFormat.flags
        @Sendable func describe(_ value: JSONValue, isInList: Bool) -> String {
            let (identifier, names): (String, [String]) = (
                resource.identifier.name, resource.fields.map(\.name)
            )
            guard isInList else { return AccessForms.table([identifier] + names, of: value) }
            return "\(value.string(identifier)):\n"
                + AccessForms.table(names.filter { $0 != "Config" }, of: value, indent: "   ")
        }
        return [
            ConsulVerb(
                name: "\(base) create", abstract: "Create an ACL \(noun).",
                flags: (resource.isNamed ? selection : []) + settings
            ) {
                line, caller in
                let wanted: JSONValue = try object(resource, line, keeping: [])
                try OutputFormat(line).show(
                    try caller.json(path, .PUT, body: wanted, doing: "Failed to create new \(noun)"), describe
                )
            },
            ConsulVerb(
                name: "\(base) list", abstract: "List the ACL \(noun)s.",
                flags: (resource.isNamed ? [] : [method.option]) + OutputFormat.flags
            ) {
                line, caller in
                let filter: [(String, String)] = line.texts("method").map { ("authmethod", $0) }
                try OutputFormat(line).show(
                    try caller.json(path + "s", filter, doing: "Failed to retrieve the \(noun) list"),
                    describe)
            },
            ConsulVerb(
                name: "\(base) read", abstract: "Print an ACL \(noun).", flags: selection + OutputFormat.flags
            ) { line, caller in
                let id: String = try identifier(resource, line, caller)
                try OutputFormat(line).show(
                    try caller.json("\(path)/\(id)", doing: "Error reading \(noun) \"\(id)\""), describe)
            },
            ConsulVerb(
                name: "\(base) update", abstract: "Update an ACL \(noun).",
                flags: selection + settings + [
                    .option("no-merge", .bool, "Reset the fields that this command does not specify.")
                ]
            ) { line, caller in
                let id: String = try identifier(resource, line, caller)
                let known: JSONValue = try caller.json(
                    "\(path)/\(id)", doing: "Error reading \(noun) \"\(id)\"")
                let wanted: JSONValue = try object(
                    resource, line,
                    keeping: known.fields.filter {
                        !line.isTrue("no-merge") || $0.name == resource.fixedField
                    })
                try OutputFormat(line).show(
                    try caller.json(
                        "\(path)/\(id)", .PUT, body: wanted, doing: "Error updating \(noun) \"\(id)\""),
                    describe)
            },
            ConsulVerb(name: "\(base) delete", abstract: "Delete an ACL \(noun).", flags: selection) {
                line, caller in
                let id: String = try identifier(resource, line, caller)
                _ = try caller.ask("\(path)/\(id)", .DELETE, doing: "Error deleting \(noun) \"\(id)\"")
                writeAll("\(resource.title) \"\(id)\" deleted successfully\n", to: 1)
            },
        ]
    }

    private static func identifier(_ resource: Resource, _ line: VerbLine, _ caller: ConsulCaller) throws
        -> String
    {
        let given: String = try line.required(resource.identifier.flag)
        if resource.isNamed { return ConsulCaller.escaped(given, keeping: "") }
        return try AccessVerbs.id(startingWith: given, of: resource.name, in: resource.name + "s", caller)
    }

    private static func object(_ resource: Resource, _ line: VerbLine, keeping kept: [JSONValue.Member])
        throws -> JSONValue
    {
        var members: [JSONValue.Member] = []
        for field in (resource.isNamed ? [resource.identifier] : []) + resource.fields {
            let fallback: JSONValue? =
                JSONValue.members(kept)[field.name] ?? (field.name == "BindType" ? .text("service") : nil)
            if let value: JSONValue = try field.value(in: line) ?? fallback {
                members.append(.init(name: field.name, value: value))
            }
        }
        return .members(members)
    }
}
