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
    }

    let stay: Stay
    private let program: Program
    private let state = Mutex(State())

    init(_ program: Program, _ stay: Stay) {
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
        // It is sent here and now; what may take longer is that there is room again.
        Task.immediate {
            try? await program.send(payload, to: peer)
            _ = state.withLock { $0.full.remove(receiver) }
        }
    }

    func goOn() async throws { try await program.goOn() }

    func answer(_ number: UInt64, with answer: Payload) throws(GRPCStatus) {
        let asked = state.withLock { state in
            let asked = state.question
            if asked?.number == number { state.question = nil }
            return asked
        }
        guard let asked, asked.number == number else { throw .unasked(number) }
        asked.question.answer(answer)
        asked.patience.cancel()
    }

    func snapshot() async throws -> ProgramSnapshot { try await program.snapshot() }
    func goBack(to snapshot: ProgramSnapshot) async throws { try await program.goBack(to: snapshot) }

    // MARK: What the caller hears

    func tell(_ caller: Responses) async {
        var isHeard = await caller.send(next { event, _ in event.joined = WireJoined(stay) })
        for await event in program.events where isHeard {
            isHeard = await caller.send(told(event))
            if case .stateWanted = event, isHeard { await waitForAnswer() }
        }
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
                state.peers = peers
                told.processes.processes = peers.map { WireMember($0.id, $0.name) }
            case .received(let payload, from: let sender):
                told.received = WireMessage(sender.name, payload)
            case .stateWanted(let question):
                let patience = Task { _ = try? await Task.sleep(for: Self.patience) }
                state.question = (state.number, question, patience)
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
        guard let patience = state.withLock({ $0.question?.patience }) else { return }
        await withTaskCancellationHandler {
            await patience.value
        } onCancel: {
            patience.cancel()
        }
        state.withLock { $0.question = nil }
    }
}

extension WireMessage {
    init(_ sender: String, _ payload: Payload) {
        self.init()
        self.sender = sender
        self.payload = Data(payload.bytes)
    }
}
