/// What those who have a role may do with the keys of a range. (etcd's `authpb.Permission`.)
public struct KeyPermission: Hashable, Sendable {
    /// In etcd's numbers.
    public enum Kind: UInt8, Sendable { case read, write, readWrite }

    public var kind: Kind
    public var range: KeyRange

    public init(_ kind: Kind, _ range: KeyRange) {
        self.kind = kind
        self.range = range
    }
}

/// What an operator wants of users and roles. None of it changes the ledger's revision: the rules have one of their own.
public enum UserCommand: SpaceCommand {
    /// From now on clients may do what their users may. Whoever has the key can make and judge the tokens by which members
    /// know a user again; the process that is asked draws it.
    case enable(tokenKey: [UInt8])
    case disable
    /// Without a password: only another proof makes somebody this user.
    case addUser([UInt8], passwordHash: [UInt8]?)
    case deleteUser([UInt8])
    case setPassword([UInt8], hash: [UInt8])
    case grantRole([UInt8], to: [UInt8])
    case revokeRole([UInt8], from: [UInt8])
    case addRole([UInt8])
    case deleteRole([UInt8])
    case grantPermission(KeyPermission, to: [UInt8])
    case revokePermission(KeyRange, from: [UInt8])

    public static var space: SpaceID { .users }
    public static var currentVersion: UInt8 { 1 }
    /// Whoever is to make room must be able to come in.
    public var takesRoom: Bool { false }
}

public enum UserOutcome: SpaceOutcome, Hashable {
    /// `revision` is the ledger's.
    case done(revision: Int64)
    case refused(UserRefusal, revision: Int64)

    public init(refused refusal: LedgerRefusal, revision: Int64) {
        self = .refused(.ledger(refusal), revision: revision)
    }

    public var operation: String? { nil }
}

/// Why the rules do not change.
public enum UserRefusal: Error, Hashable, Sendable {
    case rootMissing, rootWithoutRole
    case userExists, userNotFound, roleExists, roleNotFound, roleNotGranted, permissionNotGranted
    /// It would leave nobody who may change the rules.
    case rootNeeded
    /// Of the ledger.
    case ledger(LedgerRefusal)
}
