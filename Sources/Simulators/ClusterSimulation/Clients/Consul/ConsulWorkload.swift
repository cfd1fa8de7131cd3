import Automata
import Coordination
import Paxos
import Simulation

/// Draws the Consul requests that go beyond plain locking: registrations, deregistrations, check updates,
/// mixed transactions and snapshot restores. The few names make requests collide. The model's state guides
/// the draws, so that most conditions hold and transactions get past their first operation.
struct ConsulWorkload {
    static let nodes: [String] = ["n", "n2"]
    static let serviceNames: [String] = ["web", "db"]
    private static let serviceIDs: [String] = ["s1", "s2"]
    private static let checkIDs: [String] = ["disk", "http", "ttl"]
    private static let keys: [[UInt8]] = ["m/a", "m/a/b", "m/c"].map { Array($0.utf8) }
    private static let prefixes: [[UInt8]] = ["m/", "m/a", "m/a/"].map { Array($0.utf8) }

    private var random: SeededRandom
    private var snapshots: UInt64 = 0

    init(seed: UInt64) { random = SeededRandom(seed: seed ^ 0xC0_5517) }

    /// A snapshot's ID names the slot after which it was taken, so that the checker knows its contents.
    static func slot(ofSnapshot id: UniqueID) -> Int { Int(id.high) }

    /// Throws what the store throws.
    mutating func commands(for session: UniqueID, _ judge: MemberJudge) throws -> [CatalogCommand] {
        let model: ConsulModel = judge.consul.model
        switch random.below(100) {
        case ..<20: return [.register(registration())]
        case ..<27:
            return [
                .updateCheck(
                    node: nodeName(), check: checkID(), status: status(),
                    output: random.element(["", "slow"]))
            ]
        case ..<30:
            return [.deregister(node: nodeName(), service: random.element(Self.serviceIDs), check: nil)]
        case ..<33: return [.deregister(node: nodeName(), service: nil, check: checkID())]
        case ..<35: return [.deregister(node: nodeName(), service: nil, check: nil)]
        case ..<38: return try restore(judge)
        case ..<50:
            let key: [UInt8] = random.element(Self.keys)
            let fence: UInt64? = random.coin() ? nil : random.below(model.lockIndexes[key, default: 0] + 2)
            return [.key(write(key, session, model), fence: fence)]
        default: return [.transaction(transaction(session, model, revision: judge.revision + 1))]
        }
    }

    /// Moves a new session to a random node, and makes it depend on some of that node's checks.
    mutating func vary(_ session: inout CatalogSession, _ state: ConsulState) {
        if state.nodes.count == Self.nodes.count { session.node = nodeName() }
        session.lockDelay = .milliseconds(random.element([0, 200, 1_000]))
        for id in Self.checkIDs {
            let check: ConsulState.Check? = state.checks[ConsulState.ID(id, on: session.node)]?.value
            guard random.chance(check?.isCritical == false ? 500_000 : 40_000) else { continue }
            if check?.service == "" {
                session.nodeChecks.append(anyCase(id))
            } else {
                let dependency: CatalogSession.ServiceCheck = .init(id: anyCase(id), namespace: "")
                session.serviceChecks = (session.serviceChecks ?? []) + [dependency]
            }
        }
    }

    // MARK: Nodes, services and checks

    private mutating func anyCase(_ name: String) -> String {
        random.chance(150_000) ? name.uppercased() : name
    }

    private mutating func nodeName() -> String { anyCase(random.element(Self.nodes)) }

    private mutating func checkID() -> String { anyCase(random.element(Self.checkIDs)) }

    private mutating func status() -> String {
        random.chance(600_000)
            ? CatalogCheck.passing : random.element([CatalogCheck.warning, CatalogCheck.critical])
    }

    private mutating func node() -> CatalogNode {
        CatalogNode(name: nodeName(), address: random.chance(200_000) ? "10.0.0.2" : "10.0.0.1")
    }

    private mutating func service() -> CatalogService {
        var service = CatalogService(
            id: random.element(Self.serviceIDs), name: random.element(Self.serviceNames))
        service.port = random.element([80, 443])
        return service
    }

    private mutating func check() -> CatalogCheck {
        var check = CatalogCheck(id: checkID())
        check.status = status()
        if check.id.lowercased() != "disk" { check.serviceID = random.element(Self.serviceIDs) }
        if check.id.lowercased() == "ttl" { check.span = 800 }
        return check
    }

    private mutating func registration() -> CatalogRegistration {
        var registration = CatalogRegistration(node())
        registration.keepsNode = random.coin()
        if random.chance(800_000) { registration.service = service() }
        for _ in 0..<random.index(4) {
            var check: CatalogCheck = check()
            if !check.serviceID.isEmpty, let id: String = registration.service?.id, random.chance(800_000) {
                check.serviceID = id
            }
            registration.checks.append(check)
        }
        return registration
    }

    // MARK: Keys and transactions

    private mutating func index(near right: Int64?) -> UInt64 {
        random.chance(800_000) ? UInt64(right ?? 0) : random.below(UInt64(right ?? 0) + 3)
    }

    private mutating func write(_ key: [UInt8], _ session: UniqueID, _ model: ConsulModel) -> KeyOperation {
        let record: ConsulState.Versioned<ConsulState.Key>? = model.state.keys[key]
        let condition: KeyOperation.Condition
        switch random.below(20) {
        case ..<4: return .delete(key, index: nil)
        case ..<6: return .delete(key, index: index(near: record?.modified))
        case ..<7: return .deleteTree(random.element(Self.prefixes))
        case ..<10: condition = .none
        case ..<12: condition = .index(index(near: record?.modified))
        case ..<18: condition = .acquired(by: session)
        default: condition = .released(by: random.coin() ? session : record?.value.session ?? session)
        }
        return .put(key, value: [UInt8(random.index(3))], flags: random.below(4) / 3, condition)
    }

    private mutating func read(_ key: [UInt8], _ session: UniqueID, _ model: ConsulModel) -> KeyOperation {
        let record: ConsulState.Versioned<ConsulState.Key>? = model.state.keys[key]
        switch random.below(6) {
        case 0: return .get(key, orEmpty: random.coin())
        case 1: return .checkIndex(key, index(near: record?.modified))
        case 2: return .checkSession(key, random.coin() ? session : record?.value.session ?? session)
        case 3: return .checkAbsence(key)
        default: return .getTree(random.element(Self.prefixes))
        }
    }

    private mutating func catalogOperation(_ model: ConsulModel, onlyReads: Bool) -> PlaceOperation {
        let place: PlaceOperation.Place =
            switch random.below(5) {
            case 0: .node(node())
            case 1, 2: .service(service(), on: nodeName())
            default: .check(check(), on: nodeName())
            }
        let verb: PlaceOperation.Verb =
            onlyReads
            ? .get : random.element([.get, .get, .set, .set, .set, .setAtIndex, .delete, .deleteAtIndex])
        return PlaceOperation(
            verb, place, index: index(near: model.find(ConsulModel.Target(place))?.modified))
    }

    /// Most operations address one key. Each is tried on a copy of the model, and few that fail there are kept.
    private mutating func transaction(_ session: UniqueID, _ model: ConsulModel, revision: Int64)
        -> [TransactionOperation]
    {
        let mainKey: [UInt8] = random.element(Self.keys)
        let onlyReads: Bool = random.chance(100_000)
        var trial: ConsulModel = model
        var operations: [TransactionOperation] = []
        for _ in 0..<random.number(in: 2...8) {
            let key: [UInt8] = random.chance(750_000) ? mainKey : random.element(Self.keys)
            let operation: TransactionOperation =
                switch random.below(10) {
                case ..<3: .place(catalogOperation(trial, onlyReads: onlyReads))
                case ..<8 where !onlyReads: .key(write(key, session, trial))
                default: .key(read(key, session, trial))
                }
            guard !Self.revisitsCheck(operation, after: operations) else { continue }
            let response: ConsulResponse = trial.apply(.transaction([operation]), at: revision) { _ in
                ConsulState()
            }
            if case .failures = response, random.chance(800_000) { continue }
            operations.append(operation)
        }
        return operations.isEmpty ? [.key(.getTree([]))] : operations
    }

    /// Whether the operation addresses a check that the transaction set before it deleted a service. The state
    /// machine validates such an operation by the service that the check had before the transaction.
    private static func revisitsCheck(
        _ operation: TransactionOperation, after earlier: [TransactionOperation]
    )
        -> Bool
    {
        guard case .place(let last) = operation, case .check = last.place else { return false }
        var wasSet: Bool = false
        for case .place(let other) in earlier where other.verb != .get {
            let sets: Bool = [.set, .setAtIndex].contains(other.verb)
            if sets, ConsulModel.Target(other.place) == ConsulModel.Target(last.place) { wasSet = true }
            if wasSet, !sets, case .service = other.place { return true }
        }
        return false
    }

    // MARK: Snapshots

    /// Restores a snapshot of an earlier slot in up to three parts. Some uploads lose a part.
    private mutating func restore(_ judge: MemberJudge) throws -> [CatalogCommand] {
        let slot: UInt64 = judge.last.rawValue - random.below(min(judge.last.rawValue, 100) + 1)
        let rows: [SnapshotRow] = try judge.store(at: Slot(slot)).read { try CatalogReader($0).snapshot() }
        snapshots += 1
        let id = UniqueID(high: slot, low: snapshots)
        let size: Int = rows.count / random.number(in: 1...3) + 1
        var parts: [CatalogCommand] = stride(from: 0, to: max(rows.count, 1), by: size).map { start in
            let part: [SnapshotRow] = Array(rows[start...].prefix(size))
            return .restore(
                SnapshotPart(of: id, from: UInt64(start), part, isLast: start + size >= rows.count))
        }
        if parts.count > 1, random.chance(300_000) { parts.remove(at: random.index(parts.count)) }
        return parts
    }
}
