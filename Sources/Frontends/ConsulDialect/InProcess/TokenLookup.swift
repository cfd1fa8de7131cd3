import Coordination

/// What HashiCorp's agents read about a token, in order to authorize requests themselves. The token needs no `acl:read`,
/// because it sees only what it is linked to.
package enum TokenLookup: Sendable {
    case policies(ids: [String])
    case roles(ids: [String])
    /// The merged rules. An agent before Consul 1.11 asks for them until it has noticed the servers' `acls` tag.
    case legacyPolicy

    func result(for token: AccessToken, in seen: SeenCatalog) throws -> JSONValue {
        switch self {
        case .roles(let ids): return try Self.documents(.role, ids, linked: token.grants.roles, in: seen.all)
        case .policies(let ids):
            var linked: [String] = token.grants.policies
            for id in token.grants.roles {
                guard let role: CatalogDocument = try seen.all.document(.role, id) else { continue }
                linked += try AccessGrants(RequestFields(.kept(role)), in: seen.all, skipsAbsent: true)
                    .policies
            }
            return try Self.documents(.policy, ids, linked: linked, in: seen.all)
        case .legacyPolicy: return Self.legacyPolicy(of: seen.rights)
        }
    }

    /// A denial makes the agent read the token again. It would cache an omission for all tokens, as a deletion.
    private static func documents(
        _ kind: CatalogDocument.Kind, _ ids: [String], linked: [String], in reader: CatalogReader
    ) throws -> JSONValue {
        let allowed: Set<String> = Set(linked)
        return .list(
            try ids.distinctByBytes().compactMap { (id: String) -> JSONValue? in
                guard let document: CatalogDocument = try reader.document(kind, id) else { return nil }
                guard allowed.contains(id) else { throw ConsulFault(.forbidden, "Permission denied") }
                return try PolicyHandler.json(document, in: reader)
            })
    }

    /// This format has only prefix rules, so the agent takes an exact name for a prefix, as it does with Consul's servers.
    private static func legacyPolicy(of rights: AccessRights) -> JSONValue {
        func rules(_ subject: AccessRules.Subject, _ field: String) -> JSONValue {
            .list(
                rights.rules(about: [subject]).map {
                    .object([
                        field: .text(String(decoding: $0.name, as: UTF8.self)),
                        "Policy": .text("\($0.level)"),
                    ])
                })
        }
        let policy: JSONValue = .object([
            "Agents": rules(.agent, "Node"), "Nodes": rules(.node, "Name"),
            "Services": rules(.service, "Name"),
            "Events": rules(.event, "Event"),
            "Operator": .text(rights.rules(about: [.operators]).first.map { "\($0.level)" } ?? ""),
        ])
        return .object(["Parent": .text(rights.allowsByDefault ? "allow" : "deny"), "Policy": policy])
    }
}
