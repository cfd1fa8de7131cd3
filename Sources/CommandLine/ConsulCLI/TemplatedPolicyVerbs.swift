import CommandSupport
import ConsulDialect

/// `consul acl templated-policy`, and the flags that attach such policies to tokens and roles.
enum TemplatedPolicyVerbs {
    static let variableFlag: ServerFlag = .option(
        "var", .text, "Variable of the templated policy, as name:VALUE.")
    private static let nameFlag: ServerFlag = .option(
        "name", .text, "Name of the templated policy, such as builtin/dns.")

    static let all: [ConsulVerb] = [
        ConsulVerb(
            name: "acl templated-policy list", abstract: "List the templated policies.",
            flags: [OutputFormat.flag]
        ) {
            line, caller in
            try OutputFormat(line).show(
                try caller.json("acl/templated-policies", doing: "Failed to list templated policies")
            ) {
                found, _ in found.fields.map { $0.name + "\n" }.sorted().joined()
            }
        },
        ConsulVerb(
            name: "acl templated-policy read", abstract: "Print a templated policy.",
            flags: [nameFlag] + OutputFormat.flags
        ) {
            line, caller in
            let path: String = "acl/templated-policy/name/" + ConsulCaller.escaped(try line.required("name"))
            try OutputFormat(line).show(try caller.json(path, doing: "Error reading the templated policy")) {
                found, _ in
                AccessForms.table(["TemplateName", "Description"], of: found)
                    + "Template:\n\(found.string("Template"))\n"
            }
        },
        ConsulVerb(
            name: "acl templated-policy preview",
            abstract: "Print the rules that a templated policy produces.",
            flags: [nameFlag, variableFlag, OutputFormat.flag]
        ) { line, caller in
            let path: String =
                "acl/templated-policy/preview/" + ConsulCaller.escaped(try line.required("name"))
            try OutputFormat(line).show(
                try caller.json(
                    path, .POST, body: try variables(line), doing: "Failed to generate the preview"),
                AccessForms.policy)
        },
    ]

    /// The flags `-PREFIXtemplated-policy` and `-PREFIXtemplated-policy-file`.
    static func flags(prefix: String, purpose: String) -> [ServerFlag] {
        [
            .option("\(prefix)templated-policy", .text, "Name of a templated policy \(purpose)."),
            .option(
                "\(prefix)templated-policy-file", .text,
                "HCL or JSON file with TemplatedPolicy blocks \(purpose)."),
        ]
    }

    /// What the flags with that prefix name, as elements of `TemplatedPolicies`.
    static func attachments(_ line: VerbLine, prefix: String) throws -> [JSONValue] {
        var named: [JSONValue.Member] = try line.texts("\(prefix)templated-policy").map {
            JSONValue.Member(name: $0, value: try variables(line))
        }
        for path in line.texts("\(prefix)templated-policy-file") {
            let file = RequestFields(try HCLReader.value(in: try ProcessInput.contents(path)))
            let blocks: [JSONValue.Member] = file.all("TemplatedPolicy").flatMap(\.fields)
            guard !blocks.isEmpty else { throw UsageError(message: "\(path) has no TemplatedPolicy block") }
            for block in blocks {
                let uses: [JSONValue] = block.value.elements.isEmpty ? [block.value] : block.value.elements
                named += uses.map { JSONValue.Member(name: block.name, value: $0) }
            }
        }
        return named.map { (policy: JSONValue.Member) -> JSONValue in
            guard let name: JSONValue = policy.value["Name"] else {
                return .object(["TemplateName": .text(policy.name)])
            }
            return .object(["TemplateName": .text(policy.name), "TemplateVariables": .object(["name": name])])
        }
    }

    private static func variables(_ line: VerbLine) throws(UsageError) -> JSONValue {
        guard let text: String = line.text("var") else { return .object([:]) }
        guard line.texts("var").count == 1, text.lowercased().hasPrefix("name:") else {
            throw UsageError(message: "Templated policies have one variable; use -var name:VALUE once")
        }
        return .object(["name": .text(String(text.dropFirst("name:".count)))])
    }
}
