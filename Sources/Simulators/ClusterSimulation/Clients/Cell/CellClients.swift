import Automata
import ChubbyProtocol
import ClientSessions
import Coordination
import Member
import Simulation

/// The clients of the cell in a run, the production's master at each member, and the connections between them.
struct CellClients {
    typealias Asked = (process: ProcessID, request: MemberRequest)

    /// By which the masters' requests come.
    static let port = UInt64.max - 2

    private enum Content {
        case toMaster(MasterInput)
        case toClient(MasterOutput)
    }

    private struct Letter {
        let client: Int
        let process: ProcessID
        /// That of the connection which carries it.
        let link: UInt64
        let content: Content
    }

    private struct HostedMaster {
        var master: CellMaster
        var inputs: [MasterInput] = []
        var renewals: CellRenewalChecker = CellRenewalChecker()
    }

    let plan: CellPlan
    private var random: SeededRandom
    private(set) var clients: [CellClient] = []
    private var masters: [ProcessID: HostedMaster] = [:]
    private var letters: [Letter] = []
    private var late: CellLateMessages
    /// How many more calls each client makes after the faults have stopped, before its last write. Few calls
    /// succeed amid faults, and it takes several to set up an ACL that denies one.
    private var calmCalls: [Int]
    /// For each session, whether its client lets it end when idle.
    private var mayIdle: [UInt64: Bool] = [:]
    /// The client and the connection of each call and link.
    private var senders: [UInt64: (client: Int, link: UInt64)] = [:]
    private var questions: [UInt64: (process: ProcessID, token: UInt64?)] = [:]
    private(set) var points: [MemberPoint: Int] = [:]
    private var lastNumber: UInt64 = 0

    init(_ plan: CellPlan, seed: UInt64) {
        self.plan = plan
        late = CellLateMessages(seed: seed)
        calmCalls = Array(repeating: plan.hasACLs ? 16 : 3, count: plan.clients)
        random = SeededRandom(seed: seed &+ 0xCE11)
        for _ in 0..<plan.clients { clients.append(CellClient(plan, &random)) }
    }

    mutating func gap() -> TimeSpan { TimeSpan(nanoseconds: random.below(2 * plan.gap.nanoseconds) + 1) }

    private mutating func number() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    /// Every client has written once without faults and ended its session, and the log knows it.
    func areDone(_ judge: MemberJudge) -> Bool {
        clients.allSatisfy(\.isClosed) && judge.cell.sessions.isEmpty
    }

    var complaint: String {
        "cell: "
            + clients.map {
                "\($0.session.caller.session) \($0.session.lease?.state as Any) \($0.call?.method as Any)"
            }.joined(separator: ", ")
    }

    /// The member is down.
    mutating func lose(_ process: ProcessID) {
        masters[process] = nil
        questions = questions.filter { $0.value.process != process }
        letters.removeAll { $0.process == process }
        for index in clients.indices where clients[index].connection?.process == process {
            clients[index].connection = nil
        }
    }

    mutating func onAnswer(_ token: UInt64, _ result: Result<ServiceAnswer, ServiceError>) {
        guard let question = questions.removeValue(forKey: token) else { return }
        masters[question.process]?.inputs.append(MasterInput(result, to: question.token))
    }

    // MARK: A turn

    /// - Parameter isCalm: faults have stopped; each client writes once more and ends its session.
    mutating func act(at doors: [CellDoor], mayAsk: Bool, isCalm: Bool, _ judge: MemberJudge, _ now: Instant)
        throws(Violation) -> [Asked]
    {
        try deliver(to: doors, judge, now)
        var asked: [Asked] = []
        for door in doors { asked += try runMaster(at: door) }
        for index in clients.indices {
            if isCalm { clients[index].heldUntil = .zero } else { trouble(index, now) }
            guard clients[index].heldUntil <= now || !clients[index].standsStill else { continue }
            keepSession(index, doors, now)
            if mayAsk || isCalm { useCell(index, isCalm: isCalm, judge, now) }
            if try judge.cell.judge(clients[index], judge, at: now) {
                points[.staleBeyondBound, default: 0] += 1
            }
        }
        return asked
    }

    private mutating func trouble(_ index: Int, _ now: Instant) {
        guard random.chance(plan.troublesPPM * (clients[index].holdsLock ? 4 : 1)) else { return }
        guard random.coin() else {
            clients[index].connection = nil
            return
        }
        clients[index].heldUntil = now + random.span(in: .zero...plan.lease * 2)
        clients[index].standsStill = random.coin()
    }

    /// A connection keeps its order. What a client sent on one that it has given up may still arrive.
    private mutating func deliver(to doors: [CellDoor], _ judge: MemberJudge, _ now: Instant)
        throws(Violation)
    {
        let due = letters
        var (held, later) = (Set<UInt64>(), [Letter]())
        letters = []
        for letter in due {
            let isPresent = clients[letter.client].connection?.link == letter.link
            guard !held.contains(letter.link), clients[letter.client].heldUntil <= now,
                !random.chance(isPresent ? 100_000 : 900_000),
                doors.contains(where: { $0.process == letter.process })
            else {
                held.insert(letter.link)
                later.append(letter)
                continue
            }
            switch letter.content {
            case .toMaster(let input): masters[letter.process]?.inputs.append(input)
            case .toClient(let output): if isPresent { try hear(output, letter.client, judge, now) }
            }
        }
        letters = later + letters
    }

    private mutating func runMaster(at door: CellDoor) throws(Violation) -> [Asked] {
        var hosted =
            masters.removeValue(forKey: door.process)
            ?? HostedMaster(master: CellMaster(settings(of: door.process)))
        var outputs: [MasterOutput] = []
        if let epoch: UInt64 = hosted.master.epoch, let input = late.take(before: epoch, number: number()) {
            hosted.inputs.append(input)
            points[.lateMessage, default: 0] += 1
        }
        let inputs = hosted.inputs + [.ticked(leader: door.leader?.rawValue ?? 0)]
        if let store = door.store {
            do {
                try store.read { view in
                    try hosted.master.step(inputs, reading: view, at: door.time, into: &outputs)
                    for case (let index, .list(let call, let listing)) in outputs.enumerated() {
                        outputs[index] = .answer(call: call, try listing.read(from: view))
                    }
                }
            } catch {
                throw Violation(.state, "the cell cannot be read: \(error)")
            }
        } else {
            hosted.master.abandon(inputs, into: &outputs)
        }
        try check(inputs, outputs, &hosted.renewals, at: door.time)
        masters[door.process] = HostedMaster(master: hosted.master, renewals: hosted.renewals)
        return outputs.compactMap { output in
            switch output {
            case .confirm: return ask(.linearizableRead, token: nil, at: door.process)
            case .propose(let token, let command):
                return ask(.command(command.command), token: token, at: door.process)
            case .answer(let number, _), .list(let number, _), .update(let number, _), .hangUp(let number, _):
                if let (client, link) = senders[number] {
                    letters.append(
                        Letter(client: client, process: door.process, link: link, content: .toClient(output)))
                }
                return nil
            }
        }
    }

    private mutating func check(
        _ inputs: [MasterInput], _ outputs: [MasterOutput], _ renewals: inout CellRenewalChecker,
        at time: Instant
    ) throws(Violation) {
        for input in inputs { renewals.onInput(input, at: time) }
        for output in outputs {
            switch output {
            case .answer(let number, let result):
                renewals.onAnswer(to: number, result, at: time)
                try late.check(result, of: number)
            case .update(_, let update):
                if try renewals.onUpdate(update, mayIdle: mayIdle[update.caller.session], plan, at: time) {
                    points[.idleSessionNotRenewed, default: 0] += 1
                }
            case .confirm, .propose, .list, .hangUp: break
            }
        }
    }

    private func settings(of process: ProcessID) -> MasterSettings {
        var settings = MasterSettings(member: process.rawValue, key: CellKey(process.rawValue, 7))
        (settings.shortestLease, settings.ephemeralWait) = (plan.lease, plan.lease * 2)
        (settings.idleTime, settings.rules.administrator) = (plan.idleTime, CellProfile.administrator)
        // Leases grow and shrink as sessions come and go.
        (settings.sessionsPerStep, settings.manySessions) = (4, 3)
        return settings
    }

    private mutating func ask(_ request: ServiceRequest, token: UInt64?, at process: ProcessID) -> Asked {
        let own = number()
        questions[own] = (process, token)
        return (process, .client(request, ClientToken(port: Self.port, token: own)))
    }

    // MARK: Sessions

    private mutating func keepSession(_ index: Int, _ doors: [CellDoor], _ now: Instant) {
        if clients[index].isOver, !clients[index].isClosed { clients[index] = CellClient(plan, &random) }
        guard !clients[index].isOver else { return }
        if clients[index].connection == nil {
            clients[index].call?.attempt = nil
            give(.disconnected, to: index, now)
            guard !doors.isEmpty, !clients[index].isClosed else { return }
            let (asked, link) = (random.element(doors), number())
            clients[index].connection = (
                random.chance(800_000) ? asked.leader ?? asked.process : asked.process, link
            )
            senders[link] = (index, link)
            give(.connected, to: index, now)
        }
        give(.timePassed, to: index, now)
    }

    private mutating func give(_ input: CachingSession.Input, to index: Int, _ now: Instant) {
        var outputs: [CachingSession.Output] = []
        let time = clients[index].clock(now)
        let wasInJeopardy = clients[index].session.lease?.state == .jeopardy
        clients[index].session.step(input, at: time, into: &outputs)
        for output in outputs {
            switch output {
            case .send(var message):
                if clients[index].profile.mayIdle { message.keepsWhenIdle = false }
                send(.keptAlive(link: clients[index].connection?.link ?? 0, message), from: index)
            case .reconnect: clients[index].connection = nil
            case .entered(.safe) where wasInJeopardy: points[.jeopardyPassed, default: 0] += 1
            case .tell(let notice) where notice.kind == .failOver: points[.cellFailedOver, default: 0] += 1
            case .entered, .tell: break
            }
        }
    }

    private mutating func send(_ input: MasterInput, from index: Int) {
        guard let (process, link) = clients[index].connection else { return }
        if plan.hasLateMessages { late.onSent(input) }
        letters.append(Letter(client: index, process: process, link: link, content: .toMaster(input)))
    }

    private mutating func hear(_ output: MasterOutput, _ index: Int, _ judge: MemberJudge, _ now: Instant)
        throws(Violation)
    {
        switch output {
        case .update(_, let update):
            give(.received(update), to: index, now)
            guard update.caller.session == clients[index].session.caller.session else { return }
            mayIdle[update.caller.session] = clients[index].profile.mayIdle
            try clients[index].notices.onUpdate(update)
        case .hangUp: clients[index].connection = nil
        case .answer(let id, let result) where clients[index].call?.attempt?.id == id:
            try onResult(result, index, judge)
        case .answer, .list, .confirm, .propose: break
        }
    }

    // MARK: Calls

    private mutating func useCell(_ index: Int, isCalm: Bool, _ judge: MemberJudge, _ now: Instant) {
        let time = clients[index].clock(now)
        guard clients[index].session.isAttached, clients[index].session.isSafe(at: time),
            clients[index].connection != nil
        else { return }
        if clients[index].call == nil, clients[index].hasWrittenCalmly {
            clients[index].isClosed = true
            return give(.closed, to: index, now)
        }
        if clients[index].call == nil, clients[index].pausedUntil <= now {
            let mustWrite: Bool = isCalm && calmCalls[index] <= 0
            // An idle client pauses after its call, so it makes only one.
            if isCalm { calmCalls[index] = clients[index].profile.mayIdle ? 0 : calmCalls[index] - 1 }
            clients[index].call = clients[index].nextCall(
                plan, mustWrite: mustWrite, isCalm: isCalm, judge.cell, &random, at: now)
            if clients[index].call == nil { points[.readFromCache, default: 0] += 1 }
        }
        guard var call = clients[index].call, call.attempt.map({ now.since($0.since) > plan.lease }) ?? true
        else { return }
        if call.method == .close { clients[index].ephemeral = nil }
        let isRead: Bool =
            call.method == .getContentsAndStat || call.method == .open && call.request.creation == .never
        let ticket = isRead ? clients[index].session.ticket(at: time) : nil
        call.aclVersion = call.aclVersion ?? judge.cell.acls.version
        call.attempt = (number(), now, ticket, judge.cell.generations[call.path] ?? 0)
        (call.request.caller, call.request.caches) = (clients[index].session.caller, ticket != nil)
        senders[lastNumber] = (index, clients[index].connection?.link ?? 0)
        clients[index].call = call
        send(.called(lastNumber, call.method, call.request), from: index)
        // A store that stays full has no room for the file that the client would write.
        if isCalm, calmCalls[index] < 1, call.method == .setContents || !judge.alarms.isEmpty {
            clients[index].hasWrittenCalmly = true
        }
    }

    private mutating func onResult(
        _ result: Result<CellAnswer, CellRefusal>, _ index: Int, _ judge: MemberJudge
    ) throws(Violation) {
        guard let call = clients[index].call, let attempt = call.attempt else { return }
        if case .failure(let refusal) = result, refusal.kind == .unavailable {
            clients[index].call!.attempt = nil
            return
        }
        clients[index].call = nil
        try judge.cell.judge(result, of: call, floor: attempt.floor)
        try judge.cell.acls.check(result, of: call, by: clients[index])
        guard case .success(let answer) = result else {
            if case .failure(let refusal) = result, refusal.kind == .denied, call.method == .open {
                points[.cellAccessDenied, default: 0] += 1
            }
            if case .failure(.staleSequencer) = result { points[.writeFenced, default: 0] += 1 }
            if case .failure(.nodeDeleted) = result {
                (clients[index].handles[call.path], clients[index].ephemeral) = (nil, nil)
            }
            return
        }
        switch call.method {
        case .open where answer.stat != nil:
            clients[index].handles[call.path] = answer.handle
            clients[index].rights[call.path] = call.request.rights
        case .close: clients[index].handles[call.path] = nil
        case .acquire, .tryAcquire, .release:
            clients[index].holdsLock = !answer.sequencer.isEmpty
            if clients[index].holdsLock { clients[index].sequencer = answer.sequencer }
        default: break
        }
        if answer.stat?.isEphemeral == true {
            clients[index].ephemeral = (call.path, call.request.caller.epoch)
        }
        if let ticket = attempt.ticket {
            clients[index].session.remember(answer, hasContents: true, as: .node(call.path), by: ticket)
        }
    }
}
