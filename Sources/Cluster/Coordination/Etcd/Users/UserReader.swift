/// Reads users, roles and rules in a view; has no state of its own.
public struct UserReader {
    private let reader: any OrderedReader

    public init(_ reader: any OrderedReader) { self.reader = reader }

    public func rules() throws -> AccessRules { try AccessRules(from: reader) }

    /// Nil where there is none of that name.
    public func user(_ name: [UInt8]) throws -> UserRecord? {
        try UserTable.users.withValue(of: name, in: reader) { try UserRecord(decoding: $0) }
    }

    /// The permissions of a role in the order of their keys; nil where there is none of that name.
    public func role(_ name: [UInt8]) throws -> [KeyPermission]? {
        try UserTable.roles.withValue(of: name, in: reader) { try [KeyPermission](decoding: $0) }
    }

    /// In order of their bytes.
    public func userNames() throws -> [[UInt8]] { try names(UserTable.users) }
    public func roleNames() throws -> [[UInt8]] { try names(UserTable.roles) }

    private func names(_ table: FamilyTable) throws -> [[UInt8]] {
        var names: [[UInt8]] = []
        try table.visit(in: reader) { name, _ in
            names.append([UInt8](name))
            return true
        }
        return names
    }

    /// What somebody may do; nothing where there is no such user.
    public func grants(of name: [UInt8]) throws -> KeyGrants {
        guard let user = try user(name) else { return .none }
        return KeyGrants(try user.roles.flatMap { try role($0) ?? [] }, isRoot: user.isRoot)
    }
}
