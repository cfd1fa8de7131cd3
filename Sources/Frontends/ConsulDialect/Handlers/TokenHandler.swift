import Coordination
import TextForms

// `/v1/acl/`: who clients are, and what they may do.
extension ConsulCall {
    private static let legacyPaths: [String] = [
        "create", "update", "destroy/", "info/", "clone/", "list", "rules/translate",
    ].map { "/v1/acl/" + $0 }

    func answerAccess(_ route: AccessRoute) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else {
            throw ConsulFault(.unauthorized, "ACL support disabled")
        }
        switch route {
        case .bootstrap: try bootstrap()
        case .login: try logIn()
        case .logout: try logOut()
        case .replication: showReplication()
        case .tokens, .list(.token): try showTokens()
        case .ownToken: try showOwnToken()
        case .clone(let id): try cloneToken(id)
        case .one(.token, let id): try answerToken(id)
        case .list(let kind): try showAccess(kind)
        case .one(let kind, let id): try answerAccess(kind, id)
        case .named(let kind, let name): try showAccess(kind, named: name)
        case .templates: try showTemplates()
        case .template(let name): try showTemplate(name)
        case .preview(let name): try preview(name)
        case .agentToken(let name): try setAgentToken(name)
        case .former where Self.legacyPaths.contains(where: path.hasPrefix):
            throw ConsulFault(
                .gone,
                "The legacy ACL system from before Consul 1.4 is not supported. Use /v1/acl/token instead.")
        case .former: respond(.nothingThere)
        }
    }

    /// A refusal of a read has its headers.
    func demandAccess(_ level: AccessRules.Level) throws(ConsulFault) {
        do { try rights().demand(level, .acl) } catch {
            var fault = error
            fault.isOfRead = method == .GET && error.text.hasPrefix("Permission")
            throw fault
        }
    }

    // MARK: Beginning

    /// The first token can be made once, and again where an operator says on a member's machine that it is lost.
    private func bootstrap() throws(ConsulFault) {
        let reset = endpoint.server.access.settings.takeReset()
        var wanted = AccessToken.newID()
        if !body.isEmpty, let chosen = try fields().text("BootstrapSecret"), !chosen.isEmpty {
            wanted = chosen
        }
        let changes: [DocumentChange]
        do {
            changes = [
                .put(try AccessDesk.management(wanted, "Bootstrap Token (Global Management)"), index: 0),
                .put(CatalogDocument(.setting, AccessDesk.beginning, text: ""), index: reset ?? 0),
            ]
        } catch { throw ConsulFault("\(error)") }
        change(changes) { refusal in
            guard case .staleIndex(let index) = refusal else {
                return Self.absent(ConsulFault("a token with this ID already exists"))
            }
            return Self.absent(
                ConsulFault(
                    .forbidden, "Permission denied: ACL bootstrap no longer allowed (reset index: \(index))"))
        } _: { document, reader in
            guard let document, case .members(let members) = try Self.token(document, in: reader) else {
                throw ConsulFault("the token was deleted by a concurrent request")
            }
            return .json(.members(members + [.init(name: "ID", value: .text(document.alias))]))
        }
    }

    private func showReplication() {
        let never = JSONValue.text("0001-01-01T00:00:00Z")
        respond(
            .json(
                .object([
                    "Enabled": .flag(false), "Running": .flag(false), "SourceDatacenter": .text(""),
                    "ReplicationType": .text(""), "ReplicatedIndex": .number(0),
                    "ReplicatedRoleIndex": .number(0), "ReplicatedTokenIndex": .number(0),
                    "LastSuccess": never,
                    "LastError": never,
                ])))
    }

    // MARK: Tokens

    static func token(
        _ document: CatalogDocument, in reader: CatalogReader, showsSecret: Bool = true
    ) throws -> JSONValue {
        try AccessToken(document, in: reader).json(document, in: reader, showsSecret: showsSecret)
    }

    private func showTokens() throws(ConsulFault) {
        try demandAccess(.read)
        let wanted = ["policy", "role", "authmethod", "servicename"].map { query.values($0).first ?? "" }
        try list(.token) { document, reader in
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

    private func showOwnToken() throws(ConsulFault) {
        // The default token's secret stays hidden, because a client that presents it may be an administrator.
        let isShown: Bool = !presentedSecret.isEmpty
        let secret: String = secret.isEmpty ? endpoint.server.access.tokens.standard : secret
        try find { reader, _ in
            let hasToken: Bool = isShown || AccessToken.isCredential(secret)
            let document = hasToken ? try reader.all.document(.token, alias: secret) : nil
            let answer = try document.map {
                ConsulAnswer.json(try Self.token($0, in: reader.all, showsSecret: isShown))
            }
            return try Self.finding(answer ?? Self.absent(.noToken), about: .token, in: reader)
        }
    }

    private func answerToken(_ id: String?) throws(ConsulFault) {
        guard let id else { return try createToken() }
        let name = id.lowercased()
        switch method {
        case .GET:
            try demandAccess(.read)
            try find { reader, _ in
                let showsSecret = reader.rights.allows(.write, .acl)
                let answer = try reader.all.document(.token, name).map {
                    ConsulAnswer.json(try Self.token($0, in: reader.all, showsSecret: showsSecret))
                }
                return try Self.finding(answer ?? Self.absent(.noToken), about: .token, in: reader)
            }
        case .PUT: try updateToken(name)
        default:
            try demandAccess(.write)
            guard name != AccessToken.anonymous else {
                throw ConsulFault("Delete operation not permitted on the anonymous token")
            }
            guard try now({ try $0.all.document(.token, alias: secret)?.name }) != name else {
                throw ConsulFault("Deletion of the request's authorization token is not permitted")
            }
            remove(.token, name)
        }
    }

    func remove(_ kind: CatalogDocument.Kind, _ name: String) {
        change([.remove(kind, name, index: nil)]) { _ in
            .json(.flag(false))
        } _: { _, _ in
            .json(.flag(true))
        }
    }

    private func createToken() throws(ConsulFault) {
        try demandAccess(.write)
        let fields = try fields()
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
        let document = try now { seen in
            var token = kept
            token.grants = try AccessGrants(fields, in: seen.all)
            return try token.document(in: seen.all)
        }
        keep(document, isNew: isNew)
    }

    private func keep(_ document: CatalogDocument, isNew: Bool) {
        change([.put(document, index: isNew ? 0 : nil)]) { refusal in
            let name = refusal == .aliasTaken ? "SecretID" : "AccessorID"
            return Self.absent(ConsulFault("Invalid Token: \(name) is already in use"))
        } _: { document, reader in
            guard let document else { throw ConsulFault("the token was deleted by a concurrent request") }
            return .json(try Self.token(document, in: reader))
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
        try demandAccess(.write)
        let fields = try fields()
        let known = try now { seen in
            try seen.all.document(.token, name).map { try AccessToken($0, in: seen.all) }
        }
        guard let known else { throw ConsulFault("Cannot find token \"\(name)\"") }
        if let secret = try fields.text("SecretID"), !secret.isEmpty, secret != known.secret {
            throw ConsulFault("Changing a tokens SecretID is not permitted")
        }
        try keep(known, fields, isNew: false)
    }

    private func cloneToken(_ id: String) throws(ConsulFault) {
        try demandAccess(.write)
        let description = body.isEmpty ? nil : try fields().text("Description")
        let document = try now { seen -> CatalogDocument in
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
