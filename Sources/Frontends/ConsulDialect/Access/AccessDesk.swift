import Coordination
import Synchronization

/// Who clients are, and what they may do. Any thread.
final class AccessDesk: Sendable {
    private struct Known: Sendable {
        /// Of the documents from which the rights follow.
        var index: Int64 = -1
        var rights: [String: (rights: AccessRights, expires: UInt64, sources: [Precondition.Row])] = [:]
    }

    let settings: AccessSettings
    let keySets = RemoteKeySets()
    let reaper = TokenReaper()
    private let policies: PolicyCache
    private let known = Mutex(Known())
    let tokens: AgentTokens
    private static let mostKnown = 10_000

    static let managementPolicy = "00000000-0000-0000-0000-000000000001"
    /// The name of the setting that is there once the first token is.
    static let beginning = "acl-bootstrap"

    /// - Parameter tokens: nil for those of the settings.
    init(_ settings: AccessSettings, datacenter: String, tokens: AgentTokens? = nil) {
        (self.settings, policies) = (settings, PolicyCache(datacenter: datacenter))
        self.tokens = tokens ?? AgentTokens(settings.ownTokens)
    }

    /// - Parameter secret: as the client shows it; empty where it shows none.
    func rights(of secret: String, in catalog: CatalogReader) throws -> AccessRights {
        guard settings.isOn else { return .unlimited }
        var secret = secret
        if secret.isEmpty { secret = tokens.standard }
        if secret.isEmpty { secret = AccessToken.anonymousSecret }
        let index = try catalog.aclIndex()
        let found = known.withLock { known in known.index == index ? known.rights[secret] : nil }
        if let found, found.expires == 0 || found.expires > Timestamp.now {
            catalog.readSet?.add(found.sources)
            return found.rights
        }
        let sources = ReadSet()
        let reader: CatalogReader = catalog.recording(to: sources)
        let token = try token(secret, in: reader)
        let holder =
            secret == AccessToken.anonymousSecret
            ? "anonymous token" : "token with AccessorID '\(token.accessor)'"
        var rights = AccessRights(
            of: holder, rules: [], policies: try token.grants.rules(from: policies, reader),
            allowsByDefault: settings.allowsByDefault)
        if secret != AccessToken.anonymousSecret { rights.accessor = "\(token.accessor)" }
        let rows: [Precondition.Row] = sources.rows
        known.withLock { known in
            guard known.index <= index else { return }
            if known.index < index || known.rights.count >= Self.mostKnown { known.rights = [:] }
            known.index = index
            known.rights[secret] = (rights, token.expires, rows)
        }
        return rights
    }

    func token(_ secret: String, in reader: CatalogReader) throws -> AccessToken {
        guard let document = try reader.document(.token, alias: secret) else { throw ConsulFault.noToken }
        let token = try AccessToken(document, in: reader)
        guard !token.isOver else { throw ConsulFault.noToken }
        return token
    }

    /// What has to be there before anybody is judged; empty once it is.
    func beginnings(in reader: CatalogReader) throws -> [DocumentChange] {
        guard settings.isOn else { return [] }
        var changes: [DocumentChange] = []
        if try reader.document(.policy, Self.managementPolicy) == nil {
            let policy = AccessPolicy(
                id: Self.managementPolicy, name: "global-management",
                description: "Builtin Policy that grants unlimited access", rules: TemplatedPolicy.management)
            changes.append(.put(policy.document, index: 0))
        }
        if try reader.document(.token, AccessToken.anonymous) == nil {
            var token = AccessToken(accessor: AccessToken.anonymous, secret: AccessToken.anonymousSecret)
            token.description = "Anonymous Token"
            changes.append(.put(try token.document(in: reader), index: 0))
        }
        let initial: InitialToken = try initialToken(in: reader)
        if !changes.isEmpty { changes += try initial.emptyList() }
        return changes + (try initial.creation())
    }

    func initialToken(in reader: CatalogReader) throws -> InitialToken {
        try InitialToken(secret: settings.managementToken, in: reader)
    }

    /// A token that may do everything.
    static func management(_ secret: String, _ description: String) throws -> CatalogDocument {
        let token = AccessToken(secret: secret)
        let value = JSONValue.object([
            "AccessorID": .text(token.accessor), "Description": .text(description), "Local": .flag(false),
            "Created": .number(token.created),
            "Policies": .list([.object(["ID": .text(managementPolicy)])]),
        ])
        var document = CatalogDocument(
            .token, token.accessor, text: String(decoding: value.encoded(), as: UTF8.self))
        document.alias = secret
        return document
    }
}

extension CatalogReader {
    /// The index of the last change that can affect the permissions of a token.
    func aclIndex() throws -> Int64 {
        try max(documentsIndex(.token), documentsIndex(.policy), documentsIndex(.role))
    }
}

extension ConsulFault {
    static let noToken = ConsulFault(.forbidden, "ACL not found")
}
