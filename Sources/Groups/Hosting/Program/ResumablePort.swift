import Automata
import GlobalSnapshot
import RollbackRecovery
import Synchronization

/// Puts `ResumableChannels` between an application and its `ProgramPort`. One lock orders the application's sends,
/// events and answers.
final class ResumablePort: Sendable {
    private enum Departure {
        case none
        /// The question for the final state is on its way to the application, or has been taken.
        case asking(Waiter<ProcessRecord>, isTaken: Bool)
        /// The application gets no more events, and its sends fail.
        case done
    }

    private struct State {
        var channels: ResumableChannels
        var peers: [Program.Peer] = []
        var queued = FIFO<ProgramEvents.Element>()
        var departure = Departure.none
    }

    private let state: Mutex<State>
    private let port: ProgramPort

    /// - Parameter resumed: the application's state from its orderly exit.
    init(_ channels: ResumableChannels, resumed: Payload?, port: ProgramPort) {
        var initial = State(channels: channels)
        if let resumed { initial.queued.append(.wentBack(resumed)) }
        state = Mutex(initial)
        self.port = port
    }

    func inspect<Value: Sendable>(_ body: (ResumableChannels) -> Value) -> Value {
        state.withLock { body($0.channels) }
    }

    private func change(
        _ state: inout State, _ body: (inout ResumableChannels, inout [ResumableChannels.Output]) -> Void
    ) {
        var outputs: [ResumableChannels.Output] = []
        body(&state.channels, &outputs)
        for output in outputs {
            switch output {
            case .send(let payload, let name):
                if let peer = state.peers.first(where: { $0.name == name }) {
                    port.act(.send(payload, to: peer.id))
                }
            case .deliver(let payload, let name):
                if let peer = state.peers.first(where: { $0.name == name }) {
                    state.queued.append(.received(payload, from: peer))
                }
            }
        }
    }

    func setLatestSnapshot(_ number: SnapshotNumber?) {
        state.withLock { change(&$0) { $0.setLatestSnapshot(number, &$1) } }
    }

    /// Returns the receiver's current ID, if it is present.
    func send(_ payload: Payload, to name: String) throws -> ProcessID? {
        try state.withLock { state in
            if case .done = state.departure { throw HostError.hasStopped }
            var isAccepted: Bool = false
            change(&state) { isAccepted = $0.send(payload, to: name, &$1) }
            guard isAccepted else {
                throw GroupError(
                    .busy, "\(ResumableChannels.retentionLimit >> 20) MiB of messages are waiting for \(name)"
                )
            }
            return state.peers.first { $0.name == name }?.id
        }
    }

    // MARK: Events

    /// The application is done with the previous event.
    func nextEvent() -> ProgramEvents.Element? {
        state.withLock { state in
            if let event = state.queued.popFirst() { return event }
            if case .asking(let waiter, isTaken: true) = state.departure {
                state.departure = .done
                waiter.resume(nil)
            }
            return nil
        }
    }

    /// - Parameter view: the number of the last view.
    func handle(_ event: ProgramEvents.Element, view: UInt64) {
        state.withLock { state in
            if case .done = state.departure { return }
            switch event {
            case .installed(let peers):
                state.peers = peers
                change(&state) { $0.installed(view, names: peers.map(\.name), &$1) }
                // Without peers, an application that has no state yet cannot send.
                if state.channels.hasState { state.queued.append(event) }
            case .received(let payload, let sender):
                change(&state) { $0.received(payload, from: sender.name, &$1) }
            case .stateWanted(let question):
                let wrapped = StateQuestion(snapshot: question.snapshot) { [self] in record($0, for: question)
                }
                state.queued.append(.stateWanted(wrapped))
            case .wentBack(let encoded):
                guard let past = encoded.read({ try ProcessRecord(from: &$0) }) else { return }
                state.queued.append(.wentBack(past.state))
                if !state.channels.hasState { state.queued.append(.installed(state.peers)) }
                change(&state) { $0.wentBack(to: past, &$1) }
            case .excluded:
                state.peers = []
                change(&state) { $0.installed(nil, names: [], &$1) }
                state.queued.append(event)
            case .waits: state.queued.append(event)
            }
        }
    }

    private func record(_ application: Payload, for question: StateQuestion) {
        state.withLock { state in
            var form = ByteForm()
            state.channels.record(application).append(to: &form)
            question.answer(Payload(form.bytes))
        }
    }

    // MARK: Leaving

    /// Nil if there is no state to save. Otherwise, `askForFinalState` must follow in the order of the events.
    func beginLeaving() -> Waiter<ProcessRecord>? {
        state.withLock { state in
            guard case .none = state.departure, state.channels.hasState else { return nil }
            let waiter = Waiter<ProcessRecord>()
            state.departure = .asking(waiter, isTaken: false)
            return waiter
        }
    }

    /// No answer will come.
    func applicationEnded() {
        state.withLock { state in
            if case .asking(let waiter, _) = state.departure { waiter.resume(nil) }
            state.departure = .done
        }
    }

    func askForFinalState() {
        state.withLock { state in
            guard case .asking(let waiter, isTaken: false) = state.departure else { return }
            state.departure = .asking(waiter, isTaken: true)
            let id = SnapshotID(initiator: ProcessID(0), sequence: 0)
            state.queued.append(.stateWanted(StateQuestion(snapshot: id) { [self] in finish(with: $0) }))
        }
    }

    private func finish(with application: Payload) {
        state.withLock { state in
            guard case .asking(let waiter, _) = state.departure else { return }
            state.departure = .done
            waiter.resume(state.channels.record(application))
        }
    }
}
