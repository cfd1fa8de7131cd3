import Coordination

/// ACL policies, roles, auth methods and binding rules. The built-in management policy keeps its rules and cannot be deleted.
struct PolicyHandler: CallScoped {
    let call: ConsulCall

    static func json(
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

    func list(_ kind: CatalogDocument.Kind) throws(ConsulFault) {
        try store.demandACL(.read)
        let method = request.query.values("authmethod").first ?? ""
        try documents.list(kind) { document, reader in
            let shown = try Self.json(document, in: reader.all, isOfList: true)
            return method.isEmpty || kind != .bindingRule || shown["AuthMethod"] == .text(method)
                ? shown : nil
        }
    }

    func show(_ kind: CatalogDocument.Kind, named name: String) throws(ConsulFault) {
        try store.demandACL(.read)
        try queryRunner.find { reader, _ in
            try Self.show(try reader.all.document(kind, alias: name.lowercased()), kind, in: reader)
        }
    }

    private static func show(
        _ document: CatalogDocument?, _ kind: CatalogDocument.Kind, in reader: SeenCatalog
    ) throws -> Finding {
        let answer = try document.map { ConsulAnswer.json(try json($0, in: reader.all)) }
        let missing = kind == .policy || kind == .token ? ConsulAnswer(.noToken) : .nothingThere
        return try Finding(answer ?? missing, about: kind, in: reader)
    }

    func handle(_ kind: CatalogDocument.Kind, _ id: String?) throws(ConsulFault) {
        let name = id?.lowercased()
        if request.method == .GET, let name {
            try store.demandACL(.read)
            return try queryRunner.find { reader, _ in
                try Self.show(try reader.all.document(kind, name), kind, in: reader)
            }
        }
        try store.demandACL(.write)
        if request.method == .DELETE, let name {
            guard name != AccessDesk.managementPolicy else {
                throw ConsulFault("Delete operation not permitted on the builtin global-management policy")
            }
            guard kind == .loginMethod else { return documents.remove(kind, name) }
            return try removeLoginMethod(name)
        }
        let known = try store.read { seen in try name.flatMap { try seen.all.document(kind, $0) } }
        guard name == nil || known != nil || kind == .loginMethod else {
            throw ConsulFault("Cannot find \(kind) \(name ?? "")")
        }
        let fields = try request.fields()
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
        documents.change([.put(document, index: isNew ? 0 : nil)]) { _ in
            let text =
                kind == .loginMethod
                ? "Invalid Auth Method: an auth method with Name \"\(called)\" already exists"
                : "Invalid \(title): A \(title) with Name \"\(called)\" already exists"
            return ConsulAnswer(ConsulFault(text))
        } _: { document, reader in
            guard let document else { throw ConsulFault("the object was deleted by a concurrent request") }
            return .json(try Self.json(document, in: reader))
        }
    }

    /// With its rules, and with the tokens that it has given.
    private func removeLoginMethod(_ name: String) throws(ConsulFault) {
        let changes = try store.read { seen in
            let rules = try seen.all.documents(.bindingRule).filter { rule in
                try BindingRule(RequestFields(.kept(rule))).method.lowercased() == name
            }
            let tokens = try seen.all.documents(.token).filter { token in
                try AccessToken(token, in: seen.all).method.lowercased() == name
            }
            return [.remove(.loginMethod, name, index: nil)]
                + (rules + tokens).map { DocumentChange.remove($0.kind, $0.name, index: nil) }
        }
        documents.apply(changes)
    }

    private func role(_ id: String, _ fields: RequestFields) throws(ConsulFault) -> CatalogDocument {
        let name = try fields.text("Name") ?? ""
        guard !name.isEmpty else { throw ConsulFault("Invalid Role: no Name is set") }
        guard name.utf8.count <= 256, AccessPolicy.isName(String(name.prefix(128))) else {
            throw ConsulFault(
                "Invalid Role: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
        }
        let description = try fields.text("Description") ?? ""
        let grants = try store.read { seen in
            try AccessGrants(fields, in: seen.all).members(in: seen.all)
        }
        let head: [JSONValue.Member] = [
            .init(name: "ID", value: .text(id)), .init(name: "Name", value: .text(name)),
            .init(name: "Description", value: .text(description)),
        ]
        var document = CatalogDocument(.role, id, json: .members(head + grants))
        document.alias = name.lowercased()
        return document
    }

    private func bindingRule(_ id: String, _ fields: RequestFields) throws(ConsulFault) -> CatalogDocument {
        let rule = try BindingRule(fields)
        guard try store.read({ try $0.all.document(.loginMethod, rule.method.lowercased()) }) != nil else {
            throw ConsulFault(
                "Invalid Binding Rule: cannot find auth method with name \"\(rule.method)\"")
        }
        return rule.document(id: id, description: try fields.text("Description") ?? "")
    }
}
