import Coordination

// Policies, roles, ways to log in and what follows from them.
extension ConsulCall {
    static func access(
        _ document: CatalogDocument, in reader: CatalogReader, isOfList: Bool = false
    ) throws -> JSONValue {
        switch document.kind {
        case .policy: return AccessPolicy.json(document, isOfList: isOfList)
        case .role:
            let fields = RequestFields(.kept(document))
            let head: [JSONValue.Member] = ["ID", "Name", "Description"].map {
                .init(name: $0, value: fields.value[$0] ?? .text(""))
            }
            let grants = try AccessGrants(fields, in: reader, skipsAbsent: true)
            return .members(head + (try grants.members(in: reader)) + JSONValue.versions(of: document))
        default:
            guard case .members(let members) = JSONValue.kept(document) else { return .null }
            return .members(members + JSONValue.versions(of: document).filter { $0.name != "Hash" })
        }
    }

    func showAccess(_ kind: CatalogDocument.Kind) throws(ConsulFault) {
        try demandAccess(.read)
        let method = query.values("authmethod").first ?? ""
        try list(kind) { document, reader in
            let shown = try Self.access(document, in: reader.all, isOfList: true)
            return method.isEmpty || kind != .bindingRule || shown["AuthMethod"] == .text(method)
                ? shown : nil
        }
    }

    func showAccess(_ kind: CatalogDocument.Kind, named name: String) throws(ConsulFault) {
        try demandAccess(.read)
        try find { reader, _ in
            try Self.show(try reader.all.document(kind, alias: name.lowercased()), kind, in: reader)
        }
    }

    private static func show(
        _ document: CatalogDocument?, _ kind: CatalogDocument.Kind, in reader: SeenCatalog
    ) throws -> Finding {
        let answer = try document.map { ConsulAnswer.json(try access($0, in: reader.all)) }
        let missing = kind == .policy || kind == .token ? absent(.noToken) : .nothingThere
        return try finding(answer ?? missing, about: kind, in: reader)
    }

    func answerAccess(_ kind: CatalogDocument.Kind, _ id: String?) throws(ConsulFault) {
        let name = id?.lowercased()
        if method == .GET, let name {
            try demandAccess(.read)
            return try find { reader, _ in
                try Self.show(try reader.all.document(kind, name), kind, in: reader)
            }
        }
        try demandAccess(.write)
        if method == .DELETE, let name {
            guard name != AccessDesk.managementPolicy else {
                throw ConsulFault("Delete operation not permitted on the builtin global-management policy")
            }
            guard kind == .loginMethod else { return remove(kind, name) }
            return try removeLoginMethod(name)
        }
        let known = try now { seen in try name.flatMap { try seen.all.document(kind, $0) } }
        guard name == nil || known != nil || kind == .loginMethod else {
            throw ConsulFault("Cannot find \(kind) \(name ?? "")")
        }
        let fields = try fields()
        var document: CatalogDocument
        switch kind {
        case .policy:
            let policy = try AccessPolicy(id: name ?? AccessToken.newID(), fields)
            if name == AccessDesk.managementPolicy, policy.rules != TemplatedPolicy.management {
                throw ConsulFault(
                    "Changing the Rules for the builtin global-management policy is not permitted")
            }
            document = policy.document
        case .role: document = try role(name ?? AccessToken.newID(), fields)
        case .loginMethod: document = try LoginMethod.document(fields, name: id)
        default: document = try bindingRule(name ?? AccessToken.newID(), fields)
        }
        let (isNew, title) = (name == nil, kind == .policy ? "Policy" : "Role")
        let called = try fields.text("Name") ?? ""
        change([.put(document, index: isNew ? 0 : nil)]) { _ in
            let text =
                kind == .loginMethod
                ? "Invalid Auth Method: an auth method with Name \"\(called)\" already exists"
                : "Invalid \(title): A \(title) with Name \"\(called)\" already exists"
            return Self.absent(ConsulFault(text))
        } _: { document, reader in
            guard let document else { throw ConsulFault("the object was deleted by a concurrent request") }
            return .json(try Self.access(document, in: reader))
        }
    }

    /// With its rules, and with the tokens that it has given.
    private func removeLoginMethod(_ name: String) throws(ConsulFault) {
        let changes = try now { seen in
            let rules = try seen.all.documents(.bindingRule).filter { rule in
                try BindingRule(RequestFields(.kept(rule))).method.lowercased() == name
            }
            let tokens = try seen.all.documents(.token).filter { token in
                try AccessToken(token, in: seen.all).method.lowercased() == name
            }
            return [.remove(.loginMethod, name, index: nil)]
                + (rules + tokens).map { DocumentChange.remove($0.kind, $0.name, index: nil) }
        }
        change(changes) { _ in
            .json(.flag(false))
        } _: { _, _ in
            .json(.flag(true))
        }
    }

    private func role(_ id: String, _ fields: RequestFields) throws(ConsulFault) -> CatalogDocument {
        let name = try fields.text("Name") ?? ""
        guard !name.isEmpty else { throw ConsulFault("Invalid Role: no Name is set") }
        guard name.utf8.count <= 256, AccessPolicy.isName(String(name.prefix(128))) else {
            throw ConsulFault(
                "Invalid Role: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
        }
        let description = try fields.text("Description") ?? ""
        let grants = try now { seen in
            try AccessGrants(fields, in: seen.all).members(in: seen.all)
        }
        let head: [JSONValue.Member] = [
            .init(name: "ID", value: .text(id)), .init(name: "Name", value: .text(name)),
            .init(name: "Description", value: .text(description)),
        ]
        var document = Self.newDocument(.role, id, .members(head + grants))
        document.alias = name.lowercased()
        return document
    }

    private func bindingRule(_ id: String, _ fields: RequestFields) throws(ConsulFault) -> CatalogDocument {
        let rule = try BindingRule(fields)
        guard try now({ try $0.all.document(.loginMethod, rule.method.lowercased()) }) != nil else {
            throw ConsulFault(
                "Invalid Binding Rule: cannot find auth method with name \"\(rule.method)\"")
        }
        return rule.document(id: id, description: try fields.text("Description") ?? "")
    }

    // MARK: Templates

    private static func json(_ template: TemplatedPolicy) -> JSONValue {
        let schema =
            template.needsName
            ? #"{"type":"object","properties":{"name":{"type":"string"}},"required":["name"]}"# : ""
        return .object([
            "TemplateName": .text(template.name), "Schema": .text(schema),
            "Template": .text(template.rules(for: nil)), "Description": .text(template.description),
        ])
    }

    func showTemplates() throws(ConsulFault) {
        try demandAccess(.read)
        respond(.json(.members(TemplatedPolicy.known.map { .init(name: $0.name, value: Self.json($0)) })))
    }

    func showTemplate(_ name: String) throws(ConsulFault) {
        try demandAccess(.read)
        guard let template = TemplatedPolicy.named(name) else {
            throw ConsulFault(.notFound, "Invalid templated policy Name: \(name)")
        }
        respond(.json(Self.json(template)))
    }

    func preview(_ name: String) throws(ConsulFault) {
        try demandAccess(.read)
        guard let template = TemplatedPolicy.named(name) else {
            throw ConsulFault(.badRequest, "template \"\(name)\" does not exist")
        }
        let wanted = try fields().text("Name") ?? ""
        guard !template.needsName || !wanted.isEmpty else {
            throw ConsulFault(.badRequest, "validation error for templated policy: Name is required")
        }
        let policy = AccessPolicy(
            id: AccessToken.newID(), name: "synthetic-policy-" + AccessToken.newID().filter { $0 != "-" },
            description: "synthetic policy generated from templated policy: \(name)",
            rules: template.rules(for: wanted))
        respond(.json(AccessPolicy.json(policy.document)))
    }
}
