import Coordination
import Endpoints

// Consul's tokens, policies and roles. No list holds a secret.
extension ConsoleCall {
    func accessDocuments() async throws -> AdminJSON {
        guard viewer.consulAllows(\.mayReadACLs) else {
            throw AdminFailure.denied("this needs a token with acl = \"read\"")
        }
        let kinds: [String: CatalogDocument.Kind] = ["tokens": .token, "policies": .policy, "roles": .role]
        guard let kind: CatalogDocument.Kind = kinds[try arguments.required("kind")] else {
            throw AdminFailure.invalid("kind must be tokens, policies or roles")
        }
        let offset: Int = try arguments.integer("offset", in: 0...Int(Int32.max)) ?? 0
        return try await read { (view: any OrderedReader) in
            let reader = CatalogReader(view)
            let documents: [CatalogDocument] = try reader.documents(kind)
            let rows: [AdminJSON] = try documents.dropFirst(offset).prefix(CatalogPages.pageSize).map {
                try Self.json($0, reader)
            }
            return ["rows": rows, "total": documents.count, "pageSize": CatalogPages.pageSize]
        }
    }

    func tokenSecret() async throws -> AdminJSON {
        guard viewer.isAdministrator else {
            throw AdminFailure.denied("this needs an administrator of a secured API")
        }
        let accessor: String = try arguments.required("accessor")
        return try await audited("show the secret of the token \(AuditEvent.quoted(accessor))") {
            guard
                let token: CatalogDocument = try await read({
                    try CatalogReader($0).document(.token, accessor)
                })
            else {
                throw AdminFailure(status: 404, "there is no such token")
            }
            return ["secret": token.alias]
        }
    }

    private static func json(_ document: CatalogDocument, _ reader: CatalogReader) throws -> AdminJSON {
        func fields(_ document: CatalogDocument?) -> AdminJSON {
            document.flatMap { AdminJSON(decoding: Array($0.text.utf8)) } ?? .null
        }
        let own: AdminJSON = fields(document)
        func links(_ field: String, _ kind: CatalogDocument.Kind) throws -> [String] {
            try own[field].list.prefix(50).compactMap {
                fields(try reader.document(kind, $0["ID"].text ?? ""))["Name"].text
            }.map { "\(kind) \($0)" }
        }
        let identities: [String] =
            own["ServiceIdentities"].list.compactMap(\.["ServiceName"].text).map { "service \($0)" }
            + own["NodeIdentities"].list.compactMap(\.["NodeName"].text).map { "node \($0)" }
            + own["TemplatedPolicies"].list.compactMap(\.["TemplateName"].text).map { "template \($0)" }
        return [
            "id": document.name, "name": own["Name"],
            "description": own["Description"].text.map { String($0.prefix(1000)) },
            "rules": own["Rules"].text.map { String($0.prefix(64 << 10)) },
            "grants": try links("Policies", .policy) + links("Roles", .role) + identities.prefix(50),
            "expires": own["Expires"].integer.flatMap {
                $0 > 0 ? utcTime(Int64(min($0, 1 << 40)) * 1000) : nil
            },
        ]
    }
}
