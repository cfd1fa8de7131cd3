import Automata
import Coordination
import Member
import Paxos
import Simulation

/// A member as clients of the catalog find it.
struct CatalogDoor {
    let process: ProcessID
    /// Nil while nothing can be relied on.
    let store: (any OrderedStore)?
    /// By the clock of its machine.
    let time: Instant
    /// Whether it takes itself for the leader.
    let leads: Bool
    /// Whether clients are answered there in the end.
    var serves = true
}

/// Simulates Consul sessions that contend for locks, write with their fencing tokens, stop renewing and end. It also proposes
/// the leader's time, by which they expire.
struct CatalogClients {
    typealias Asked = (process: ProcessID, request: MemberRequest)

    /// By which their requests come.
    static let port = UInt64.max
    private static let node = "n"
    static let prefix = Array("l/".utf8)

    struct Client {
        var session: UniqueID?
        /// Whether the session is known to have begun.
        var isOpen = false
        /// The lock that it got last, and under which number.
        var lock: (key: [UInt8], number: UInt64)?
        var renewed = Instant.zero
        var silentUntil = Instant.zero
    }

    struct Question {
        enum Kind {
            case begin, renew
            case acquire([UInt8])
            case other, upkeep
        }
        let kind: Kind
        let process: ProcessID
        /// For whom it was asked; nil for the member itself.
        let client: UniqueID?
        let invoked: Instant
        let floor: Slot
    }

    let plan: CatalogPlan
    private var random: SeededRandom
    private var workload: ConsulWorkload
    private var clients: [Client] = []
    private var clocks: [ProcessID: CatalogClock] = [:]
    private(set) var pending: [UInt64: Question] = [:]
    private var lastNumber: UInt64 = 0
    private var isOver = false

    init(_ plan: CatalogPlan, seed: UInt64) {
        self.plan = plan
        workload = ConsulWorkload(seed: seed)
        random = SeededRandom(seed: seed &+ 0x5EED_0F_CA_7A10)
        clients = Array(repeating: Client(), count: plan.clients)
    }

    mutating func gap() -> TimeSpan { TimeSpan(nanoseconds: random.below(2 * plan.gap.nanoseconds) + 1) }

    private mutating func number() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    private mutating func ask(
        _ command: CatalogCommand, _ kind: Question.Kind, at process: ProcessID, for client: UniqueID? = nil,
        _ judge: MemberJudge, _ now: Instant
    ) -> Asked {
        let token: ClientToken = expectAnswer(to: kind, at: process, for: client, judge, now)
        var encoded: Command = command.command
        if plan.deletesTreesInBulk, case .key(.deleteTree(let prefix), _) = command {
            encoded = BulkTreeDeletion(prefix: prefix).command
        }
        return (process, .client(.command(EntryPayload.encode(encoded)), token))
    }

    private mutating func expectAnswer(
        to kind: Question.Kind, at process: ProcessID, for client: UniqueID?, _ judge: MemberJudge,
        _ now: Instant
    ) -> ClientToken {
        let token = number()
        pending[token] = Question(
            kind: kind, process: process, client: client, invoked: now, floor: judge.known)
        return ClientToken(port: Self.port, token: token)
    }

    /// The member is down, or hears nobody.
    mutating func lose(_ process: ProcessID) {
        pending = pending.filter { $0.value.process != process }
        clocks[process] = nil
    }

    // MARK: what is done

    /// - Parameter mayAsk: whether clients do anything; the time is told in any case.
    mutating func act(
        at doors: [CatalogDoor], mayAsk: Bool, _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        var asked = try tellTime(at: doors, judge, now)
        let open = doors.filter { $0.serves && $0.store != nil }
        guard mayAsk, !open.isEmpty, !clients.isEmpty else { return asked }
        let (place, door) = (random.index(clients.count), random.element(open))
        guard clients[place].silentUntil <= now else { return asked }
        if try read(door, { try $0.node(Self.node) }) == nil {
            let node = CatalogRegistration(CatalogNode(name: Self.node, address: "10.0.0.1"))
            return asked + [ask(.register(node), .upkeep, at: door.process, judge, now)]
        }
        asked += try use(place, at: door, judge, now)
        return asked
    }

    private func read<R>(_ door: CatalogDoor, _ body: (CatalogReader) throws -> R?) throws(Violation) -> R? {
        do { return try door.store?.read { try body(CatalogReader($0)) } ?? nil } catch {
            throw Violation(.state, "the catalog cannot be read: \(error)")
        }
    }

    private mutating func tellTime(
        at doors: [CatalogDoor], _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        var asked: [Asked] = []
        for door in doors {
            let look = try door.leads ? read(door) { try $0.clock() } : nil
            guard let command = clocks[door.process, default: CatalogClock()].onLook(look, at: door.time)
            else {
                continue
            }
            asked.append(ask(command, .upkeep, at: door.process, judge, now))
        }
        return asked
    }

    private mutating func use(
        _ place: Int, at door: CatalogDoor, _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        guard let id = clients[place].session else {
            let id = UniqueID(high: 1, low: number())
            clients[place] = Client(session: id, renewed: now)
            var session = CatalogSession(node: Self.node)
            (session.span, session.lockDelay) = (plan.span.nanoseconds / 1_000_000, plan.delay)
            session.behavior = random.chance(300_000) ? .delete : .release
            var asked: [Asked] = []
            if random.chance(250_000) {
                let check = plan.check(of: place)
                session.nodeChecks = [check.id]
                var registration = CatalogRegistration(CatalogNode(name: Self.node, address: "10.0.0.1"))
                registration.checks = [check]
                asked.append(ask(.register(registration), .upkeep, at: door.process, judge, now))
            } else if plan.workloadPPM > 0 {
                workload.vary(&session, judge.consul.model.state)
            }
            return asked + [ask(.createSession(id, session), .begin, at: door.process, for: id, judge, now)]
        }
        if clients[place].renewed + TimeSpan(nanoseconds: plan.span.nanoseconds / 3) < now {
            clients[place].renewed = now
            return [ask(.renewSession(id), .renew, at: door.process, for: id, judge, now)]
        }
        guard clients[place].isOpen else { return [] }
        let key = Self.prefix + [UInt8(0x61 + random.index(3))]
        func request(_ command: CatalogCommand, _ kind: Question.Kind = .other) -> Asked {
            self.ask(command, kind, at: door.process, for: id, judge, now)
        }
        if plan.workloadPPM > 0, random.chance(plan.workloadPPM) {
            do { return try workload.commands(for: id, judge).map { request($0) } } catch {
                throw Violation(.state, "the Consul snapshot cannot be taken: \(error)")
            }
        }
        switch random.below(1_000) {
        case ..<350:
            let acquisition = KeyOperation.put(key, value: [], flags: 0, .acquired(by: id))
            // Whoever has it loses it with the key, and not its number.
            let removal = TransactionOperation.key(.delete(key, index: nil))
            let operations = (random.chance(100_000) ? [removal] : []) + [.key(acquisition)]
            return [request(.transaction(operations), .acquire(key))]
        case ..<600:
            guard let lock = clients[place].lock else { return [] }
            let value = Array("\(number())".utf8)
            return [request(.key(.put(lock.key, value: value, flags: 0, .none), fence: lock.number))]
        case ..<700:
            guard let lock = clients[place].lock else { return [] }
            return [request(.key(.put(lock.key, value: [], flags: 0, .released(by: id)), fence: nil))]
        case ..<720 where plan.deletesTreesInBulk:
            // Only a key that was never locked is deleted without a tombstone of its own.
            let unlocked = KeyOperation.put(key + Array("/plain".utf8), value: [], flags: 0, .none)
            let deletion = KeyOperation.deleteTree(random.coin() ? Self.prefix : key)
            return [unlocked, deletion].map { request(.key($0, fence: nil)) }
        case ..<730: return [request(.key(.delete(key, index: nil), fence: nil))]
        case ..<750: return [request(.endSession(id))]
        case ..<(750 + plan.silences):
            clients[place].silentUntil = now + TimeSpan(nanoseconds: random.below(4 * plan.span.nanoseconds))
            return []
        default: return []
        }
    }

    // MARK: what is answered

    mutating func onAnswer(
        _ token: UInt64, _ result: Result<ServiceAnswer, ServiceError>, _ judge: inout MemberJudge
    ) throws(Violation) {
        guard let question = pending.removeValue(forKey: token) else {
            throw Violation(.invariant, "\(token) of the catalog's clients is answered twice, or unasked")
        }
        guard case .success(.outcome(let outcome, let slot)) = result else { return }
        try judge.judge(outcome, in: Slot(slot), askedKnowing: question.floor)
        guard let outcome = outcome as? CatalogOutcome,
            let place = clients.firstIndex(where: { $0.session != nil && $0.session == question.client })
        else { return }
        switch (question.kind, outcome) {
        case (.begin, .session): clients[place].isOpen = true
        case (.begin, _), (_, .noSuchSession), (_, .refusedKey(.noSession, _)): clients[place] = Client()
        case (.acquire(let key), .transaction(let results)):
            guard case .key(let found)? = results.first else { break }
            clients[place].lock = (key, found.record.lockIndex)
        default: break
        }
    }

    // MARK: once faults have stopped

    /// Clients go on for a while, and then all fall silent, and every session has to end.
    mutating func settle(
        at doors: [CatalogDoor], isOver: Bool, _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        self.isOver = isOver
        return try act(at: doors, mayAsk: !isOver, judge, now)
    }

    func areDone(_ judge: MemberJudge) -> Bool {
        plan.clients == 0
            || isOver && pending.isEmpty && judge.catalog.sessions.isEmpty
    }

    func complaint(_ judge: MemberJudge) -> String {
        "\(judge.catalog.sessions.count) sessions of the catalog, \(pending.count) questions of its clients"
    }
}
