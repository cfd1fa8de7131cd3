import Coordination
import TextForms

/// `/v1/acl/token`. A secret is shown only to the token's holder and to a caller with `acl:write`.
struct TokenHandler: CallScoped {
    let call: ConsulCall

    static func json(
        _ document: CatalogDocument, in reader: CatalogReader, showsSecret: Bool = true
    ) throws -> JSONValue {
        try AccessToken(document, in: reader).json(document, in: reader, showsSecret: showsSecret)
    }

    func list() throws(ConsulFault) {
        try store.demandACL(.read)
        let wanted = ["policy", "role", "authmethod", "servicename"].map {
            request.query.values($0).first ?? ""
        }
        try documents.list(.token) { document, reader in
            let token = try AccessToken(document, in: reader.all)
            let grants = token.grants
            let isWanted =
                !token.isOver && (wanted[0].isEmpty || grants.policies.contains(wanted[0].lowercased()))
                && (wanted[1].isEmpty || grants.roles.contains(wanted[1].lowercased()))
                && (wanted[2].isEmpty || token.method == wanted[2])
                && (wanted[3].isEmpty || grants.services.contains { $0.name == wanted[3] })
            guard isWanted else { return nil }
            return try token.json(document, in: reader.all, showsSecret: reader.rights.allows(.write, .acl))
        }
    }

    func showOwn() throws(ConsulFault) {
        // The default token's secret stays hidden, because a client that presents it may be an administrator.
        let isShown: Bool = !caller.presentedSecret.isEmpty
        let secret: String = caller.secret.isEmpty ? endpoint.server.access.tokens.standard : caller.secret
        try queryRunner.find { reader, _ in
            let hasToken: Bool = isShown || AccessToken.isCredential(secret)
            let document = hasToken ? try reader.all.document(.token, alias: secret) : nil
            let answer = try document.map {
                ConsulAnswer.json(try Self.json($0, in: reader.all, showsSecret: isShown))
            }
            return try Finding(answer ?? ConsulAnswer(.noToken), about: .token, in: reader)
        }
    }

    func handle(_ id: String?) throws(ConsulFault) {
        guard let id else { return try createToken() }
        let name = id.lowercased()
        switch request.method {
        case .GET:
            try store.demandACL(.read)
            try queryRunner.find { reader, _ in
                let showsSecret = reader.rights.allows(.write, .acl)
                let answer = try reader.all.document(.token, name).map {
                    ConsulAnswer.json(try Self.json($0, in: reader.all, showsSecret: showsSecret))
                }
                return try Finding(answer ?? ConsulAnswer(.noToken), about: .token, in: reader)
            }
        case .PUT: try updateToken(name)
        default:
            try store.demandACL(.write)
            guard name != AccessToken.anonymous else {
                throw ConsulFault("Delete operation not permitted on the anonymous token")
            }
            guard try store.read({ try $0.all.document(.token, alias: caller.secret)?.name }) != name else {
                throw ConsulFault("Deletion of the request's authorization token is not permitted")
            }
            documents.remove(.token, name)
        }
    }

    private func createToken() throws(ConsulFault) {
        try store.demandACL(.write)
        let fields = try request.fields()
        func id(_ name: String) throws(ConsulFault) -> String {
            guard let text = try fields.text(name), !text.isEmpty else { return AccessToken.newID() }
            guard UniqueID(text) != nil else {
                throw ConsulFault("Invalid Token: \(name) is not a valid UUID")
            }
            return text
        }
        try keep(AccessToken(accessor: try id("AccessorID"), secret: try id("SecretID")), fields, isNew: true)
    }

    /// - Parameter fields: what is to be different, and how long it is to count.
    private func keep(_ before: AccessToken, _ fields: RequestFields, isNew: Bool) throws(ConsulFault) {
        var token = before
        token.description = try fields.text("Description") ?? ""
        if isNew {
            token.isLocal = fields.value["Local"] == .flag(true)
            token.expires = try Self.expiry(fields)
        }
        let kept = token
        let document = try store.read { seen in
            var token = kept
            token.grants = try AccessGrants(fields, in: seen.all)
            return try token.document(in: seen.all)
        }
        keep(document, isNew: isNew)
    }

    private func keep(_ document: CatalogDocument, isNew: Bool) {
        documents.change([.put(document, index: isNew ? 0 : nil)]) { refusal in
            let name = refusal == .aliasTaken ? "SecretID" : "AccessorID"
            return ConsulAnswer(ConsulFault("Invalid Token: \(name) is already in use"))
        } _: { document, reader in
            guard let document else { throw ConsulFault("the token was deleted by a concurrent request") }
            return .json(try Self.json(document, in: reader))
        }
    }

    private static func expiry(_ fields: RequestFields) throws(ConsulFault) -> UInt64 {
        let nanoseconds: Int64
        if let text = try fields.text("ExpirationTime"), !text.isEmpty {
            guard let end = Timestamp.seconds(text) else {
                throw ConsulFault(.badRequest, "Request decode failed: parsing time \"\(text)\"")
            }
            let left = Int64(clamping: end) - Int64(clamping: Timestamp.now)
            nanoseconds = min(max(left, -1_000_000_000), 1_000_000_000) * 1_000_000_000
            guard nanoseconds != 0 else {
                throw ConsulFault("ExpirationTime cannot be less than 1m0s in the future (was 0s)")
            }
        } else if case .number(let text)? = fields.value["ExpirationTTL"] {
            guard let number = Int64(text) else {
                throw ConsulFault(
                    .badRequest, "Request decode failed: ExpirationTTL is not a 64-bit number of nanoseconds")
            }
            nanoseconds = number
        } else {
            let text = try fields.text("ExpirationTTL") ?? ""
            guard let span = text.isEmpty ? 0 : GoDuration.nanoseconds(text) else {
                throw ConsulFault(.badRequest, "Request decode failed: time: invalid duration \"\(text)\"")
            }
            nanoseconds = span
        }
        guard nanoseconds != 0 else { return 0 }
        let text = GoDuration.text(max(nanoseconds, -Int64.max))
        guard nanoseconds >= 60_000_000_000 else {
            throw ConsulFault("ExpirationTime cannot be less than 1m0s in the future (was \(text))")
        }
        guard nanoseconds <= 86_400_000_000_000 else {
            throw ConsulFault("ExpirationTime cannot be more than 24h0m0s in the future (was \(text))")
        }
        return Timestamp.now + UInt64(nanoseconds / 1_000_000_000)
    }

    private func updateToken(_ name: String) throws(ConsulFault) {
        try store.demandACL(.write)
        let fields = try request.fields()
        let known = try store.read { seen in
            try seen.all.document(.token, name).map { try AccessToken($0, in: seen.all) }
        }
        guard let known else { throw ConsulFault("Cannot find token \"\(name)\"") }
        if let secret = try fields.text("SecretID"), !secret.isEmpty, secret != known.secret {
            throw ConsulFault("Changing a tokens SecretID is not permitted")
        }
        try keep(known, fields, isNew: false)
    }

    func clone(_ id: String) throws(ConsulFault) {
        try store.demandACL(.write)
        let description = request.body.isEmpty ? nil : try request.fields().text("Description")
        let document = try store.read { seen -> CatalogDocument in
            guard let document = try seen.all.document(.token, id.lowercased()) else {
                throw ConsulFault.noToken
            }
            let known = try AccessToken(document, in: seen.all)
            var copy = AccessToken()
            copy.description = description ?? known.description
            (copy.grants, copy.isLocal, copy.expires) = (known.grants, known.isLocal, known.expires)
            return try copy.document(in: seen.all)
        }
        keep(document, isNew: true)
    }
}
