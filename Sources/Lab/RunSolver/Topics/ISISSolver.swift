import Automata
import Multicast

/// Total order by agreed priorities, from `SkeenMulticast`, which has the three rounds of the textbook's ISIS algorithm.
///
/// Each message has a sending core of its own, so that a process's message to itself can be delayed like any other.
struct ISISSolver {
    /// A core whose frames are numbered on arrival, because a typed run need not have FIFO channels.
    private struct Member {
        var core: SkeenMulticast
        var received: [ProcessID: UInt64] = [:]

        @discardableResult
        mutating func receive(_ message: SkeenMessage, from sender: ProcessID) -> (
            reply: SkeenMessage?, delivered: [Int]
        ) {
            let number: UInt64 = (received[sender] ?? 0) + 1
            received[sender] = number
            return step(.received(.data(number, message), from: sender))
        }

        mutating func step(_ input: SkeenMulticast.Input) -> (reply: SkeenMessage?, delivered: [Int]) {
            var outputs: [SkeenMulticast.Output] = []
            core.step(input, at: .zero, into: &outputs)
            var result: (reply: SkeenMessage?, delivered: [Int]) = (nil, [])
            for case .send(.data(_, let message), _) in outputs { result.reply = message }
            for case .report(.delivered(_, let payload)) in outputs { result.delivered.append(payload.index) }
            return result
        }
    }

    private let run: TypedRun
    /// By message, the processes that propose for it and deliver it.
    private let groups: [[Int]]
    private var members: [Member]
    private var senders: [Int: Member] = [:]
    private var proposals: [[Int: Priority]]
    private var agreed: [Int: Priority] = [:]
    private var log: DeliveryLog

    private static func id(_ message: Int) -> MulticastID {
        MulticastID(sender: ProcessID(index: RunLimits.processes + 1 + message), number: 1)
    }

    init(_ run: TypedRun) {
        self.run = run
        groups = run.messages.indices.map(run.group)
        let others: [ProcessID] = ([-1] + run.multicasts).map { Self.id($0).sender }
        members = run.ids.map { Member(core: SkeenMulticast(process: $0, groups: [], others: others)) }
        proposals = run.messages.map { _ in [:] }
        log = DeliveryLog(run) {
            if case .agreed = $0 { true } else if case .proposal = $0 { true } else { false }
        }
        // An earlier multicast with the given priority brings a core into its initial state.
        for (process, priority) in run.initial[.priority] ?? run.initial[.clock] ?? [:] where priority > 0 {
            members[process].receive(.data(Self.id(-1), Payload([])), from: others[0])
            members[process].receive(
                .final(Self.id(-1), Priority(UInt64(priority), others[0])), from: others[0])
        }
        for message in run.multicasts {
            senders[message] = Member(
                core: SkeenMulticast(
                    process: Self.id(message).sender, groups: [groups[message].map(ProcessID.init(index:))]))
            _ = senders[message]?.step(.requested(.multicast(Payload(index: message), to: [0])))
        }
        for index in run.schedule {
            log.now = run.events[index].statement.time
            perform(index)
        }
        log.now = nil
        let sequence: [Int] = agreed.sorted { $0.value < $1.value }.map(\.key)
        for process in members.indices where !run.crashes(process) {
            for message in sequence where !run.crashes(run.messages[message].sender) {
                receiveAgreed(message, at: process, event: nil)
            }
        }
        log.sketch.conclusions = [
            "Agreed: " + sequence.map { "\(run.messages[$0].name) \(text(agreed[$0]))" }.listed
        ]
    }

    private func text(_ priority: Priority?) -> String {
        priority.map { "\($0.number).\(run.processes[$0.process.index])" } ?? "none"
    }

    /// The event in which the sender has all proposals, if the run shows the arrival of each.
    private func decision(on message: Int) -> Int? {
        let sender: Int = run.messages[message].sender
        let events: [Int] = groups[message].compactMap {
            run.first(.proposal(message, from: $0), at: sender)
                ?? ($0 == sender ? run.arrival(of: message, at: sender) : nil)
        }
        return events.count == groups[message].count ? events.max() : nil
    }

    private mutating func perform(_ index: Int) {
        let (event, process): (TypedRun.Event, Int) = (run.events[index], run.events[index].process)
        var subject: Int? = log.arriving(in: index)
        if let message = subject {
            propose(for: message, index)
        } else if case .proposal(let message, _) = event.action {
            subject = message
            log.sketch.arrows.append(
                .init(
                    start: event.causes[0], receiver: process, end: index, kind: .control,
                    given: "proposal \(run.messages[message].name)"))
        } else if case .agreed(let message) = event.action {
            let label: String = "agreed \(run.messages[message].name)"
            if let start = decision(on: message) {
                log.sketch.arrows.append(
                    .init(start: start, receiver: process, end: index, kind: .control, given: label))
            } else {
                log.sketch.steps[index].given.append(label)
            }
            receiveAgreed(message, at: process, event: index)
        }
        if let message = subject, decision(on: message) == index,
            run.first(.agreed(message), at: process) == nil
        {
            receiveAgreed(message, at: process, event: index)
        }
    }

    private mutating func propose(for message: Int, _ index: Int) {
        let (process, id): (Int, MulticastID) = (run.events[index].process, Self.id(message))
        guard groups[message].contains(process),
            case .proposal(_, let priority)? = members[process].receive(
                .data(id, Payload(index: message)), from: id.sender
            ).reply
        else { return }
        proposals[message][process] = priority
        log.sketch.steps[index].answers.append("\(run.messages[message].name):\(priority.number)")
        log.buffer(
            message, at: process,
            because: "It waits until its priority is agreed and is the lowest in the queue.")
        if case .final(_, let priority)? = senders[message]?.receive(
            .proposal(id, priority), from: priority.process
        ).reply {
            agreed[message] = priority
        }
    }

    private mutating func receiveAgreed(_ message: Int, at process: Int, event: Int?) {
        guard let priority = agreed[message], groups[message].contains(process) else { return }
        let delivered: [Int] = members[process].receive(
            .final(Self.id(message), priority), from: Self.id(message).sender
        ).delivered
        log.deliver(delivered, at: process, on: "agreed \(run.messages[message].name)", event: event)
    }

    private var initialPriorities: String {
        if run.initial[.priority] != nil { return "A process without a given priority first proposes 1. " }
        return run.initial[.clock] == nil
            ? "The first proposal is 1. "
            : "The given clocks are the initial priorities. Unlike Lamport clocks, they advance only with proposals and agreed priorities. "
    }

    var section: Solution.Section {
        var answers: [Solution.Answer] = []
        for message in run.multicasts {
            let name: String = run.messages[message].name
            let made: [Priority] = members.indices.compactMap { proposals[message][$0] }
            for priority in made {
                let reason: String =
                    "The highest priority that it has proposed or seen agreed is \(priority.number - 1)."
                answers.append(
                    .init(
                        "\(run.processes[priority.process.index]) proposes for \(name)", "\(priority.number)",
                        reason, form: "number"))
            }
            let silent: [String] = groups[message].filter { proposals[message][$0] == nil }.map {
                run.processes[$0]
            }
            let reason: String =
                silent.isEmpty
                ? "It is the highest of \(made.map(text).listed)." : "\(name) never reaches \(silent.listed)."
            answers.append(
                .init(
                    "Agreed priority of \(name)", text(agreed[message]), reason,
                    form: "like 9.\(run.processes[0])"))
        }
        let copies: Int = run.multicasts.map { message in
            groups[message].count { $0 != run.messages[message].sender }
        }.reduce(0, +)
        answers.append(
            .init(
                "Messages without failures", "\(3 * copies)",
                "Each copy to another process takes a message, a proposal and an agreed priority."))
        return Solution.Section(
            topic: .isis,
            assumptions:
                "A priority is a number and its proposer, and ties are broken by \(run.processes.joined(separator: " < ")). "
                + (run.multicasts.allSatisfy { groups[$0].count == members.count }
                    ? "Senders propose too. "
                    : "The receivers of a multicast propose, and so does its sender if any multicast is addressed to it. ")
                + initialPriorities
                + "Agreed priorities that the run does not show arrive after its last event, unless their sender crashes.",
            answers: answers
                + log.answers(
                    rule: "Messages are delivered by agreed priority, the lowest first.", asksBuffered: false),
            sketch: log.sketch)
    }
}
