import Automata
import Coordination
import Simulation

/// A request of an etcd client in a run with authentication.
struct UserRequest {
    enum Action {
        case administration(UserCommand)
        case keyValue(KeyValueCommand)
        case grantLease(LeaseID)
        case revokeLease(LeaseID)
    }

    let action: Action
    /// Nil for a client that has not authenticated.
    let user: ActingUser?

    var payload: Payload {
        let command: Command =
            switch action {
            case .administration(let command): command.command
            case .keyValue(let command): command.command
            case .grantLease(let lease): LedgerCommand.grantLease(lease, seconds: 3).command
            case .revokeLease(let lease): LedgerCommand.revokeLease(lease).command
            }
        return EntryPayload.encode(user.map { ActingCommand(command, by: $0).encoded } ?? command)
    }
}

/// Draws requests that manage etcd's users and roles, and requests of those users on the keys below `u/`.
struct UserWorkload {
    /// The other etcd clients of the run act as this user, whose credentials never become outdated.
    static let administrator = ActingUser(name: UserModel.root, rulesRevision: .max)
    static let users: [[UInt8]] = ["ann", "bob"].map { Array($0.utf8) }
    private static let roles: [[UInt8]] = ["dev", "ops"].map { Array($0.utf8) }
    private static let keys: [[UInt8]] = ["u/a", "u/b", "u/c", "u/d"].map { Array($0.utf8) }
    /// Each key and its immediate successor, in order. Every range begins and ends at one of these, or has no
    /// end, so two sets of ranges that contain the same bounds contain the same keys.
    static let bounds: [[UInt8]] = keys.flatMap { [$0, $0 + [0]] }
    /// The other clients' leases have IDs above 1,000.
    private static let leases: [LeaseID] = [LeaseID(901), LeaseID(902)]

    private var random: SeededRandom

    /// Returns nil for a seed whose run has no users. A ZooKeeper client never shares a run with them.
    init?(seed: UInt64) {
        guard seed % 4 == 1 || seed % 16 == 3 else { return nil }
        random = SeededRandom(seed: seed ^ 0x05E2_5EED)
    }

    /// Returns no request if it is the other etcd clients' turn.
    mutating func requests(_ model: UserModel, revision: Int64) -> [UserRequest] {
        guard random.coin() else { return [] }
        if !model.isEnabled, random.chance(200_000) {
            return setup(model).map { UserRequest(action: .administration($0), user: Self.administrator) }
        }
        guard random.chance(300_000) else { return [UserRequest(action: use(revision), user: user(model))] }
        let user: ActingUser? = random.chance(800_000) ? Self.administrator : user(model)
        return [UserRequest(action: .administration(administration(model)), user: user)]
    }

    private mutating func user(_ model: UserModel) -> ActingUser? {
        if random.chance(60_000) { return nil }
        let age: Int64 = random.chance(80_000) ? 1 : 0
        return ActingUser(name: random.element(Self.users), rulesRevision: model.revision - age)
    }

    private mutating func range() -> KeyRange {
        let start: Int = random.index(Self.bounds.count - 1)
        switch random.below(5) {
        case 0: return KeyRange(key: random.element(Self.keys))
        case 1: return KeyRange(key: Self.bounds[start], end: [])
        default:
            let end: Int = random.number(in: start + 1...Self.bounds.count - 1)
            return KeyRange(key: Self.bounds[start], end: Self.bounds[end])
        }
    }

    // MARK: Administration

    private mutating func permission() -> KeyPermission {
        KeyPermission(random.element([.read, .write, .readWrite, .readWrite]), range())
    }

    /// The commands that create what is missing and enable authentication.
    private mutating func setup(_ model: UserModel) -> [UserCommand] {
        var commands: [UserCommand] = []
        for role in Self.roles where model.roles[role] == nil {
            commands.append(.addRole(role))
            for _ in 0..<2 { commands.append(.grantPermission(permission(), to: role)) }
        }
        for (name, role) in zip(Self.users + [UserModel.root], Self.roles + [UserModel.root]) {
            if model.users[name] == nil { commands.append(.addUser(name, passwordHash: [1])) }
            if model.users[name]?.roles.contains(role) != true { commands.append(.grantRole(role, to: name)) }
        }
        return commands + [.enable(tokenKey: [UInt8(random.index(256))])]
    }

    private mutating func administration(_ model: UserModel) -> UserCommand {
        let name: [UInt8] = random.chance(200_000) ? UserModel.root : random.element(Self.users)
        let isRootRole: Bool = random.chance(name == UserModel.root ? 600_000 : 100_000)
        let role: [UInt8] = isRootRole ? UserModel.root : random.element(Self.roles)
        if model.users[name] == nil, random.coin() {
            return .addUser(name, passwordHash: random.coin() ? nil : [2])
        }
        if model.roles[role] == nil, random.coin() { return .addRole(role) }
        switch random.below(100) {
        case ..<4: return .disable
        case ..<8: return .enable(tokenKey: [UInt8(random.index(256))])
        case ..<11: return .addUser(name, passwordHash: [3])
        case ..<16: return .deleteUser(name)
        case ..<22: return .setPassword(name, hash: [UInt8(random.index(256))])
        case ..<42: return .grantRole(role, to: name)
        case ..<52: return .revokeRole(role, from: name)
        case ..<55: return .addRole(role)
        case ..<60: return .deleteRole(role)
        case ..<85: return .grantPermission(permission(), to: role)
        default:
            let ranges: [KeyRange] = (0..<8).map { _ in range() }
            let granted: [KeyRange] = (model.roles[role] ?? []).map(\.range)
            return .revokePermission(ranges.first(where: granted.contains) ?? ranges[0], from: role)
        }
    }

    // MARK: Keys and leases

    private mutating func use(_ revision: Int64) -> UserRequest.Action {
        switch random.below(100) {
        case ..<35: .keyValue(.put(put()))
        case ..<50: .keyValue(.delete(delete()))
        case ..<75: .keyValue(.transaction(transaction()))
        case ..<78: .keyValue(.compact(revision: max(1, revision - 20)))
        case ..<92: .grantLease(random.element(Self.leases))
        default: .revokeLease(random.element(Self.leases))
        }
    }

    private mutating func put() -> PutOperation {
        var put = PutOperation(
            key: random.element(Self.keys), value: [UInt8(random.index(256))])
        put.previousKeyValue = random.chance(300_000)
        if random.coin() { put.lease = random.element(Self.leases).rawValue }
        return put
    }

    private mutating func delete() -> DeleteOperation {
        var delete = DeleteOperation(range: range())
        delete.previousKeyValue = random.chance(300_000)
        return delete
    }

    private mutating func transaction() -> KeyValueTransaction {
        var transaction = KeyValueTransaction()
        if random.coin() {
            transaction.compares = [Compare(range: range(), relation: .greater, operand: .version(0))]
        }
        (transaction.success, transaction.failure) = (branch(), branch())
        return transaction
    }

    private mutating func branch() -> [KeyValueTransaction.Operation] {
        switch random.below(8) {
        case 0, 1: [.put(put())]
        case 2: [.delete(delete())]
        case 3: [.range(RangeQuery(range: range()))]
        case 4: [.transaction(transaction())]
        default: []
        }
    }
}
