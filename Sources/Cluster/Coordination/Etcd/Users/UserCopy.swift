import Automata

/// The users and roles of an etcd.
package struct UserCopy {
    package var isEnabled: Bool = false
    package var revision: Int64 = 0
    package var users: [(name: [UInt8], passwordHash: [UInt8]?, roles: [[UInt8]])] = []
    package var roles: [(name: [UInt8], permissions: [KeyPermission])] = []

    package init() {}

    package var isEmpty: Bool { !isEnabled && users.isEmpty && roles.isEmpty }

    /// Replaces all users and roles of a migration's target.
    ///
    /// - Parameter tokenKey: random bytes, for a target that has no key for its tokens yet.
    package func item(tokenKey: [UInt8]) throws -> MigrationItem {
        try ImportedNumber.check(revision, "auth revision")
        var encoder = CommandEncoder(capacity: 256)
        encoder.write(isEnabled ? UInt8(1) : 0)
        encoder.write(revision)
        encoder.write(tokenKey)
        encoder.write(users) { encoder, user in
            var record = UserRecord(passwordHash: user.passwordHash, passwordRevision: 0)
            record.roles = user.roles.sorted { compareBytes($0, $1) < 0 }
            encoder.write(user.name)
            encoder.write(record.encoded)
        }
        encoder.write(roles) { encoder, role in
            encoder.write(role.name)
            encoder.write(role.permissions.encoded)
        }
        return MigrationItem(copy: encoder.bytes, of: .users)
    }
}

extension UserSpace {
    public mutating func applyCopy(_ payload: UnsafeRawBufferPointer, in turn: inout Turn) throws {
        var decoder = CommandDecoder(payload)
        let store: any OrderedTransaction = turn.transaction
        let reader = UserReader(store)
        var rules: AccessRules = try reader.rules()
        rules.areEnabled = try decoder.flags(below: 2) == 1
        // Frontends notice a change by this number.
        rules.revision = max(try decoder.signedNumber(), rules.revision + 1)
        let tokenKey: [UInt8] = try decoder.string()
        if rules.tokenKey.isEmpty { rules.tokenKey = tokenKey }
        let users: [([UInt8], UserRecord)] = try decoder.elements { (decoder: inout CommandDecoder) in
            let name: [UInt8] = try decoder.string()
            var user = try UserRecord(decoding: decoder.borrowedString())
            // A token stays valid until its user's password changes.
            let known: UserRecord? = try reader.user(name)
            user.passwordRevision =
                known.flatMap { $0.passwordHash == user.passwordHash ? $0.passwordRevision : nil }
                ?? rules.revision
            return (name, user)
        }
        let roles: [([UInt8], [UInt8])] = try decoder.elements { (try $0.string(), try $0.string()) }
        try turn.allowance?.spend(10 * (users.count + roles.count))
        for name in try reader.userNames() { try UserTable.users.remove(name, in: store) }
        for name in try reader.roleNames() { try UserTable.roles.remove(name, in: store) }
        for (name, user) in users { try UserTable.users.put(user.encoded, for: name, in: store) }
        for (name, permissions) in roles { try UserTable.roles.put(permissions, for: name, in: store) }
        try rules.write(to: store)
        self = try UserSpace(from: store)
    }
}
