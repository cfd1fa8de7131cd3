import Coordination

/// `/v1/acl/templated-policy`. The templates are built in, so nothing is stored.
struct TemplatedPolicyHandler: CallScoped {
    let call: ConsulCall

    private static func json(_ template: TemplatedPolicy) -> JSONValue {
        let schema =
            template.needsName
            ? #"{"type":"object","properties":{"name":{"type":"string"}},"required":["name"]}"# : ""
        return .object([
            "TemplateName": .text(template.name), "Schema": .text(schema),
            "Template": .text(template.rules(for: nil)), "Description": .text(template.description),
        ])
    }

    func list() throws(ConsulFault) {
        try store.demandACL(.read)
        call.respond(
            .json(.members(TemplatedPolicy.known.map { .init(name: $0.name, value: Self.json($0)) })))
    }

    func show(_ name: String) throws(ConsulFault) {
        try store.demandACL(.read)
        guard let template = TemplatedPolicy.named(name) else {
            throw ConsulFault(.notFound, "Invalid templated policy Name: \(name)")
        }
        call.respond(.json(Self.json(template)))
    }

    func preview(_ name: String) throws(ConsulFault) {
        try store.demandACL(.read)
        guard let template = TemplatedPolicy.named(name) else {
            throw ConsulFault(.badRequest, "template \"\(name)\" does not exist")
        }
        let wanted = try request.fields().text("Name") ?? ""
        guard !template.needsName || !wanted.isEmpty else {
            throw ConsulFault(.badRequest, "validation error for templated policy: Name is required")
        }
        let policy = AccessPolicy(
            id: AccessToken.newID(), name: "synthetic-policy-" + AccessToken.newID().filter { $0 != "-" },
            description: "synthetic policy generated from templated policy: \(name)",
            rules: template.rules(for: wanted))
        call.respond(.json(AccessPolicy.json(policy.document)))
    }
}
