import Coordination
import Endpoints
import TextForms

// Consul's tokens, policies and roles. No list holds a secret.
extension ConsoleCall {
    func accessDocuments() async throws -> JSONValue {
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
            let rows: [JSONValue] = try documents.dropFirst(offset).prefix(CatalogPages.pageSize).map {
                try Self.json($0, reader)
            }
            return ["rows": rows, "total": documents.count, "pageSize": CatalogPages.pageSize]
        }
    }

    func tokenSecret() async throws -> JSONValue {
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

    private static func json(_ document: CatalogDocument, _ reader: CatalogReader) throws -> JSONValue {
        func fields(_ document: CatalogDocument?) -> JSONValue {
            document.flatMap { JSONValue(decoding: Array($0.text.utf8)) } ?? .null
        }
        let own: JSONValue = fields(document)
        func links(_ field: String, _ kind: CatalogDocument.Kind) throws -> [String] {
            try own[field: field].list.prefix(50).compactMap {
                fields(try reader.document(kind, $0[field: "ID"].text ?? ""))[field: "Name"].text
            }.map { "\(kind) \($0)" }
        }
        let identities: [String] =
            own[field: "ServiceIdentities"].list.compactMap(\.[field: "ServiceName"].text).map {
                "service \($0)"
            }
            + own[field: "NodeIdentities"].list.compactMap(\.[field: "NodeName"].text).map { "node \($0)" }
            + own[field: "TemplatedPolicies"].list.compactMap(\.[field: "TemplateName"].text).map {
                "template \($0)"
            }
        return [
            "id": document.name, "name": own[field: "Name"],
            "description": own[field: "Description"].text.map { String($0.prefix(1000)) },
            "rules": own[field: "Rules"].text.map { String($0.prefix(64 << 10)) },
            "grants": try links("Policies", .policy) + links("Roles", .role) + identities.prefix(50),
            "expires": own[field: "Expires"].integer.flatMap {
                $0 > 0 ? utcTime(Int64(min($0, 1 << 40)) * 1000) : nil
            },
        ]
    }
}
