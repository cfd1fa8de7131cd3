import Coordination

/// What an event loop knows of the rules by which users are bound, and of who has asked since they changed last.
///
/// It is held against a view of the store before anything is judged by it, which costs a look at one row.
struct AccessBook {
    /// Somebody who has shown who they are.
    struct User {
        let acting: ActingUser
        let grants: KeyGrants
    }

    /// Users whom it remembers.
    private static let knownLimit = 4_096

    private(set) var rules = AccessRules()
    /// Another one whenever the rules have changed.
    private(set) var edition: UInt64 = 0
    private var known: [TokenKeeper.Bearer: User] = [:]

    /// Takes the rules that hold in a view.
    mutating func turn(to reader: UserReader) throws {
        let today = try reader.rules()
        guard today != rules else { return }
        rules = today
        known = [:]
        edition += 1
    }

    /// Who has shown this; nil where users are not bound. To be called after `turn(to:)` with the same view. Throws `EtcdFault`
    /// and what the store throws.
    mutating func user(
        with credential: Credential?, _ tokens: TokenKeeper, in reader: UserReader
    ) throws -> User? {
        guard rules.areEnabled else { return nil }
        let bearer: TokenKeeper.Bearer
        switch credential {
        case nil: throw EtcdFault.userNameEmpty
        case .certificate(let name)?: bearer = .init(name: Array(name.utf8))
        case .token(let token)?:
            guard let found = tokens.bearer(of: token, rules) else { throw EtcdFault.tokenInvalid }
            bearer = found
        }
        return try user(bearer, in: reader)
    }

    /// Somebody who has shown before who they are.
    mutating func user(named name: [UInt8], in reader: UserReader) throws -> User {
        try user(TokenKeeper.Bearer(name: name), in: reader)
    }

    private mutating func user(_ bearer: TokenKeeper.Bearer, in reader: UserReader) throws -> User {
        if let user = known[bearer] { return user }
        if let revision = bearer.passwordRevision, try reader.user(bearer.name)?.passwordRevision != revision
        {
            throw EtcdFault.tokenInvalid
        }
        let user = User(
            acting: ActingUser(name: bearer.name, rulesRevision: bearer.rulesRevision ?? rules.revision),
            grants: try reader.grants(of: bearer.name))
        if known.count >= Self.knownLimit { known = [:] }
        known[bearer] = user
        return user
    }
}

/// What is asked of who makes a call at all, where users are bound. What it does with keys is judged apart.
enum AccessDemand {
    /// To be any user.
    case user
    /// To have the role `root`.
    case administrator
}

extension EtcdMethod {
    /// Nil where everybody may, or where it depends on what is asked for.
    var demand: AccessDemand? {
        switch self {
        case .hash, .hashKV: .administrator
        // See `AdministrativeRequest`.
        case .compact, .memberAdd, .memberRemove, .memberUpdate, .memberPromote, .defragment, .snapshot,
            .moveLeader, .downgrade:
            nil
        case .memberList, .status, .alarm, .leaseTimeToLive: .user
        // Their commands are judged where they are carried out, and reads where they are read.
        case .range, .rangeStream, .put, .deleteRange, .txn, .watch, .leaseGrant, .leaseRevoke,
            .leaseKeepAlive,
            .leaseLeases, .lock, .unlock,
            .campaign, .proclaim, .electionLeader, .observe, .resign, .authEnable, .authDisable, .authStatus,
            .userAdd, .userGet, .userList, .userDelete, .userChangePassword, .userGrantRole, .userRevokeRole,
            .roleAdd, .roleGet, .roleList, .roleDelete, .roleGrantPermission, .roleRevokePermission:
            nil
        case .authenticate, .healthCheck, .healthWatch: nil
        }
    }
}

extension EtcdEndpoint {
    /// Who has shown this, by the rules that hold now; nil where users are not bound. Throws `.userNameEmpty` where nobody has
    /// shown anything.
    func user(with credential: Credential?) throws(EtcdFault) -> AccessBook.User? {
        try withRules { reader in try access.user(with: credential, server.tokens, in: reader.users) }
    }

    /// Throws unless whoever has shown this may do what `isAllowed` looks at. Returns who it is, where users are bound.
    @discardableResult
    func judge(
        _ credential: Credential?, _ isAllowed: (KeyGrants, KeyValueReader) throws -> Bool
    ) throws(EtcdFault) -> AccessBook.User? {
        try withRules { reader in try judge(credential, in: reader) { try isAllowed($0, reader) } }
    }

    /// The same in a view to which `access` has been turned already. Throws `EtcdFault` and what the store throws.
    @discardableResult
    func judge(
        _ credential: Credential?, in reader: KeyValueReader, _ isAllowed: (KeyGrants) throws -> Bool
    ) throws -> AccessBook.User? {
        guard let user = try access.user(with: credential, server.tokens, in: reader.users) else {
            return nil
        }
        guard user.acting.rulesRevision >= access.rules.revision else { throw EtcdFault.authRevisionOld }
        guard try isAllowed(user.grants) else { throw EtcdFault.permissionDenied }
        return user
    }

    /// The same for somebody who has shown before who they are, or has shown nothing.
    func judge(user name: [UInt8]?, _ isAllowed: (KeyGrants) -> Bool) throws(EtcdFault) {
        let grants = try withRules { reader throws -> KeyGrants? in
            guard access.rules.areEnabled else { return nil }
            guard let name else { throw EtcdFault.userNameEmpty }
            return try access.user(named: name, in: reader.users).grants
        }
        if let grants, !isAllowed(grants) { throw .permissionDenied }
    }

    func check(_ demand: AccessDemand, _ credential: Credential?) throws(EtcdFault) {
        guard let user = try user(with: credential) else { return }
        if demand == .administrator, !user.grants.areAdministrators { throw .permissionDenied }
    }

    /// Runs `body` on a view, with the rules that hold in it.
    func withRules<R>(_ body: (KeyValueReader) throws -> R) throws(EtcdFault) -> R {
        do {
            return try service.read { view in
                let reader = KeyValueReader(view)
                try access.turn(to: reader.users)
                return try body(reader)
            }
        } catch { throw EtcdFault(reading: error) }
    }
}
