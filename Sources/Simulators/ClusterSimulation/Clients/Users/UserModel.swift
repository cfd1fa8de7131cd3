import Coordination

/// A reference model of etcd's users, roles and permissions. It decides whether a range is permitted by
/// trying each key of `UserWorkload.bounds`, where the product merges intervals.
struct UserModel: Equatable {
    struct User: Equatable {
        var passwordHash: [UInt8]?
        var passwordRevision: Int64
        var roles: Set<[UInt8]> = []
    }

    static let root: [UInt8] = Array("root".utf8)

    private(set) var isEnabled: Bool = false
    private(set) var revision: Int64 = 1
    private(set) var tokenKey: [UInt8] = []
    private(set) var users: [[UInt8]: User] = [:]
    private(set) var roles: [[UInt8]: Set<KeyPermission>] = [:]

    init() {}

    init(_ reader: UserReader) throws {
        let rules: AccessRules = try reader.rules()
        (isEnabled, revision, tokenKey) = (rules.areEnabled, rules.revision, rules.tokenKey)
        for name in try reader.userNames() {
            users[name] = try reader.user(name).map {
                User(
                    passwordHash: $0.passwordHash, passwordRevision: $0.passwordRevision, roles: Set($0.roles)
                )
            }
        }
        for name in try reader.roleNames() { roles[name] = try reader.role(name).map { Set($0) } }
    }

    // MARK: Authorization

    func isAdministrator(_ name: [UInt8]) -> Bool { users[name]?.roles.contains(Self.root) == true }

    /// - Parameter access: Either `.read` or `.write`.
    func allows(_ name: [UInt8], to access: KeyPermission.Kind, _ range: KeyRange) -> Bool {
        func contains(_ range: KeyRange, _ key: [UInt8]) -> Bool {
            guard let end: [UInt8] = range.end else { return key == range.key }
            return !key.lexicographicallyPrecedes(range.key)
                && (end.isEmpty || key.lexicographicallyPrecedes(end))
        }
        if isAdministrator(name) { return true }
        let granted: [KeyPermission] = (users[name]?.roles ?? []).flatMap { roles[$0] ?? [] }
            .filter { $0.kind == access || $0.kind == .readWrite }
        return UserWorkload.bounds.allSatisfy { key in
            !contains(range, key) || granted.contains { contains($0.range, key) }
        }
    }

    /// Returns why the request must be refused before it is executed, or nil.
    func refusal(of request: UserRequest, leaseKeys: (LeaseID) throws -> [[UInt8]]) rethrows -> LedgerRefusal?
    {
        guard isEnabled else { return nil }
        guard let user: ActingUser = request.user else {
            // Members compact without a user.
            if case .keyValue(.compact) = request.action { return nil }
            return .userMissing
        }
        if case .administration = request.action {
            return isAdministrator(user.name) ? nil : .permissionDenied
        }
        if user.rulesRevision < revision { return .rulesChanged }
        var needs: [KeyPermission] = []
        var operations: [KeyValueTransaction.Operation] = []
        var leases: [LeaseID] = []
        switch request.action {
        case .keyValue(.compact): return isAdministrator(user.name) ? nil : .permissionDenied
        case .keyValue(.put(let put)): operations = [.put(put)]
        case .keyValue(.delete(let delete)): operations = [.delete(delete)]
        case .keyValue(.transaction(let transaction)): operations = [.transaction(transaction)]
        case .revokeLease(let lease): leases = [lease]
        case .grantLease, .administration: break
        }
        while let operation: KeyValueTransaction.Operation = operations.popLast() {
            switch operation {
            case .range(let query): needs.append(KeyPermission(.read, query.range))
            case .put(let put):
                needs.append(KeyPermission(.write, KeyRange(key: put.key)))
                if put.previousKeyValue { needs.append(KeyPermission(.read, KeyRange(key: put.key))) }
                if put.lease != 0 { leases.append(LeaseID(put.lease)) }
            case .delete(let delete):
                needs.append(KeyPermission(.write, delete.range))
                if delete.previousKeyValue { needs.append(KeyPermission(.read, delete.range)) }
            case .transaction(let transaction):
                needs += transaction.compares.map { KeyPermission(.read, $0.range) }
                operations += transaction.success + transaction.failure
            }
        }
        for lease in leases { needs += try leaseKeys(lease).map { KeyPermission(.write, KeyRange(key: $0)) } }
        return needs.allSatisfy { allows(user.name, to: $0.kind, $0.range) } ? nil : .permissionDenied
    }

    // MARK: Administration

    /// Returns why the command fails, or nil.
    mutating func apply(_ command: UserCommand) -> UserRefusal? {
        switch command {
        case .enable(let key):
            if isEnabled { return nil }
            if users[Self.root] == nil { return .rootMissing }
            if !isAdministrator(Self.root) { return .rootWithoutRole }
            // As in etcd, enabling authentication does not advance the revision.
            (isEnabled, tokenKey) = (true, key)
            return nil
        case .disable:
            if !isEnabled { return nil }
            isEnabled = false
        case .addUser(let name, let hash):
            if users[name] != nil { return .userExists }
            users[name] = User(passwordHash: hash, passwordRevision: revision + 1)
        case .deleteUser(let name):
            if isEnabled, name == Self.root { return .rootNeeded }
            if users.removeValue(forKey: name) == nil { return .userNotFound }
        case .setPassword(let name, let hash):
            guard let user: User = users[name] else { return .userNotFound }
            users[name] = User(
                passwordHash: user.passwordHash == nil ? nil : hash, passwordRevision: revision + 1,
                roles: user.roles)
        case .grantRole(let role, let name):
            if users[name] == nil { return .userNotFound }
            if role != Self.root, roles[role] == nil { return .roleNotFound }
            if users[name]?.roles.insert(role).inserted == false { return nil }
        case .revokeRole(let role, let name):
            if isEnabled, name == Self.root, role == Self.root { return .rootNeeded }
            if users[name] == nil { return .userNotFound }
            if users[name]?.roles.remove(role) == nil { return .roleNotGranted }
        case .addRole(let role):
            if roles[role] != nil { return .roleExists }
            roles[role] = []
        case .deleteRole(let role):
            if isEnabled, role == Self.root { return .rootNeeded }
            if roles.removeValue(forKey: role) == nil { return .roleNotFound }
            for name in users.keys { users[name]?.roles.remove(role) }
        case .grantPermission(let permission, let role):
            guard let old: Set<KeyPermission> = roles[role] else { return .roleNotFound }
            roles[role] = old.filter { $0.range != permission.range }.union([permission])
        case .revokePermission(let range, let role):
            guard let old: Set<KeyPermission> = roles[role] else { return .roleNotFound }
            if !old.contains(where: { $0.range == range }) { return .permissionNotGranted }
            roles[role] = old.filter { $0.range != range }
        }
        revision += 1
        return nil
    }
}
