import Automata
import Multicast

/// Total order from `SequencerOrder`.
///
/// The core expects FIFO streams, which a typed run need not have. Each message therefore has a stream of its own,
/// and a sequence number reaches the core only after all lower ones.
struct SequencerSolver {
    private let run: TypedRun
    private var cores: [SequencerOrder]
    private var log: DeliveryLog
    /// The messages in the order of their sequence numbers.
    private var sequence: [Int] = []
    /// For each process, the messages whose number it has received, and how many numbers its core has.
    private var known: [(messages: Set<Int>, passed: Int)]

    private static func stream(_ message: Int) -> ProcessID {
        ProcessID(index: RunLimits.processes + message)
    }

    init(_ run: TypedRun) {
        self.run = run
        let sequencer: ProcessID = run.ids[run.sequencer]
        let group: [ProcessID] =
            [sequencer] + run.ids.filter { $0 != sequencer } + run.multicasts.map(Self.stream)
        cores = run.ids.map { SequencerOrder(process: $0, group: group) }
        known = run.ids.map { _ in ([], 0) }
        log = DeliveryLog(run) { if case .order = $0 { true } else { false } }
        for index in run.schedule {
            let event: TypedRun.Event = run.events[index]
            log.now = event.statement.time
            if let message = log.arriving(in: index) { receive(message, index) }
            guard case .order(let message) = event.action else { continue }
            let label: String = "order \(run.messages[message].name)"
            log.sketch.arrows.append(
                .init(
                    start: event.causes[0], receiver: event.process, end: index, kind: .control, given: label)
            )
            receiveNumber(of: message, at: event.process, event: index)
        }
        log.now = nil
        for process in cores.indices where !run.crashes(process) {
            for message in sequence { receiveNumber(of: message, at: process, event: nil) }
        }
        log.sketch.conclusions = ["Total order: \(run.names(sequence))"]
    }

    private mutating func receive(_ message: Int, _ index: Int) {
        let (process, name): (Int, String) = (run.events[index].process, run.messages[message].name)
        var deliveries: [OrderedMulticast] = []
        cores[process].receive(Payload(index: message), from: Self.stream(message), into: &deliveries)
        log.deliver(deliveries.map(\.payload.index), at: process, on: name, event: index)
        if let numbered = cores[process].tell() {
            sequence += numbered.map { $0.sender.index - RunLimits.processes }
            log.sketch.steps[index].answers.append("\(name) is #\(sequence.count)")
            if run.first(.order(message), at: process) == nil {
                receiveNumber(of: message, at: process, event: index)
            }
        }
        guard !log.delivered[process].contains(message) else { return }
        let earlier: [Int] = sequence.prefix { $0 != message }.filter { !log.delivered[process].contains($0) }
        let reason: String =
            known[process].messages.contains(message)
            ? "\(run.names(earlier)) must be delivered first."
            : "It waits for its sequence number, and for all messages with lower numbers."
        log.buffer(message, at: process, because: reason)
    }

    private mutating func receiveNumber(of message: Int, at process: Int, event: Int?) {
        known[process].messages.insert(message)
        let next: [Int] = sequence.dropFirst(known[process].passed).prefix(
            while: known[process].messages.contains
        ).map { $0 }
        known[process].passed += next.count
        var deliveries: [OrderedMulticast] = []
        cores[process].receive(
            places: next.map { MulticastID(sender: Self.stream($0), number: 1) }, into: &deliveries)
        log.deliver(
            deliveries.map(\.payload.index), at: process, on: "order \(run.messages[message].name)",
            event: event)
    }

    var section: Solution.Section {
        let sequencer: String = run.processes[run.sequencer]
        let numbers: [Solution.Answer] = run.multicasts.map { message in
            let question: String = "Sequence number of \(run.messages[message].name)"
            guard let place = sequence.firstIndex(of: message) else {
                return .init(question, "none", "It never reaches \(sequencer).")
            }
            let position: String =
                place == 0 ? "first" : "next after \(run.messages[sequence[place - 1]].name)"
            return .init(question, "\(place + 1)", "It reaches \(sequencer) \(position).", form: "number")
        }
        return Solution.Section(
            topic: .sequencer,
            assumptions:
                """
                \(sequencer) is the sequencer and counts from 1. Sequence numbers that the run does not \
                show arrive after its last event, even if the sequencer crashes. It knows them at once, and a \
                sender has its own multicast at once, unless a line receives them.
                """,
            answers: numbers
                + log.answers(
                    rule: "Messages are delivered by sequence number, without gaps.", asksBuffered: false),
            sketch: log.sketch)
    }
}
