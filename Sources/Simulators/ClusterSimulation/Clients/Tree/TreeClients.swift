import Automata
import Coordination
import Member
import Paxos
import Simulation

/// The clients of the tree in a run, and those who serve them: sessions that begin, change the tree, read at their members,
/// fall silent, lose their connections, go on elsewhere and end. What they do is what ZooKeeper's clients have done for
/// them, but for its form on the wire.
struct TreeClients {
    typealias Asked = (process: ProcessID, request: MemberRequest)

    /// By which their requests come; the other clients of a member come by its number.
    static let port: UInt64 = 0

    /// What was asked over a connection, and not answered.
    struct Question {
        enum Kind: Hashable {
            case catchUp, attachment, close
            case change(number: Int64)
            case renewals, confirmedRenewal, upkeep
        }

        let kind: Kind
        let process: ProcessID
        /// 0 where it is for no client.
        let connection: UInt64
        let invoked: Instant
        /// The highest slot that some client knew of.
        let floor: Slot
    }

    let plan: TreePlan
    var random: SeededRandom
    var clients: [TreeClient] = []
    var feeds: [TreeFeed] = []
    /// By token.
    private(set) var pending: [UInt64: Question] = [:]
    /// Made by somebody, as its client knows; the latest.
    var paths: [[UInt8]] = []
    var points: [MemberPoint: Int] = [:]
    /// Events that were told.
    var events = 0
    /// What clients have come to believe since the run last passed that on to its checker.
    var beliefs: [Belief] = []
    private var lastToken: UInt64 = 0
    var lastLook = Instant.zero
    private var isOver = false

    init(_ plan: TreePlan, seed: UInt64) {
        self.plan = plan
        random = SeededRandom(seed: seed &+ 0x5EED_0F_7EE5)
    }

    mutating func gap() -> TimeSpan { TimeSpan(nanoseconds: random.below(2 * plan.gap.nanoseconds) + 1) }

    mutating func number() -> UInt64 {
        lastToken += 1
        return lastToken
    }

    mutating func ask(
        _ request: ServiceRequest, _ kind: Question.Kind, at process: ProcessID, over connection: UInt64 = 0,
        _ judge: MemberJudge, _ now: Instant
    ) -> Asked {
        let token = number()
        pending[token] = Question(
            kind: kind, process: process, connection: connection, invoked: now, floor: judge.known)
        return (process, .client(request, ClientToken(port: Self.port, token: token)))
    }

    var oldest: Question? { pending.min { $0.key < $1.key }?.value }

    mutating func take(_ token: UInt64) -> Question? { pending.removeValue(forKey: token) }

    /// The member is down, or hears nobody.
    mutating func lose(_ process: ProcessID) {
        pending = pending.filter { $0.value.process != process }
        for place in clients.indices where clients[place].process == process { leave(place) }
        feeds.removeAll { $0.process == process }
    }

    /// The connection ends, and the session goes on as long as its time.
    mutating func leave(_ place: Int) {
        clients[place].phase = .away
        clients[place].process = nil
        clients[place].connection = 0
    }

    // MARK: while faults strike

    mutating func act(
        at doors: [TreeDoor], mayAsk: Bool, _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        var asked = try serve(doors, judge, now)
        guard !doors.isEmpty, mayAsk else { return asked }
        if clients.count < plan.clients, random.chance(300_000) { clients.append(newClient()) }
        guard !clients.isEmpty else { return asked }
        let place = random.index(clients.count)
        guard clients[place].silentUntil <= now else { return asked }
        guard clients[place].phase == .open else { return asked + connect(place, doors, judge, now) }
        guard let door = doors.first(where: { $0.process == clients[place].process }) else { return asked }
        switch random.below(1_000) {
        case ..<600: asked += change(place, at: door, judge, now)
        case ..<800: asked += try read(place, at: door, judge)
        case ..<860: leave(place)
        case ..<880: asked.append(close(place, at: door, judge, now))
        case ..<900: asked += try collect(at: door, judge, now)
        case ..<(900 + plan.silences): fallSilent(place, at: now)
        case 990... where plan.hasMirror:
            let command = TreeCommand.mirror(random.element(TreeMirrorCheck.prefixes))
            asked.append(look(after: command, at: door, judge, now))
        default: break
        }
        return asked
    }

    private mutating func newClient() -> TreeClient {
        let name = number()
        return TreeClient(
            milliseconds: Int64(plan.span.nanoseconds / 1_000_000 / (random.coin() ? 1 : 2)),
            identity: ClientIdentity("digest", "\(name):x"), password: Array("\(random.next())".utf8))
    }

    /// For a while or for good, with the connection or without.
    private mutating func fallSilent(_ place: Int, at now: Instant) {
        guard random.chance(800_000) else {
            clients.remove(at: place)
            return
        }
        let span = TimeSpan(nanoseconds: random.below(3 * plan.span.nanoseconds))
        clients[place].silentUntil = now + span
        if random.coin() { leave(place) }
    }

    // MARK: once faults have stopped

    /// All go on with what lasts, and none falls silent; then all do at once, and every session has to end.
    mutating func settle(
        at doors: [TreeDoor], isOver: Bool, _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        if isOver { clients = [] }
        self.isOver = isOver
        feeds.removeAll { feed in !doors.contains { $0.process == feed.process } }
        var asked = try serve(doors, judge, now)
        for place in clients.indices {
            clients[place].silentUntil = .zero
            guard clients[place].phase == .open else {
                if !doors.isEmpty { asked += connect(place, doors, judge, now) }
                continue
            }
            guard let door = doors.first(where: { $0.process == clients[place].process }) else {
                leave(place)
                continue
            }
            if random.chance(50_000) { asked += change(place, at: door, judge, now) }
            if random.chance(50_000) { asked += try read(place, at: door, judge) }
        }
        return asked
    }

    /// Nothing is left that anybody waits for.
    func areDone(_ judge: MemberJudge) -> Bool {
        plan.clients == 0
            || isOver && pending.isEmpty && judge.tree.sessions.isEmpty
                && feeds.allSatisfy { $0.next > judge.tree.revision }
    }

    func complaint(_ judge: MemberJudge) -> String {
        let behind = feeds.filter { $0.next <= judge.tree.revision }.map { "\($0.process) from \($0.next)" }
        return "\(judge.tree.sessions.count) sessions, \(pending.count) questions of the tree's clients, "
            + "watching \(behind)"
    }
}

extension MemberStatistics {
    mutating func note(_ trees: TreeClients, _ judge: TreeJudge) {
        self[.watchEvents] += trees.events
        points.merge(trees.points, uniquingKeysWith: +)
        points.merge(judge.points, uniquingKeysWith: +)
    }
}
