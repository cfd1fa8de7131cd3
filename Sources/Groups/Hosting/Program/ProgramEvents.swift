import Automata
import GlobalSnapshot
import RollbackRecovery

/// The events of a process, for one reader at a time: the next goes on where the last has stopped. One is
/// done with when the next is asked for; as long as none is, others wait who send to this process. Holding
/// them keeps the process in the program.
public struct ProgramEvents: AsyncSequence, Sendable {
    public enum Element: Sendable {
        /// Who takes part from here on, those that have been there longest first. What others had sent that are gone is lost.
        case installed([Program.Peer])
        case received(Payload, from: Program.Peer)
        /// Somebody wants a snapshot. It comes to nothing where the answer is not given before the next event is asked for.
        case stateWanted(StateQuestion)
        /// The program goes back to a snapshot, and this is the process's state in it.
        case wentBack(Payload)
        /// So few processes are heard that the program cannot go on without the others: it waits for them. Or it goes on again.
        case waits(Bool)
        /// The others went on without this process, which they could not reach. It joins them again under another name: what
        /// follows begins with `.installed`.
        case excluded
    }

    let source: EventQueue<ProgramNews>
    let port: ProgramPort
    /// Nil without a state directory.
    let resumable: ResumablePort?
    let tenancy: Tenancy
    let peer: @Sendable (ProcessID) async -> Program.Peer

    init(
        source: EventQueue<ProgramNews>, port: ProgramPort, resumable: ResumablePort?, _ tenancy: Tenancy,
        peer: @escaping @Sendable (ProcessID) async -> Program.Peer
    ) {
        self.source = source
        self.port = port
        self.resumable = resumable
        self.tenancy = tenancy
        self.peer = peer
    }

    public struct AsyncIterator: AsyncIteratorProtocol {
        private let events: ProgramEvents
        private let news: EventReader<ProgramNews>
        private var peers: [Program.Peer] = []
        private var view: UInt64 = 0

        fileprivate init(events: ProgramEvents) {
            self.events = events
            news = EventReader(events.source)
        }

        /// On the actor that reads the events, which so does nothing between taking one and handling it: what it sends is sent from
        /// the state that it goes back to, or before the program goes back.
        public mutating func next(isolation actor: isolated (any Actor)?) async -> Element? {
            while true {
                if let element = events.resumable?.nextEvent() { return element }
                events.port.goesOn()
                guard let news = await news.next() else { return nil }
                let next: Element
                switch news {
                case .excluded: next = .excluded
                case .waits(let waits): next = .waits(waits)
                case .event(let event, let incarnation):
                    events.port.took(event, of: incarnation)
                    next = await element(event, actor)
                case .finalStateWanted:
                    events.resumable?.askForFinalState()
                    continue
                }
                guard let resumable = events.resumable else { return next }
                resumable.handle(next, view: view)
            }
        }

        private mutating func element(_ event: ProgramEvent, _ actor: isolated (any Actor)?) async -> Element
        {
            switch event {
            case .installed(let view):
                var known: [Program.Peer] = []
                for member in view.members { known.append(await peer(member, actor)) }
                (peers, self.view) = (known, view.number)
                return .installed(known)
            case .received(let payload, let sender):
                return .received(payload, from: await peer(sender, actor))
            case .stateWanted(let id):
                return .stateWanted(
                    StateQuestion(snapshot: id) { [port = events.port] in port.act(.recorded(id, $0)) })
            case .wentBack(let state): return .wentBack(state)
            }
        }

        private func peer(_ process: ProcessID, _ actor: isolated (any Actor)?) async -> Program.Peer {
            if let known = peers.first(where: { $0.id == process }) { return known }
            return await events.peer(process)
        }
    }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(events: self) }
}

/// Asks a process for its state.
public struct StateQuestion: Sendable {
    /// Which snapshot wants it.
    public let snapshot: SnapshotID
    let give: @Sendable (Payload) -> Void

    /// The state as it is now: with everything that was taken before, and without what is sent from now on. Once the next event
    /// was asked for it comes too late, and counts for nothing.
    public func answer(_ state: Payload) { give(state) }
}
