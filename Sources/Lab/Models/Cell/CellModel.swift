import Automata
import ChubbyProtocol
import ClientSessions
import Coordination
import ModelChecking

/// The production's `SessionTable` and `CachingSession` around one file and one lock, with every order of messages and seconds.
///
/// Client 1 holds the lock from the beginning, and loses it when its session expires. A lease lasts two seconds. The network keeps
/// the order of a session's stream and may hold it up for ever; the answer to a read travels apart from it.
struct CellModel: Model {
    enum Read: Hashable, Sendable {
        case asked(CachingSession.ReadTicket)
        case answered(CachingSession.ReadTicket, version: Int64, isCacheable: Bool)
    }

    struct Client: Hashable, Sendable {
        var session = CachingSession(CachingSession.Settings())
        var toMaster: [KeepAlive] = []
        var toClient: [SessionUpdate] = []
        var read: Read?
        var reads = 0
        var renewals = 0
    }

    struct State: Hashable, Sendable {
        var second: UInt64 = 0
        var epoch: UInt64 = 1
        var table = SessionTable()
        var clients: [Client] = []
        var version: Int64 = 1
        var isWriting = false
    }

    enum Action: Sendable {
        case secondPasses, failOver, beginWrite, finishWrite
        case renew(Int)
        case reachMaster(Int)
        case reachClient(Int)
        case advanceRead(Int)
    }

    private static let lease = TimeSpan.seconds(2)
    private static let file = CacheKey.node(CellPath.root.child(named: "f"))

    var clients = 1
    var seconds: UInt64 = 3
    var failOvers: UInt64 = 1
    /// The clients' clocks run half as fast as the master's, far beyond what a lease allows for.
    var hasSlowClocks = false

    private func masterTime(_ state: State) -> Instant { .zero + .seconds(state.second) }
    private func clientTime(_ state: State) -> Instant {
        .zero + .milliseconds(state.second * (hasSlowClocks ? 500 : 1000))
    }

    func initialStates() -> [State] {
        var state = State(clients: Array(repeating: Client(), count: clients))
        for index in 0..<clients {
            state.table.begin(
                UInt64(index + 1), principal: "", keepsWhenIdle: true, lease: Self.lease, at: .zero)
            give(.connected, to: index, &state)
            reachMaster(index, &state)
            give(.received(state.clients[index].toClient.removeFirst()), to: index, &state)
        }
        return [state]
    }

    func addActions(in state: State, to actions: inout [Action]) {
        if state.second < seconds { actions.append(.secondPasses) }
        if state.epoch <= failOvers { actions.append(.failOver) }
        if state.version == 1, !state.isWriting { actions.append(.beginWrite) }
        if state.isWriting, state.table.isClear([Self.file]) { actions.append(.finishWrite) }
        for (index, client) in state.clients.enumerated() {
            if client.renewals < 1, client.session.wakeAt.map({ $0 <= clientTime(state) }) == true {
                actions.append(.renew(index))
            }
            if !client.toMaster.isEmpty { actions.append(.reachMaster(index)) }
            if !client.toClient.isEmpty { actions.append(.reachClient(index)) }
            if client.read != nil || client.reads < 1 { actions.append(.advanceRead(index)) }
        }
    }

    func successor(of before: State, by action: Action) -> State? {
        var state = before
        switch action {
        case .secondPasses:
            state.second += 1
            _ = state.table.expire(at: masterTime(state))
        case .failOver: failOver(&state)
        case .beginWrite:
            state.isWriting = true
            state.table.invalidate([Self.file], at: masterTime(state))
            for id in state.table.takeUnsent() { send(to: Int(id) - 1, &state) }
        case .finishWrite:
            (state.version, state.isWriting) = (2, false)
            state.table.finish([Self.file])
        case .renew(let index):
            state.clients[index].renewals += 1
            give(.timePassed, to: index, &state)
        case .reachMaster(let index): reachMaster(index, &state)
        case .reachClient(let index):
            give(.received(state.clients[index].toClient.removeFirst()), to: index, &state)
        case .advanceRead(let index): advanceRead(index, &state)
        }
        return state == before ? nil : state
    }

    private func give(_ input: CachingSession.Input, to index: Int, _ state: inout State) {
        var outputs: [CachingSession.Output] = []
        let now = clientTime(state)
        state.clients[index].session.step(input, at: now, into: &outputs)
        for case .send(let message) in outputs { state.clients[index].toMaster.append(message) }
    }

    private func reachMaster(_ index: Int, _ state: inout State) {
        let (message, id, now) = (
            state.clients[index].toMaster.removeFirst(), UInt64(index + 1), masterTime(state)
        )
        guard state.table.sessions[id] != nil else { return }
        let isOfEpoch = message.caller.epoch == state.epoch || message.caller.session == 0
        state.table.attach(id, to: state.epoch)
        if isOfEpoch { state.table.acknowledge(id, upTo: message.acknowledged) }
        _ = state.table.takeUnsent()
        guard message.number != 0 else { return }
        let lease = isOfEpoch ? state.table.renew(id, lease: Self.lease, at: now) : .zero
        send(to: index, answering: message.number, granting: lease, &state)
    }

    private func send(
        to index: Int, answering number: UInt64 = 0, granting lease: TimeSpan = .zero, _ state: inout State
    ) {
        var update = SessionUpdate()
        update.caller = Caller(session: UInt64(index + 1), secret: 0, epoch: state.epoch)
        (update.answers, update.leaseMillis) = (number, lease.nanoseconds / 1_000_000)
        update.notices = state.table.takeNotices(of: UInt64(index + 1))
        if number != 0 || !update.notices.isEmpty { state.clients[index].toClient.append(update) }
    }

    /// The new master knows the sessions, and nothing else of the old one's.
    private func failOver(_ state: inout State) {
        let old = state.table
        (state.epoch, state.table, state.isWriting) = (state.epoch + 1, SessionTable(), false)
        for index in state.clients.indices {
            if old.sessions[UInt64(index + 1)] != nil {
                state.table.recover(
                    UInt64(index + 1), principal: "", keepsWhenIdle: true, longestLease: Self.lease,
                    at: masterTime(state))
            }
            (state.clients[index].toMaster, state.clients[index].toClient) = ([], [])
            if case .asked = state.clients[index].read { state.clients[index].read = nil }
            give(.disconnected, to: index, &state)
            give(.connected, to: index, &state)
        }
        _ = state.table.takeUnsent()
    }

    private func advanceRead(_ index: Int, _ state: inout State) {
        switch state.clients[index].read {
        case nil:
            guard let ticket = state.clients[index].session.ticket(at: clientTime(state)) else { return }
            (state.clients[index].read, state.clients[index].reads) = (
                .asked(ticket), state.clients[index].reads + 1
            )
        case .asked(let ticket):
            let isCacheable = state.table.allowCaching(Self.file, by: UInt64(index + 1))
            state.clients[index].read = .answered(ticket, version: state.version, isCacheable: isCacheable)
        case .answered(let ticket, let version, let isCacheable):
            var answer = CellAnswer(stat: CellStat())
            answer.stat?.contentGeneration = version
            answer.isCacheable = isCacheable
            state.clients[index].session.remember(answer, hasContents: true, as: Self.file, by: ticket)
            state.clients[index].read = nil
        }
    }

    private func cachedVersion(_ index: Int, _ state: State) -> Int64? {
        state.clients[index].session.cached(Self.file, at: clientTime(state))?.stat?.contentGeneration
    }

    var properties: [Property<State>] {
        [
            .always("no cache shows what a write has replaced") { state in
                state.clients.indices.allSatisfy {
                    cachedVersion($0, state) ?? state.version == state.version
                }
            },
            .always("nobody acts on a lock that is superseded") { state in
                !state.clients[0].session.isSafe(at: clientTime(state)) || state.table.sessions[1] != nil
            },
            .sometimes("a cache shows the new contents") { cachedVersion(0, $0) == 2 },
            .sometimes("a lock is superseded") { $0.table.sessions[1] == nil },
        ]
    }

    func fingerprint(of state: State) -> Fingerprint { StructuralHash.fingerprint(of: state) }

    func describe(_ action: Action, in state: State) -> String {
        switch action {
        case .secondPasses: "a second passes"
        case .failOver: "a new master takes over"
        case .beginWrite: "a write arrives, and the master tells who may cache the file"
        case .finishWrite: "the write takes effect"
        case .renew(let index): "client \(index + 1) looks at its clock"
        case .reachMaster(let index): "a KeepAlive of client \(index + 1) reaches the master"
        case .reachClient(let index): "an update reaches client \(index + 1)"
        case .advanceRead(let index):
            switch state.clients[index].read {
            case nil: "client \(index + 1) asks for the file"
            case .asked: "the master answers client \(index + 1)"
            case .answered: "client \(index + 1) gets the file"
            }
        }
    }

    func parts(of state: State) -> [StatePart] {
        let master =
            "second \(state.second), epoch \(state.epoch), version \(state.version)\(state.isWriting ? ", a write waits" : "")"
        return [StatePart(name: "master", text: master)]
            + state.clients.indices.map { index in
                let words = [
                    state.clients[index].session.isSafe(at: clientTime(state)) ? "safe" : "not safe",
                    cachedVersion(index, state).map { "caches version \($0)" },
                    state.table.sessions[UInt64(index + 1)] == nil ? "expired at the master" : nil,
                ]
                return StatePart(
                    name: "client \(index + 1)", text: words.compactMap { $0 }.joined(separator: ", "))
            }
    }

    func describe(_ state: State) -> String {
        parts(of: state).map { "\($0.name): \($0.text)" }.joined(separator: "; ")
    }
}
