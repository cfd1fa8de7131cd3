import Automata

/// The tables of the users' space.
enum UserTable {
    /// One row; see `AccessRules`.
    static let rules = FamilyTable(0, of: .users)
    /// A user's name, to its `UserRecord`.
    static let users = FamilyTable(1, of: .users)
    /// A role's name, to its permissions.
    static let roles = FamilyTable(2, of: .users)

    static let all = [rules, users, roles]
}

extension SpaceID {
    public static let users = ActingCommand.space
}

/// Whether clients are bound by what their users may do, and by which rules.
public struct AccessRules: Hashable, Sendable {
    public internal(set) var areEnabled = false
    /// Grows by one with every change of a user or a role, and when the rules are disabled.
    public internal(set) var revision: Int64 = 1
    /// See `UserCommand.enable`; empty before.
    public internal(set) var tokenKey: [UInt8] = []

    /// Of a store in which nobody has spoken of users.
    public init() {}

    init(from reader: any OrderedReader) throws {
        let rules = try UserTable.rules.withValue(of: [], in: reader) { bytes in
            try StoreError.reading("whether users are bound") {
                var reader = CommandDecoder(bytes)
                var rules = AccessRules()
                rules.areEnabled = try reader.flags(below: 2) == 1
                rules.revision = try reader.signedNumber()
                rules.tokenKey = [UInt8](reader.rest())
                return rules
            }
        }
        if let rules { self = rules }
    }

    func write(to transaction: any OrderedTransaction) throws {
        var encoder = CommandEncoder(capacity: 48)
        encoder.write(areEnabled ? UInt8(1) : 0)
        encoder.write(revision)
        encoder.writeRest(tokenKey)
        try UserTable.rules.put(encoder.bytes, for: [], in: transaction)
    }
}

/// What the table `users` holds of one.
public struct UserRecord: Hashable, Sendable {
    /// Nil where no password makes anybody this user.
    public internal(set) var passwordHash: [UInt8]?
    /// The revision of the rules at which the password was set: a proof of an earlier one counts no more, nor does that of
    /// an earlier user of the same name.
    public internal(set) var passwordRevision: Int64
    /// In order of their bytes.
    public internal(set) var roles: [[UInt8]] = []

    static let rootRole = Array("root".utf8)
    /// Whether they may do everything.
    public var isRoot: Bool { roles.contains(Self.rootRole) }

    init(passwordHash: [UInt8]?, passwordRevision: Int64) {
        self.passwordHash = passwordHash
        self.passwordRevision = passwordRevision
    }

    init(decoding bytes: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a user") {
            var reader = CommandDecoder(bytes)
            let hasPassword = try reader.flags(below: 2) == 1
            var record = UserRecord(
                passwordHash: hasPassword ? try reader.string() : nil,
                passwordRevision: try reader.signedNumber())
            record.roles = try reader.elements { try $0.string() }
            try reader.end()
            return record
        }
    }

    var encoded: [UInt8] {
        var encoder = CommandEncoder(capacity: 96)
        encoder.write(passwordHash == nil ? UInt8(0) : 1)
        if let passwordHash { encoder.write(passwordHash) }
        encoder.write(passwordRevision)
        encoder.write(roles) { $0.write($1) }
        return encoder.bytes
    }
}

extension [KeyPermission] {
    init(decoding bytes: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a role") {
            var reader = CommandDecoder(bytes)
            let permissions = try reader.elements { try KeyPermission(from: &$0) }
            try reader.end()
            return permissions
        }
    }

    var encoded: [UInt8] {
        var encoder = CommandEncoder(capacity: 64)
        encoder.write(self) { $1.encode(into: &$0) }
        return encoder.bytes
    }
}
