import Automata

/// A run of processes that exchange messages, with all names resolved. Indexes stand for processes, messages and events.
struct TypedRun {
    struct Message {
        let name: String
        let sender: Int
        var event: Int
        /// A multicast's receivers include its sender.
        var receivers: [Int]
        let isMulticast: Bool
        let amount: Int?

        var label: String { name.amount == nil ? name + (amount.map { " (\($0))" } ?? "") : name }
    }

    enum Action: Hashable {
        case local, crash, snapshot
        case send(Int)
        case receive(Int)
        /// The delivery of a message that arrived earlier.
        case deliver(Int)
        case view(Int)
        case marker(from: Int)
        /// The arrival of a message's sequence number.
        case order(Int)
        case proposal(Int, from: Int)
        case agreed(Int)
    }

    struct Event {
        var statement: Statement
        let process: Int
        var action: Action = .local
        var name: String = ""
        /// The message that the application gets in this event, as the run is typed.
        var delivered: Int?
        /// The events that must precede this one, apart from those of its own process.
        var causes: [Int] = []
        /// The state of the process after this event, if the run gives it.
        var state: String?

        /// Logical clocks and cuts count only these events.
        var isCounted: Bool {
            switch action {
            case .local, .send, .receive: true
            default: false
            }
        }
    }

    struct View {
        let name: String
        var members: [Int]
    }

    let text: RunText
    var messages: [Message] = []
    /// In the order of the text.
    var events: [Event] = []
    var views: [View] = []
    /// All events, each after its causes.
    var schedule: [Int] = []
    var sequencer: Int = 0
    /// The initial balances, clocks and priorities, by process.
    var initial: [Statement.Verb: [Int: Int]] = [:]
    var initialVectors: [Int: [Int]] = [:]
    var initialStates: [Int: String] = [:]
    /// The arrivals that `drop` lines have removed.
    var lost: [Event] = []
    /// What the `drop` and `delay` lines have changed, and how ambiguous lines are read.
    var assumptions: [String] = []

    var processes: [String] { text.processes }
    var ids: [ProcessID] { processes.indices.map(ProcessID.init(index:)) }
    var multicasts: [Int] { messages.indices.filter { messages[$0].isMulticast } }

    /// Whether some event both receives and sends.
    var sendsOnReceive: Bool { events.contains { $0.statement.alsoSends != nil } }

    /// Whether the run has multicasts, and each goes to all processes.
    var isOneGroup: Bool {
        !multicasts.isEmpty && multicasts.allSatisfy { messages[$0].receivers.count == processes.count }
    }

    /// Whether FIFO and causal delivery need a counter for each channel.
    var ordersByChannel: Bool { !isOneGroup && !messages.isEmpty && views.isEmpty }

    /// The processes that deliver a message. A sender to which no multicast is addressed is outside of all groups.
    func group(of message: Int) -> [Int] {
        let sender: Int = messages[message].sender
        let isMember: Bool =
            !messages[message].isMulticast
            || multicasts.contains {
                first(.receive($0), at: sender) != nil
                    || (try? text.receivers(of: events[messages[$0].event].statement))?.contains(sender)
                        ?? true
            }
        return messages[message].receivers.filter { isMember || $0 != sender }
    }

    func events(of process: Int) -> [Int] { events.indices.filter { events[$0].process == process } }
    func events(in setting: Setting) throws -> [Int] {
        try setting.words.map { name in
            guard let index = events.firstIndex(where: { $0.name.isSame(as: name) }) else {
                throw RunError(
                    setting.line,
                    "there is no event \(name); the events are \(events.filter(\.isCounted).map(\.name).listed)"
                )
            }
            return index
        }
    }
    func first(_ action: Action, at process: Int) -> Int? {
        events.firstIndex { $0.process == process && $0.action == action }
    }
    func initialVector(of process: Int) -> [Int] { initialVectors[process] ?? processes.map { _ in 0 } }
    var initialVectorsText: String {
        initialVectors.isEmpty
            ? "0" : processes.indices.map { "\(initialVector(of: $0).vector) at \(processes[$0])" }.listed
    }
    func crashes(_ process: Int) -> Bool { first(.crash, at: process) != nil }
    func names(_ list: [Int]) -> String { list.map { messages[$0].name }.listed }

    /// The event in which a process first has a message. A sender has it at once, unless its receipt is typed.
    func arrival(of message: Int, at process: Int) -> Int? {
        first(.receive(message), at: process)
            ?? (messages[message].sender == process ? messages[message].event : nil)
    }

    func sentence(_ index: Int) -> String {
        let action: String =
            switch events[index].action {
            case .local: "has a local event"
            case .crash: "crashes"
            case .snapshot: "starts the snapshot"
            case .send(let message):
                "\(messages[message].isMulticast ? "multicasts" : "sends") \(messages[message].name)"
            case .receive(let message): "receives \(messages[message].name)"
            case .deliver(let message): "delivers \(messages[message].name)"
            case .view(let view): "installs view \(views[view].name)"
            case .marker(let sender): "receives the marker from \(processes[sender])"
            case .order(let message): "receives the sequence number of \(messages[message].name)"
            case .proposal(let message, let sender):
                "receives \(processes[sender])'s proposal for \(messages[message].name)"
            case .agreed(let message): "receives the agreed priority of \(messages[message].name)"
            }
        return "\(processes[events[index].process]) \(action)"
            + (events[index].statement.alsoSends.map { " and sends \($0.message)" } ?? "")
    }
}

extension ProcessID {
    init(index: Int) { self.init(UInt64(index) + 1) }
    var index: Int { Int(rawValue) - 1 }
}

/// The cores carry the index of a message as its payload.
extension Payload {
    init(index: Int) { self.init("\(index)") }
    var index: Int { Int(description) ?? 0 }
}
