/// FIFO and causal delivery of messages that do not go to all processes.
///
/// One counter for each sender would leave gaps at a receiver, so messages are counted for each channel. For causal order,
/// this is the matrix algorithm of Raynal, Schiper and Toueg.
struct ChannelOrderSolver {
    enum Rule {
        case fifo, causal
        /// The algorithm for one group, run separately in each. It does not order multicasts to different groups.
        case fifoWithinGroups
    }

    private let run: TypedRun
    private let rule: Rule
    private let groups: [[Int]]
    /// By message, the earlier messages that its timestamp counts.
    private(set) var counted: [Set<Int>]
    private(set) var log: DeliveryLog

    init(_ run: TypedRun, rule: Rule) {
        (self.run, self.rule, log) = (run, rule, DeliveryLog(run))
        groups = run.messages.indices.map(run.group)
        counted = run.messages.map { _ in [] }
        var known: [Set<Int>] = run.processes.map { _ in [] }
        var held: [[Int]] = run.processes.map { _ in [] }
        for index in run.schedule {
            let process: Int = run.events[index].process
            let message: Int
            switch run.events[index].action {
            case .send(let sent):
                message = sent
                counted[sent] = known[process].filter { [groups] in
                    rule != .fifoWithinGroups || groups[$0] == groups[sent]
                }
                known[process].insert(sent)
            case .receive(let received): message = received
            default: continue
            }
            guard groups[message].contains(process), run.arrival(of: message, at: process) == index else {
                continue
            }
            log.now = run.events[index].statement.time
            held[process].append(message)
            let missing: [Int] = awaited(by: message, at: process)
            if !missing.isEmpty {
                log.buffer(message, at: process, because: "\(run.names(missing)) must be delivered first.")
                log.sketch.steps[index].answers.append("\(run.messages[message].name) buffered")
            }
            while let place = held[process].firstIndex(where: { awaited(by: $0, at: process).isEmpty }) {
                let next: Int = held[process].remove(at: place)
                log.deliver([next], at: process, on: run.messages[message].name, event: index)
                if rule == .causal { known[process].formUnion(counted[next].union([next])) }
            }
        }
    }

    private func awaited(by message: Int, at process: Int) -> [Int] {
        counted[message].subtracting(log.delivered[process]).filter { groups[$0].contains(process) }.sorted()
    }

    private func timestamp(of message: Int) -> Solution.Answer {
        var matrix: [[Int]] = run.processes.map { _ in run.processes.map { _ in 0 } }
        for earlier in counted[message] {
            for receiver in groups[earlier] { matrix[run.messages[earlier].sender][receiver] += 1 }
        }
        let (name, sender): (String, Int) = (run.messages[message].name, run.messages[message].sender)
        guard rule == .causal else {
            return .init(
                "Sequence numbers of \(name)",
                groups[message].map { "\(matrix[sender][$0] + 1) to \(run.processes[$0])" }.listed,
                "Each channel counts from 1.")
        }
        return .init(
            "Matrix of \(name)", matrix.map(\.vector).listed,
            "Row i, column j counts the earlier messages from i to j that \(run.processes[sender]) knows of.")
    }

    var section: Solution.Section {
        var answers: [Solution.Answer] = run.messages.indices.map(timestamp)
        answers += log.answers(
            rule: "A message waits for all messages to this process that it counts.", asksBuffered: true)
        if rule == .fifo, !run.multicasts.isEmpty {
            let separate: [[Int]] = Self(run, rule: .fifoWithinGroups).log.delivered
            for (process, order) in separate.enumerated() where order != log.delivered[process] {
                answers.append(
                    .init(
                        "Delivery order at \(run.processes[process]) with a counter for each group",
                        run.names(order),
                        "Such counters do not relate a sender's multicasts to overlapping groups, so they break FIFO order."
                    ))
            }
        }
        return Solution.Section(
            topic: rule == .causal ? .causal : .fifo,
            assumptions:
                "Messages are counted for each sender and receiver, because they are not multicasts to all of \(run.processes.listed).",
            answers: answers, sketch: log.sketch)
    }
}
