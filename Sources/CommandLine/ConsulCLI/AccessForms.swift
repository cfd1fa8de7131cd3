import ConsulDialect

/// Tokens, policies and roles as `consul acl` prints them.
enum AccessForms {
    static func policy(_ policy: JSONValue, _ isInList: Bool) -> String {
        let places = (policy["Datacenters"]?.elements ?? []).map(\.word).joined(separator: ", ")
        guard !isInList else {
            return "\(policy.string("Name")):\n   ID:           \(policy.string("ID"))\n"
                + "   Description:  \(policy.string("Description"))\n   Datacenters:  \(places)\n"
        }
        return "ID:           \(policy.string("ID"))\nName:         \(policy.string("Name"))\n"
            + "Description:  \(policy.string("Description"))\nDatacenters:  \(places)\nRules:\n"
            + "\(policy.string("Rules"))\n"
    }

    static func role(_ role: JSONValue, _ isInList: Bool) -> String {
        let indent = isInList ? "   " : ""
        let head =
            isInList
            ? "\(role.string("Name")):\n   ID:           \(role.string("ID"))\n"
            : "ID:           \(role.string("ID"))\nName:         \(role.string("Name"))\n"
        return head + "\(indent)Description:  \(role.string("Description"))\n" + links(role, indent)
            + (isInList ? "" : "\n")
    }

    static func token(_ token: JSONValue, _ isInList: Bool) -> String {
        var text = "AccessorID:       \(token.string("AccessorID"))\n"
        if !isInList { text += "SecretID:         \(token.string("SecretID"))\n" }
        text +=
            "Description:      \(token.string("Description"))\nLocal:            \(token.string("Local"))\n"
        if !token.string("AuthMethod").isEmpty { text += "Auth Method:      \(token.string("AuthMethod"))\n" }
        text += "Create Time:      \(time(token.string("CreateTime")))\n"
        let end = token.string("ExpirationTime")
        if !end.isEmpty { text += "Expiration Time:  \(time(end))\n" }
        if isInList {
            text += "Legacy:           \(token.string("Legacy").isEmpty ? "false" : token.string("Legacy"))\n"
        }
        return text + links(token, "") + "\n"
    }

    /// A token with the fields `ExpandedRoles` and `ExpandedPolicies`.
    static func expandedToken(_ value: JSONValue, _ isInList: Bool) -> String {
        var text: String = token(value, isInList)
        for each in value["ExpandedRoles"]?.elements ?? [] { text += "Role:\n" + role(each, false) }
        for each in value["ExpandedPolicies"]?.elements ?? [] { text += "Policy:\n\(policy(each, false))\n" }
        return text
    }

    /// Those of the named fields that are present, with objects last and in JSON.
    static func table(_ names: [String], of value: JSONValue, indent: String = "") -> String {
        var (rows, objects): ([[String]], String) = ([], "")
        for name in names {
            guard let field: JSONValue = value[name] else { continue }
            if case .members = field {
                objects +=
                    "\(indent)\(name):\n\(String(decoding: field.encoded(indent: "  "), as: UTF8.self))\n"
            } else {
                rows.append(["\(indent)\(name):", value.string(name)])
            }
        }
        return columns(rows) + objects
    }

    /// As Go prints a time: `2026-01-02 03:04:05.6 +0000 UTC`.
    private static func time(_ text: String) -> String {
        text.hasSuffix("Z") ? text.dropLast().replacing("T", with: " ") + " +0000 UTC" : text
    }

    private static func links(_ holder: JSONValue, _ indent: String) -> String {
        var text = ""
        func list(_ title: String, _ field: String, _ line: (JSONValue) -> String) {
            guard let all = holder[field]?.elements, !all.isEmpty else { return }
            text += "\(indent)\(title):\n" + all.map { "\(indent)   \(line($0))\n" }.joined()
        }
        list("Policies", "Policies") { "\($0.string("ID")) - \($0.string("Name"))" }
        list("Roles", "Roles") { "\($0.string("ID")) - \($0.string("Name"))" }
        list("Service Identities", "ServiceIdentities") { identity in
            let places = (identity["Datacenters"]?.elements ?? []).map(\.word).joined(separator: ", ")
            return "\(identity.string("ServiceName")) (Datacenters: \(places.isEmpty ? "all" : places))"
        }
        list("Node Identities", "NodeIdentities") {
            "\($0.string("NodeName")) (Datacenter: \($0.string("Datacenter")))"
        }
        list("Templated Policies", "TemplatedPolicies") { (policy: JSONValue) in
            let variable: String? = policy["TemplateVariables"].map {
                "\n\(indent)      Name: \($0.string("Name"))"
            }
            return policy.string("TemplateName") + (variable ?? "")
        }
        return text
    }
}
