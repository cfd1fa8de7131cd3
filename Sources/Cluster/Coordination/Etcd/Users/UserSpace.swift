import Automata

/// Users and roles, with the semantics of etcd's API, and the judge over what they may do with the key-value space. Clients
/// of other families are not bound by it.
///
/// A command stands in the log with its user (`ActingCommand`), and the ledger asks this space before it
/// executes the command. So a withdrawn right counts from its slot on, whatever the member believed when the
/// request came. A read is judged on the view that answers it, and a member judges its watches again when the
/// rules change. Tokens are signed with a key that the cluster shares, so every member knows them without a
/// look-up.
public struct UserSpace: Space {
    public static var id: SpaceID { .users }
    public static var judges: Bool { true }

    public static func digest(_ reader: any OrderedReader, into hash: inout StableHash) throws {
        for table in UserTable.all { try hash.combine(table, in: reader) }
    }

    private static let root = Array("root".utf8)
    /// Whom it remembers so many of.
    private static var knownLimit: Int { 1_024 }

    private var rules: AccessRules
    /// What users may do who have asked for something since the rules changed last, in order of their names.
    private var known: [(name: [UInt8], grants: KeyGrants)] = []

    public init(from reader: any OrderedReader) throws { rules = try AccessRules(from: reader) }

    // MARK: Judging

    public mutating func refusal(
        of payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, by user: ActingUser?,
        in turn: Turn
    ) throws -> LedgerRefusal? {
        guard rules.areEnabled else { return nil }
        switch space {
        case .users:
            if rules.tokenKey.isEmpty, UserCommand.isEnabling(payload) { return nil }
            guard let user else { return .userMissing }
            return try grants(of: user.name, in: turn).areAdministrators ? nil : .permissionDenied
        case .keyValue: break
        default: return nil
        }
        let reader = turn.reader
        let isAllowed: (KeyGrants) throws -> Bool
        if LedgerCommand.isEncoded(in: payload, version: version, of: space) {
            let command = try LedgerCommand(decoding: payload, version: version)
            if user == nil, !command.isOfClients { return nil }
            isAllowed = { try $0.allow(command, in: reader) }
        } else {
            let command = try KeyValueCommand(decoding: payload, version: version)
            // Members compact by themselves.
            if user == nil, case .compact = command { return nil }
            isAllowed = { try $0.allow(command, in: reader) }
        }
        guard let user else { return .userMissing }
        guard user.rulesRevision >= rules.revision else { return .rulesChanged }
        return try isAllowed(grants(of: user.name, in: turn)) ? nil : .permissionDenied
    }

    private mutating func grants(of name: [UInt8], in turn: Turn) throws -> KeyGrants {
        var (low, high) = (0, known.count)
        while low < high {
            let middle = (low + high) / 2
            let order = compareBytes(known[middle].name, name)
            if order == 0 { return known[middle].grants }
            if order < 0 { low = middle + 1 } else { high = middle }
        }
        let grants = try UserReader(turn.transaction).grants(of: name)
        if known.count >= Self.knownLimit {
            known = [(name, grants)]
        } else {
            known.insert((name, grants), at: low)
        }
        return grants
    }

    // MARK: Changing the rules

    public mutating func apply(_ command: UserCommand, in turn: inout Turn) throws -> UserOutcome {
        do { try change(command, in: turn.transaction) } catch let refusal as UserRefusal {
            return .refused(refusal, revision: turn.revision)
        }
        return .done(revision: turn.revision)
    }

    private mutating func change(_ command: UserCommand, in transaction: any OrderedTransaction) throws {
        let reader = UserReader(transaction)
        func user(_ name: [UInt8]) throws -> UserRecord {
            guard let record = try reader.user(name) else { throw UserRefusal.userNotFound }
            return record
        }
        func role(_ name: [UInt8]) throws -> [KeyPermission] {
            guard let permissions = try reader.role(name) else { throw UserRefusal.roleNotFound }
            return permissions
        }
        func set(_ record: UserRecord, of name: [UInt8]) throws {
            try UserTable.users.put(record.encoded, for: name, in: transaction)
        }
        func set(_ permissions: [KeyPermission], of name: [UInt8]) throws {
            try UserTable.roles.put(permissions.encoded, for: name, in: transaction)
        }
        // etcd counts these two differently: to enable the rules is no change of them.
        var isChange = true
        switch command {
        case .enable(let key):
            // A store that was made of an etcd's has none.
            if rules.areEnabled, rules.tokenKey.isEmpty {
                rules.tokenKey = key
                return try rules.write(to: transaction)
            }
            guard !rules.areEnabled else { return }
            guard let root = try reader.user(Self.root) else { throw UserRefusal.rootMissing }
            guard root.isRoot else { throw UserRefusal.rootWithoutRole }
            rules.areEnabled = true
            rules.tokenKey = key
            isChange = false
        case .disable:
            guard rules.areEnabled else { return }
            rules.areEnabled = false
        case .addUser(let name, let hash):
            guard try reader.user(name) == nil else { throw UserRefusal.userExists }
            try set(UserRecord(passwordHash: hash, passwordRevision: rules.revision + 1), of: name)
        case .deleteUser(let name):
            guard !rules.areEnabled || name != Self.root else { throw UserRefusal.rootNeeded }
            _ = try user(name)
            try UserTable.users.remove(name, in: transaction)
        case .setPassword(let name, let hash):
            var record = try user(name)
            if record.passwordHash != nil { record.passwordHash = hash }
            record.passwordRevision = rules.revision + 1
            try set(record, of: name)
        case .grantRole(let role, let name):
            var record = try user(name)
            // There is always one of that name, with nothing to say of its permissions.
            if role != UserRecord.rootRole, try reader.role(role) == nil { throw UserRefusal.roleNotFound }
            guard !record.roles.contains(role) else { return }
            let place = record.roles.firstIndex { compareBytes($0, role) > 0 } ?? record.roles.count
            record.roles.insert(role, at: place)
            try set(record, of: name)
        case .revokeRole(let role, let name):
            guard !rules.areEnabled || name != Self.root || role != UserRecord.rootRole else {
                throw UserRefusal.rootNeeded
            }
            var record = try user(name)
            guard let place = record.roles.firstIndex(of: role) else { throw UserRefusal.roleNotGranted }
            record.roles.remove(at: place)
            try set(record, of: name)
        case .addRole(let name):
            guard try reader.role(name) == nil else { throw UserRefusal.roleExists }
            try set([], of: name)
        case .deleteRole(let name):
            guard !rules.areEnabled || name != UserRecord.rootRole else { throw UserRefusal.rootNeeded }
            _ = try role(name)
            try UserTable.roles.remove(name, in: transaction)
            for holder in try reader.userNames() {
                var record = try user(holder)
                guard let place = record.roles.firstIndex(of: name) else { continue }
                record.roles.remove(at: place)
                try set(record, of: holder)
            }
        case .grantPermission(let permission, let name):
            var permissions = try role(name)
            if let place = permissions.firstIndex(where: { $0.range == permission.range }) {
                permissions[place] = permission
            } else {
                let place = permissions.firstIndex { compareBytes($0.range.key, permission.range.key) > 0 }
                permissions.insert(permission, at: place ?? permissions.count)
            }
            try set(permissions, of: name)
        case .revokePermission(let range, let name):
            var permissions = try role(name)
            guard let place = permissions.firstIndex(where: { $0.range == range }) else {
                throw UserRefusal.permissionNotGranted
            }
            permissions.remove(at: place)
            try set(permissions, of: name)
        }
        if isChange { rules.revision += 1 }
        try rules.write(to: transaction)
        known = []
    }
}
