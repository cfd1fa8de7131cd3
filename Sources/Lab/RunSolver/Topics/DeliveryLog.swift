/// What an ordering protocol buffers and delivers at each process.
struct DeliveryLog {
    private let run: TypedRun
    var sketch: Sketch
    /// The real time of the current event, if the run gives it.
    var now: Double?
    private var times: [Int: [String]] = [:]
    /// For each process, the messages in the order of delivery.
    private(set) var delivered: [[Int]]
    private var buffered: [[(message: Int, reason: String, until: String?)]]

    init(_ run: TypedRun, includes: (TypedRun.Action) -> Bool = { _ in false }) {
        self.run = run
        sketch = Sketch(run) { $0 == .crash || includes($0) }
        delivered = run.processes.map { _ in [] }
        buffered = run.processes.map { _ in [] }
    }

    /// The multicast that first reaches its process in an event.
    func arriving(in event: Int) -> Int? {
        switch run.events[event].action {
        case .send(let message), .receive(let message):
            run.messages[message].isMulticast
                && run.arrival(of: message, at: run.events[event].process) == event ? message : nil
        default: nil
        }
    }

    mutating func buffer(_ message: Int, at process: Int, because reason: String) {
        buffered[process].append((message, reason, nil))
    }

    /// - Parameter trigger: the message whose arrival allows the deliveries.
    mutating func deliver(_ messages: [Int], at process: Int, on trigger: String, event: Int?) {
        delivered[process] += messages
        times[process, default: []] += messages.map { [run, now] in
            "\(run.messages[$0].name) at \(now?.timeText ?? "an unknown time")"
        }
        for place in buffered[process].indices where messages.contains(buffered[process][place].message) {
            buffered[process][place].until = trigger
        }
        guard let event, !messages.isEmpty else { return }
        sketch.steps[event].answers.append("deliver \(run.names(messages))")
        sketch.steps[event].kind = .milestone
    }

    func answers(rule: String, asksBuffered: Bool) -> [Solution.Answer] {
        var answers: [Solution.Answer] = []
        for (process, name) in run.processes.enumerated() {
            let reason: String =
                buffered[process].isEmpty
                ? "No multicast has to wait there." : "\(name) cannot deliver these on arrival."
            answers.append(
                .init(
                    "Buffered at \(name)", run.names(buffered[process].map(\.message)), reason,
                    form: asksBuffered ? "messages, or none" : nil, isSet: true))
            for (message, reason, until) in buffered[process] {
                answers.append(
                    .init(
                        "\(name) buffers \(run.messages[message].name) until",
                        until.map { "\($0) arrives" } ?? "the run ends", reason))
            }
            answers.append(
                .init(
                    "Delivery order at \(name)", run.names(delivered[process]), rule,
                    form: asksBuffered || process == 1 ? "messages in order" : nil))
            if run.events.contains(where: { $0.statement.time != nil }) {
                answers.append(
                    .init(
                        "Delivery times at \(name)", (times[process] ?? []).listed,
                        "A delivery takes no time."))
            }
        }
        return answers
    }
}
