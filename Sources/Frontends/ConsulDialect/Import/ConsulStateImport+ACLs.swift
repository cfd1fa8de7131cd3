import Coordination

// A policy or role that cannot be converted fails the restore: without its deny rules, a token could gain permissions.
// Skipping a token, an auth method or a binding rule is reported instead.
extension ConsulStateImport {
    mutating func addPolicy(_ fields: RequestFields) throws(ConsulFault) {
        let id: String = try identifier("ID", in: fields)
        var policy: AccessPolicy
        do { policy = try AccessPolicy(imported: id, fields) } catch {
            throw ConsulFault("ACL policy \(id): \(error.text)")
        }
        // An older Consul's rules lack the newer resources.
        if id == AccessDesk.managementPolicy { policy.rules = TemplatedPolicy.management }
        rows.append(SnapshotRow(policy.document))
    }

    mutating func addRole(_ fields: RequestFields) throws(ConsulFault) {
        let id: String = try identifier("ID", in: fields)
        let members: [JSONValue.Member] =
            try strings(["ID", "Name", "Description"], in: fields) + grants(in: fields)
        var document = CatalogDocument(.role, id, json: .members(members))
        document.alias = try fields.text("Name")?.lowercased() ?? ""
        rows.append(SnapshotRow(document))
    }

    mutating func addToken(_ record: JSONValue) throws(ConsulFault) {
        let fields = RequestFields(record.withBytesAsText)
        guard try fields.text("Rules") ?? "" == "", try fields.text("AccessorID") ?? "" != "" else {
            return skip("legacy ACL tokens")
        }
        let expiration: JSONValue = record["ExpirationTime"] ?? .null
        guard let expires: Int64 = expiration == .null ? 0 : expiration.goTime else {
            return skip("ACL tokens with an unreadable expiration time")
        }
        guard var members: [JSONValue.Member] = try? grants(in: fields) else {
            return skip("ACL tokens with an unsupported identity or templated policy")
        }
        members += try strings(["AccessorID", "Description", "AuthMethod"], in: fields)
        members += [
            .init(name: "Local", value: .flag(record["Local"] == .flag(true))),
            .init(name: "Created", value: .number(record["CreateTime"]?.goTime ?? 0)),
            .init(name: "Expires", value: .number(expires)),
        ]
        let id: String = try identifier("AccessorID", in: fields)
        var document = CatalogDocument(.token, id, json: .members(members))
        document.alias = try fields.text("SecretID") ?? ""
        hasTokens = hasTokens || id != AccessToken.anonymous
        rows.append(SnapshotRow(document))
    }

    mutating func addAuthMethod(_ fields: RequestFields) {
        guard
            let document: CatalogDocument = try? LoginMethod.document(
                RequestFields(Self.inAPIForm(fields.value)), name: nil)
        else { return skip("auth methods other than JWT with static keys or JWKSURL") }
        rows.append(SnapshotRow(document))
    }

    mutating func addBindingRule(_ fields: RequestFields) throws(ConsulFault) {
        guard let rule = try? BindingRule(fields) else {
            return skip("binding rules with an unsupported type or selector")
        }
        let id: String = try identifier("ID", in: fields)
        rows.append(SnapshotRow(rule.document(id: id, description: try fields.text("Description") ?? "")))
    }

    private func identifier(_ name: String, in fields: RequestFields) throws(ConsulFault) -> String {
        guard let id: String = try fields.text(name), UniqueID(id) != nil else {
            throw ConsulFault("\(name) is not a UUID")
        }
        return id.lowercased()
    }

    private func strings(_ names: [String], in fields: RequestFields) throws(ConsulFault) -> [JSONValue
        .Member]
    {
        try names.map { (name: String) throws(ConsulFault) -> JSONValue.Member in
            JSONValue.Member(name: name, value: .text(try fields.text(name) ?? ""))
        }
    }

    /// Validates the attachments now, because an invalid one would fail every later listing.
    private func grants(in fields: RequestFields) throws(ConsulFault) -> [JSONValue.Member] {
        do { _ = try AccessGrants(identitiesIn: fields) } catch {
            throw error as? ConsulFault ?? ConsulFault("\(error)")
        }
        var members: [JSONValue.Member] = ["ServiceIdentities", "NodeIdentities", "TemplatedPolicies"].map {
            JSONValue.Member(name: $0, value: fields.value[$0] ?? .null)
        }
        for name: String in ["Policies", "Roles"] {
            let links: [JSONValue] = try fields.all(name).map {
                (link: JSONValue) throws(ConsulFault) -> JSONValue in
                .object(["ID": .text(try identifier("ID", in: RequestFields(link)))])
            }
            members.append(JSONValue.Member(name: name, value: .list(links)))
        }
        return members
    }
}

extension AccessPolicy {
    /// Accepts any name, because Consul's built-in policies have names that a client may not choose.
    fileprivate init(imported id: String, _ fields: RequestFields) throws(ConsulFault) {
        self.init(
            id: id, name: try fields.text("Name") ?? "", description: try fields.text("Description") ?? "",
            rules: try fields.text("Rules") ?? "")
        datacenters = try fields.texts("Datacenters") ?? []
        _ = try AccessRules(rules)
    }
}
