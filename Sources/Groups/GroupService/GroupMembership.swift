import FoundationEssentials
import GRPC
import GroupProtobuf
import Hosting
import Synchronization

/// A member of a group whose application is the caller of `Join`.
final class GroupMembership: Membership {
    /// Of multicasts whose calls wait. Calls that were given up count until the group has taken what they brought.
    private static let waitingLimit = 32 << 20
    /// What a call takes beside its payload.
    private static let callBytes = 1024
    static let callPatience = Duration.seconds(60)
    /// How long a member keeps asking for a state that no other member gives.
    private static let statePatience = Duration.seconds(30)
    /// Bytes that an event needs beside a state: the field and its length.
    private static let eventBytes = 8

    private struct Question {
        let asked: GroupStateQuestion
        var given: [UInt8] = []
        var pieces = 0
    }

    private struct State {
        var waitingBytes = 0
        var questions: [UInt64: Question] = [:]
        var calls: [UInt64: (call: GroupCall, timer: Task<Void, any Error>)] = [:]
        var lastQuestion: UInt64 = 0
        /// Ends the membership unless a view comes first.
        var lack: Task<Void, any Error>?
    }

    let stay: Stay
    let group: Group
    /// Its name, or its address.
    let label: String
    private let takesPieces: Bool
    private let maxMessageBytes: Int
    /// How long a question for the state waits for its answer, or for the next piece.
    private let patience: Duration
    private let state = Mutex(State())

    init(
        _ group: Group, _ stay: Stay, _ request: WireJoinRequest, maxMessageBytes: Int, stateTimeout: TimeSpan
    ) {
        patience = .nanoseconds(stateTimeout.nanoseconds)
        (self.group, self.stay, self.maxMessageBytes) = (group, stay, maxMessageBytes)
        (label, takesPieces) = (
            request.name.isEmpty ? "\(stay.address)" : request.name, request.stateInPieces
        )
    }

    // MARK: What the caller does

    func multicast(_ payload: Payload) async throws -> UInt64 {
        let bytes = payload.count + Self.callBytes
        try state.withLock { state throws(GRPCStatus) in
            guard state.waitingBytes < Self.waitingLimit else {
                throw GRPCStatus(
                    .resourceExhausted,
                    "too many multicasts are pending; retry when earlier calls have returned")
            }
            state.waitingBytes += bytes
        }
        defer { state.withLock { $0.waitingBytes -= bytes } }
        let number = try await group.submit(payload)
        // What came while it left may have come too late.
        if stay.isLeaving { throw HostError.hasStopped }
        return number
    }

    func answer(_ number: UInt64, with piece: Data, isWhole: Bool) throws(GRPCStatus) {
        guard var question = state.withLock({ $0.questions.removeValue(forKey: number) }) else {
            throw .unasked(number)
        }
        question.given += piece
        question.pieces += 1
        question.asked.extendDeadline()
        if isWhole { question.asked.answer(Payload(question.given)) } else { keep(question, as: number) }
    }

    func takeCall(_ number: UInt64) throws(GRPCStatus) -> GroupCall {
        guard let (call, timer) = state.withLock({ $0.calls.removeValue(forKey: number) }) else {
            throw .unasked(number)
        }
        timer.cancel()
        return call
    }

    func goOn() async throws { try await group.goOn() }

    // MARK: What the caller hears

    func tell(_ caller: Responses) async {
        var isHeard = await caller.send(WireEvent.with { $0.joined = WireJoined(stay) })
        for await news in group.news where isHeard {
            if case .event(.state(let state)) = news {
                isHeard = await tell(state, to: caller)
            } else {
                isHeard = await caller.send(await told(news))
            }
        }
        // A transfer that has begun continues without the caller, and unread events must not hold up the group.
        group.applicationEnded()
        state.withLock { $0.questions = [:] }
        Task { [group] in for await _ in group.news {} }
    }

    private func tell(_ state: Payload, to caller: Responses) async -> Bool {
        let room = maxMessageBytes - Self.eventBytes
        guard state.count <= room || takesPieces else {
            let reason = "the group's state of \(state.count) bytes exceeds the limit of \(maxMessageBytes)"
            stay.fail(GRPCStatus(.resourceExhausted, "\(reason); join with state_in_pieces"))
            return false
        }
        // Pieces are small enough for a library that was told nothing, whatever the flag allows.
        let size = takesPieces ? min(room, 1 << 20) : room
        var start = 0
        while state.count - start > size {
            let piece = Data(state[start..<start + size].bytes)
            guard await caller.send(WireEvent.with { $0.statePiece = piece }) else { return false }
            start += size
        }
        return await caller.send(await told(.state(state[start..<state.count])))
    }

    private func told(_ news: GroupNews) async -> WireEvent {
        var told = WireEvent()
        switch news {
        case .event(let event): return await self.told(event)
        case .yielded(let merge): told.yielded = .with { $0.stateLost = merge.isStateLost }
        case .lost(let numbers): (told.lost.first, told.lost.last) = (numbers.lowerBound, numbers.upperBound)
        case .lacksState:
            told.lacksState = WireLacksState()
            waitForState()
        case .message(let payload, let sender): told.message = WireDirect(payload, from: sender)
        case .call(let call):
            told.call = WireDirect(call.payload, from: call.caller)
            told.call.question = keep(call)
        }
        return told
    }

    private func told(_ event: GroupEvent) async -> WireEvent {
        var told = WireEvent()
        switch event {
        case .installed(let view, as: let me):
            state.withLock { $0.lack.take() }?.cancel()
            told.view.number = view.number
            told.view.me = me.rawValue
            if let history = await group.history(at: view) {
                var form = ByteForm()
                history.append(to: &form)
                told.view.history = Data(form.bytes)
            }
            for process in view.members {
                told.view.members.append(WireMember(process, await group.profile(of: process)))
            }
        case .delivered(let id, let payload):
            told.delivered.sender = id.sender.rawValue
            told.delivered.number = id.number
            told.delivered.payload = Data(payload.bytes)
        case .stateWanted(let question):
            told.stateWanted.question = nextQuestion()
            keep(Question(asked: question), as: told.stateWanted.question)
        case .state(let state): told.state = Data(state.bytes)
        case .waits(let waits): told.waits = waits
        case .excluded: told.excluded = WireExcluded()
        }
        return told
    }

    // MARK: What waits for an answer

    private func nextQuestion() -> UInt64 {
        state.withLock { state in
            state.lastQuestion += 1
            return state.lastQuestion
        }
    }

    private func keep(_ question: Question, as number: UInt64) {
        state.withLock { $0.questions[number] = question }
        Task { [weak self, patience, pieces = question.pieces] in
            try await Task.sleep(for: patience)
            // Let go of without an answer, it goes to another member.
            self?.state.withLock { if $0.questions[number]?.pieces == pieces { $0.questions[number] = nil } }
        }
    }

    private func keep(_ call: GroupCall) -> UInt64 {
        let number = nextQuestion()
        let timer = Task { [weak self] in
            try await Task.sleep(for: Self.callPatience)
            _ = try self?.takeCall(number)
        }
        state.withLock { $0.calls[number] = (call, timer) }
        return number
    }

    /// A caller that does not know `lacks_state` would wait for ever.
    private func waitForState() {
        state.withLock { state in
            guard state.lack == nil else { return }
            state.lack = Task { [stay, group] in
                var (before, after): (GroupNumbers, GroupNumbers)
                // A state may be arriving after all, or this member may be needed to re-create the group.
                repeat {
                    before = try await group.numbers
                    try await Task.sleep(for: Self.statePatience)
                    after = try await group.numbers
                } while !stay.isLeaving
                    && (after.isWaiting || after.hasState
                        || after.receivedStateBytes > before.receivedStateBytes)
                let reason =
                    "each member's program declined, or did not complete GiveState within its state timeout"
                stay.fail(GRPCStatus(.failedPrecondition, "no member provided the group's state: \(reason)"))
            }
        }
    }
}

extension WireDirect {
    fileprivate init(_ payload: Payload, from sender: ProcessID) {
        self.init()
        (self.sender, self.payload) = (sender.rawValue, Data(payload.bytes))
    }
}

extension WireJoined {
    init(_ stay: Stay) {
        self.init()
        membership = stay.name
        address = stay.address.description
        durable = stay.isDurable
    }
}

extension WireMember {
    init(_ process: ProcessID, _ name: String) {
        self.init()
        self.process = process.rawValue
        self.name = name
    }

    fileprivate init(_ process: ProcessID, _ profile: MemberProfile?) {
        self.init(process, profile?.name ?? "")
        if let profile { (address, role, tags) = ("\(profile.address)", profile.role, profile.tags) }
    }
}
