import FoundationEssentials
import GRPC
import GroupProtobuf
import Hosting
import Synchronization

/// A process of a program whose application is the caller of `Join`.
///
/// Its calls and its events take turns on one event loop. So a process that has gone back sends nothing from the state that it
/// had before: between the event that says so and the next call nothing happens.
final class ProgramMembership: Membership {
    /// So long a question waits for its answer.
    private static let patience = Duration.seconds(10)

    private struct State {
        /// Of the last event.
        var number: UInt64 = 0
        /// Of the last one that took the program back.
        var lastReturn: UInt64 = 0
        var peers: [Program.Peer] = []
        /// To whom too much is on its way.
        var full: Set<ProcessID> = []
        /// Waits until it is cancelled by the answer.
        var question: (number: UInt64, question: StateQuestion, patience: Task<Void, Never>)?
        /// The pieces of the answer, and of a snapshot to go back to.
        var answer: [UInt8] = []
        var snapshot: [UInt8] = []
    }

    let stay: Stay
    private let program: Program
    private let state = Mutex(State())

    private let pieceBytes: Int

    init(_ program: Program, _ stay: Stay, pieceBytes: Int) {
        self.pieceBytes = pieceBytes
        self.program = program
        self.stay = stay
    }

    // MARK: What the caller does

    func send(_ payload: Payload, to receiver: ProcessID, heard: UInt64) throws(GRPCStatus) {
        let peer = try state.withLock { state throws(GRPCStatus) in
            guard heard >= state.lastReturn else {
                throw GRPCStatus(.aborted, "the program was rolled back after event \(heard)")
            }
            guard let peer = state.peers.first(where: { $0.id == receiver }) else {
                throw GRPCStatus(.notFound, "process \(receiver.rawValue) is unknown or has left")
            }
            guard state.full.insert(receiver).inserted else {
                throw GRPCStatus(
                    .resourceExhausted, "too much data is in flight to \(peer.name); try again later")
            }
            return peer
        }
        do { _ = try program.enqueue(payload, to: peer) } catch {
            _ = state.withLock { $0.full.remove(receiver) }
            throw GRPCStatus(error is GroupError ? .resourceExhausted : .notFound, "\(error)")
        }
        // What may take longer is that there is room again.
        Task.immediate {
            try? await program.waitForRoom(to: receiver)
            _ = state.withLock { $0.full.remove(receiver) }
        }
    }

    func goOn() async throws { try await program.goOn() }

    func answer(_ number: UInt64, with piece: Data, isWhole: Bool) throws(GRPCStatus) {
        let (asked, answer) = try state.withLock { state throws(GRPCStatus) in
            guard let asked = state.question, asked.number == number else { throw .unasked(number) }
            state.answer += piece
            // Each piece starts the wait again.
            state.question = isWhole ? nil : (number, asked.question, Self.startWaiting())
            return (asked, isWhole ? exchange(&state.answer, with: []) : nil)
        }
        if let answer { asked.question.answer(Payload(answer)) }
        asked.patience.cancel()
    }

    private static func startWaiting() -> Task<Void, Never> {
        Task { _ = try? await Task.sleep(for: patience) }
    }

    /// Nil while more pieces follow.
    func collectSnapshot(_ request: WireGoBackRequest) throws(GRPCStatus) -> WireSnapshot? {
        guard !request.piece.isEmpty else { return request.snapshot }
        let bytes: [UInt8]? = try state.withLock { state throws(GRPCStatus) in
            if request.offset == 0 { state.snapshot = [] }
            guard request.offset == state.snapshot.count, request.offset < 1 << 31 else {
                throw GRPCStatus(
                    .invalidArgument, "offset: pieces must follow each other, and total less than 2 GiB")
            }
            state.snapshot += request.piece
            return request.more ? nil : exchange(&state.snapshot, with: [])
        }
        guard let bytes else { return nil }
        guard let snapshot = try? WireSnapshot(serializedBytes: bytes) else {
            throw GRPCStatus(.invalidArgument, "the pieces are not an encoded Snapshot")
        }
        return snapshot
    }

    func snapshot() async throws -> ProgramSnapshot { try await program.snapshot() }
    func goBack(to snapshot: ProgramSnapshot) async throws { try await program.goBack(to: snapshot) }

    // MARK: What the caller hears

    func tell(_ caller: Responses) async {
        var isHeard = await caller.send(next { event, _ in event.joined = WireJoined(stay) })
        for await event in program.events where isHeard {
            if case .wentBack(let past) = event {
                isHeard = await tell(past, to: caller)
            } else {
                isHeard = await caller.send(told(event))
            }
            if case .stateWanted = event, isHeard { await waitForAnswer() }
        }
        program.applicationEnded()
    }

    private func tell(_ past: Payload, to caller: Responses) async -> Bool {
        // No send from the former state may count while the pieces are on their way.
        state.withLock { $0.lastReturn = .max }
        var start = 0
        while past.count - start > pieceBytes {
            let piece = Data(past[start..<start + pieceBytes].bytes)
            guard await caller.send(next { event, _ in event.statePiece = piece }) else { return false }
            start += pieceBytes
        }
        return await caller.send(told(.wentBack(past[start..<past.count])))
    }

    private func next(_ fill: (inout WireProgramEvent, inout State) -> Void) -> WireProgramEvent {
        state.withLock { state in
            state.number += 1
            var event = WireProgramEvent()
            event.number = state.number
            fill(&event, &state)
            return event
        }
    }

    private func told(_ event: ProgramEvents.Element) -> WireProgramEvent {
        next { told, state in
            switch event {
            case .installed(let peers):
                // With a state directory, a message to a process that has left waits for its restart.
                state.peers =
                    (stay.isDurable ? state.peers.filter { !peers.contains($0) }.suffix(1024) : []) + peers
                told.processes.processes = peers.map { WireMember($0.id, $0.name) }
            case .received(let payload, from: let sender):
                told.received = WireMessage(sender.name, payload)
            case .stateWanted(let question):
                (state.question, state.answer) = ((state.number, question, Self.startWaiting()), [])
                told.stateWanted.question = state.number
            case .wentBack(let past):
                state.lastReturn = state.number
                told.wentBack = Data(past.bytes)
            case .waits(let waits): told.waits = waits
            case .excluded: told.excluded = WireExcluded()
            }
        }
    }

    /// The next event is not asked for before: with that the question would come to nothing.
    private func waitForAnswer() async {
        while let patience = state.withLock({ $0.question?.patience }) {
            await withTaskCancellationHandler {
                await patience.value
            } onCancel: {
                patience.cancel()
            }
            state.withLock { if $0.question?.patience == patience { ($0.question, $0.answer) = (nil, []) } }
        }
    }
}

extension WireMessage {
    init(_ sender: String, _ payload: Payload) {
        self.init()
        self.sender = sender
        self.payload = Data(payload.bytes)
    }
}
