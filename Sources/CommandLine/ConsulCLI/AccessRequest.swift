import CommandSupport
import ConsulDialect

/// Builds the body that creates or updates a policy, a role or a token.
enum AccessRequest {
    private static let textFields: [(flag: String, field: String)] = [
        ("name", "Name"), ("description", "Description"), ("accessor", "AccessorID"), ("secret", "SecretID"),
        ("expires-ttl", "ExpirationTTL"),
    ]

    /// - Parameter kind: `policy`, `role` or `token`.
    static func body(_ line: VerbLine, changing known: JSONValue, kind: String, _ caller: ConsulCaller) throws
        -> JSONValue
    {
        var members: [JSONValue.Member] = known.fields
        if kind == "policy", line.isTrue("no-merge") { members.removeAll { $0.name != "Name" } }
        func set(_ name: String, _ value: JSONValue) {
            members.removeAll { $0.name == name }
            members.append(.init(name: name, value: value))
        }
        for (flag, field) in textFields {
            if let text: String = line.text(flag) { set(field, .text(text)) }
        }
        if line.text("local") != nil { set("Local", .flag(line.isTrue("local"))) }
        if let rules: String = line.text("rules") {
            do { set("Rules", .text(try VerbLine.text(of: rules))) } catch {
                throw UsageError(message: "Error loading rules: \(error.message)")
            }
        }
        if !line.texts("valid-datacenter").isEmpty {
            set("Datacenters", .texts(line.texts("valid-datacenter")))
        }

        /// `read` returns what the flags with a prefix name.
        func attach(
            _ field: String, merges isAsked: Bool, identifiedBy keys: [String],
            _ read: (_ prefix: String) throws -> [JSONValue]
        ) throws {
            let (replacing, appended): ([JSONValue], [JSONValue]) = (
                try read("replace-"), try read("append-")
            )
            let given: [JSONValue] = try read("") + replacing
            guard given.isEmpty || appended.isEmpty else {
                throw UsageError(message: "Cannot both set and append \(field); use one kind of flag")
            }
            let (current, named): ([JSONValue], [JSONValue]) = (
                known[field]?.elements ?? [], given + appended
            )
            guard !current.isEmpty || !named.isEmpty else { return }
            let mergesByDefault: Bool = kind == "role" ? replacing.isEmpty : given.isEmpty
            let merges: Bool = isAsked || !appended.isEmpty || mergesByDefault && !line.isTrue("no-merge")
            // A named attachment replaces a current one that has the same values in the keys that it sets.
            let kept: [JSONValue] = current.filter { old in
                merges && !named.contains { new in keys.allSatisfy { new[$0] == nil || new[$0] == old[$0] } }
            }
            set(field, .list(kept + named))
        }
        for (field, flag) in [("Policies", "policy"), ("Roles", "role")] {
            let list: String = field.lowercased()
            try attach(field, merges: line.isTrue("merge-\(list)"), identifiedBy: ["ID", "Name"]) {
                (prefix: String) in
                let byID: [JSONValue] = try line.texts("\(prefix)\(flag)-id").map {
                    .object(["ID": .text(try AccessVerbs.id(startingWith: $0, of: flag, in: list, caller))])
                }
                return byID
                    + line.texts("\(prefix)\(flag)-name").map { JSONValue.object(["Name": .text($0)]) }
            }
        }
        for (field, flag) in [("ServiceIdentities", "service"), ("NodeIdentities", "node")] {
            try attach(
                field, merges: line.isTrue("merge-\(flag)-identities"),
                identifiedBy: ["ServiceName", "NodeName", "Datacenter"]
            ) {
                line.texts("\($0)\(flag)-identity").map { identity($0, isOfNode: flag == "node") }
            }
        }
        guard line.text("var") == nil || line.given.contains(where: { $0.flag.hasSuffix("templated-policy") })
        else {
            throw UsageError(message: "-var needs -templated-policy")
        }
        try attach("TemplatedPolicies", merges: false, identifiedBy: ["TemplateName", "TemplateVariables"]) {
            try TemplatedPolicyVerbs.attachments(line, prefix: $0)
        }
        return .members(members)
    }

    private static func identity(_ text: String, isOfNode: Bool) -> JSONValue {
        let parts: [String] = text.split(separator: ":", maxSplits: 1).map(String.init)
        let datacenters: [String] = parts.count > 1 ? parts[1].split(separator: ",").map(String.init) : []
        guard !isOfNode else {
            return .object([
                "NodeName": .text(parts.first ?? ""), "Datacenter": .text(datacenters.first ?? ""),
            ])
        }
        return .object(["ServiceName": .text(parts.first ?? ""), "Datacenters": .texts(datacenters)])
    }
}
