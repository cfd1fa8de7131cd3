import Automata
import GlobalSnapshot

/// A global state of a program: that of every process, and what was on its way between them.
public struct ProgramSnapshot: Hashable, Sendable {
    public struct Message: Hashable, Sendable {
        public var sender: String
        public var payload: Payload

        public init(sender: String, payload: Payload) {
            self.sender = sender
            self.payload = payload
        }
    }

    public struct Process: Hashable, Sendable {
        public var name: String
        public var state: Payload
        /// To this process, in the order in which they came; those of one sender as it sent them.
        public var messages: [Message]

        public init(name: String, state: Payload, messages: [Message]) {
            self.name = name
            self.state = state
            self.messages = messages
        }
    }

    /// In ascending order of names.
    public var processes: [Process]

    public subscript(name: String) -> Process? { processes.first { $0.name == name } }

    public init(processes: [Process]) { self.processes = processes.sorted { $0.name < $1.name } }

    /// `names`: of the states, in their order.
    init(_ snapshot: RecordedSnapshot, _ names: [String]) throws(ProgramError) {
        let ids = snapshot.states.map(\.process)
        func name(_ process: ProcessID) -> String { ids.firstIndex(of: process).map { names[$0] } ?? "" }
        if let twice = names.first(where: { name in names.count { $0 == name } > 1 }) {
            throw ProgramError(.ambiguousName, "two processes are named \"\(twice)\"")
        }
        processes = snapshot.states.map { state in
            let messages = snapshot.messages.filter { $0.channel.to == state.process }
            return Process(
                name: name(state.process), state: state.state,
                messages: messages.map { Message(sender: name($0.channel.from), payload: $0.payload) })
        }
        processes.sort { $0.name < $1.name }
    }

    /// As the state of processes that take part now.
    func recorded(of peers: [Program.Peer]) throws(ProgramError) -> RecordedSnapshot {
        let names = peers.map(\.name)
        guard names.sorted() == processes.map(\.name) else {
            throw ProgramError(
                .otherProcesses,
                "the snapshot contains \(processes.map(\.name).joined(separator: ", ")), "
                    + "but the running processes are "
                    + names.sorted().joined(separator: ", "))
        }
        try checkSenders()
        return recorded { name in peers.first { $0.name == name }?.id ?? ProcessID(0) }
    }

    /// Whether every message comes from a process of the program.
    func checkSenders() throws(ProgramError) {
        for process in processes {
            guard let stray = process.messages.first(where: { self[$0.sender] == nil }) else { continue }
            throw ProgramError(
                .unreadable,
                "the snapshot has a message from \(stray.sender) to \(process.name), "
                    + "but no state for \(stray.sender)"
            )
        }
    }

    /// For what looks at global states: stable properties. Processes are numbered from 1 in the order of their names.
    public var recorded: RecordedSnapshot {
        recorded { name in ProcessID(processes.firstIndex { $0.name == name }.map { UInt64($0) + 1 } ?? 0) }
    }

    private func recorded(_ id: (String) -> ProcessID) -> RecordedSnapshot {
        let ordered = processes.sorted { id($0.name) < id($1.name) }
        return RecordedSnapshot(
            id: SnapshotID(initiator: ProcessID(0), sequence: 0), initiators: [],
            states: ordered.map { .init(process: id($0.name), state: $0.state) },
            messages: ordered.flatMap { process in
                process.messages.map {
                    RecordedMessage(
                        channel: ChannelID(from: id($0.sender), to: id(process.name)), payload: $0.payload)
                }
            }, completedAt: .zero)
    }

    /// Whether something that lasts once it holds, holds: that the program has terminated, that processes wait for each other,
    /// that a token is lost.
    public func verdict(on property: some StableProperty) -> StablePropertyVerdict {
        property.verdict(on: recorded)
    }

    public var stateBytes: Int { processes.reduce(0) { $0 + $1.state.count } }
    public var messageBytes: Int {
        processes.reduce(0) { $1.messages.reduce($0) { $0 + $1.payload.count } }
    }
}

/// What came of a snapshot that was asked for.
public struct SnapshotRecord: Hashable, Sendable {
    /// Nil where it was complete.
    public let failure: SnapshotAbortion?
    /// From the question to the last answer.
    public let took: TimeSpan
    public let stateBytes: Int
    /// Of messages that were on their way.
    public let messageBytes: Int
    /// Whose state came last.
    public let last: String

    init(_ snapshot: RecordedSnapshot, _ took: TimeSpan, last: String) {
        failure = nil
        self.took = took
        stateBytes = snapshot.states.reduce(0) { $0 + $1.state.count }
        messageBytes = snapshot.messages.reduce(0) { $0 + $1.payload.count }
        self.last = last
    }

    init(failure: SnapshotAbortion) {
        (self.failure, took, stateBytes, messageBytes, last) = (failure, .zero, 0, 0, "")
    }
}
