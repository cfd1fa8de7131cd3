/// Questions that give timestamps instead of a whole run: `vector a: (1,0,2)`, or `P2: receive m from P1 with (1,0,2)`.
struct GivenStampSolver {
    private let text: RunText
    private let isScalar: Bool
    private var initial: [[Int]]
    private var events: [(statement: Statement, process: Int)] = []

    static func applies(to text: RunText) -> Bool {
        text[.vector] != nil || text.statements.contains { $0.stamp != nil }
    }

    init(_ text: RunText) throws {
        try text.allow(
            text[.vector] == nil ? [.ticks] : [.vector, .ticks, .compare], in: "a run with given timestamps")
        self.text = text
        isScalar =
            text[.vector] == nil
            && text.statements.allSatisfy {
                $0.stamp?.count ?? 1 == 1 && ($0.verb != .clock || $0.words.count == 1)
            }
        initial = Array(
            repeating: Array(repeating: 0, count: isScalar ? 1 : text.processes.count),
            count: text.processes.count)
        var started: Set<Int> = []
        for statement in text.statements {
            let process: Int = try text.process(statement.process, line: statement.line)
            let isFirst: Bool = started.insert(process).inserted
            switch statement.verb {
            case .clock where isFirst:
                try statement.require(words: 1...Int.max, like: "clock (1,0,2)")
                initial[process] =
                    isScalar
                    ? [try statement.number()] : try text.vector(statement.words, line: statement.line)
            case .local, .send, .multicast, .receive:
                try statement.require(
                    words: 0...1, to: statement.verb != .receive, from: statement.verb == .receive,
                    like: "receive m from P1 with (1,0,2)")
                if let stamp = statement.stamp, stamp.count > 1 {
                    _ = try text.vector(stamp.map(String.init), line: statement.line)
                }
                guard statement.from?.count ?? 1 == 1, !statement.sendsMarker,
                    statement.stamp != nil || text.control(in: statement) == nil
                else {
                    throw statement.error(
                        "with given timestamps, each event has one application message from one sender")
                }
                events.append((statement, process))
            default:
                throw statement.error(
                    "with given timestamps, a process has an initial clock and then local, send, multicast and receive events"
                )
            }
        }
    }

    var topics: [Topic] {
        let receives: [Statement] = text.statements.filter { $0.stamp != nil }
        if isScalar {
            let hasClocks: Bool = text.statements.contains { $0.verb == .clock }
            return !hasClocks && receives.allSatisfy { $0.from != nil } ? [.lamport, .fifo] : [.lamport]
        }
        // A single number beside vectors is a sequence number.
        if receives.contains(where: { $0.stamp?.count == 1 }) { return [.fifo] }
        return [.vector]
            + (!receives.isEmpty && receives.allSatisfy { $0.from != nil } ? [.causal, .fifo] : [])
    }

    func solve(_ topic: Topic) throws -> Solution.Section {
        let isMulticast: Bool = topic == .causal || topic == .fifo
        let ticks = try ClockTicks(text)
        let isScalar: Bool = topic == .lamport
        let initial: [[Int]] =
            isScalar == self.isScalar ? self.initial : self.initial.map { _ in text.processes.map { _ in 0 } }
        var assumptions: [String] = []
        var (sketch, clocks, answers): (Sketch, [[Int]], [Solution.Answer]) = (
            Sketch(processes: text.processes), initial, []
        )
        var queues: [HoldBackQueue] =
            isMulticast
            ? initial.indices.map {
                HoldBackQueue(process: $0, initial: initial[$0], isCausal: topic == .causal)
            } : []
        var sent: [String: (stamp: [Int], sender: Int, receivers: [Int]?)] = [:]
        for (index, (statement, process)) in events.enumerated() {
            let origin: (stamp: [Int], sender: Int, receivers: [Int]?)? = sent[name(index).lowercased()]
            let stamp: [Int]? = statement.verb == .receive ? statement.stamp ?? origin?.stamp : nil
            guard stamp != nil || statement.verb != .receive else {
                throw statement.error(
                    "add \"with\" and the message's timestamp, or send it in an earlier line")
            }
            if let origin, let stamp {
                guard origin.receivers?.contains(process) ?? true,
                    statement.from?[0].isSame(as: text.processes[origin.sender]) ?? true
                else {
                    throw statement.error("an earlier line sends \(name(index)) between other processes")
                }
                if stamp != origin.stamp {
                    assumptions.append(
                        "Line \(statement.line) uses the given \(written(stamp)), although the sender had \(written(origin.stamp))."
                    )
                }
            }
            let isSend: Bool = [.send, .multicast].contains(statement.verb)
            var reason: String = "Entries count delivered multicasts."
            if !isMulticast {
                reason =
                    (stamp.map { "max(own \(written(clocks[process])), message \(written($0)))" }
                        ?? written(clocks[process]))
                    + ", plus \(ticks.count(statement.verb)) for \(statement.process)."
                clocks[process] = zip(clocks[process], stamp ?? clocks[process]).map(max)
                clocks[process][isScalar ? 0 : process] += ticks.count(statement.verb)
            } else if let stamp {
                guard
                    let sender = try statement.from.map({ try text.process($0[0], line: statement.line) })
                        ?? origin?.sender, sender != process
                else {
                    throw statement.error("add \"from\" and the sender, which must be another process")
                }
                answers.append(
                    receive(
                        index, stamp.count == 1 ? initial.map { _ in stamp[0] } : stamp, from: sender,
                        &queues[process]))
                clocks[process] = queues[process].vector
            } else if isSend {
                clocks[process] = queues[process].send()
            }
            if isSend {
                sent[name(index).lowercased()] = (clocks[process], process, try text.receivers(of: statement))
            }
            let event: String = "\(statement.verb) \(name(index))"
            answers.append(.init("\(statement.process) after \(event)", written(clocks[process]), reason))
            sketch.add(
                .init(
                    process: process, sentence: "\(statement.process): \(event)",
                    given: [event + (stamp.map { " \(written($0))" } ?? "")],
                    answers: [written(clocks[process])]))
        }
        if events.isEmpty, text[.ticks] != nil { assumptions.append(ticks.assumption) }
        if !text.statements.isEmpty {
            assumptions +=
                [
                    "The initial clocks are \(zip(initial, text.processes).map { "\(written($0)) at \($1)" }.listed).",
                    isMulticast
                        ? "Every message is a multicast, which its sender delivers at once."
                        : ticks.assumption,
                ] + (isScalar ? [] : ["Vectors have the entries [\(text.processes.listed)]."])
        }
        if topic == .vector, text[.vector] != nil {
            let comparison = try VectorComparison(text)
            answers += comparison.answers
            assumptions.append("The given vectors are timestamps of events of one run.")
        }
        return Solution.Section(
            topic: topic, assumptions: assumptions.joined(separator: " "), answers: answers, sketch: sketch)
    }

    private func written(_ stamp: [Int]) -> String { stamp.count == 1 ? "\(stamp[0])" : stamp.vector }
    private func name(_ event: Int) -> String {
        events[event].statement.words.first ?? events[event].statement.name ?? "(event \(event + 1))"
    }

    private func receive(_ event: Int, _ stamp: [Int], from sender: Int, _ queue: inout HoldBackQueue)
        -> Solution.Answer
    {
        let question: String = "\(name(event)) at \(events[event].statement.process)"
        guard stamp[sender] > queue.vector[sender] else {
            return .init(
                question, "discarded", "It is a duplicate, because \(queue.vector.vector) already counts it.")
        }
        let delivered: [Int] = queue.receive(event, stamped: stamp, from: sender)
        guard !delivered.isEmpty else {
            return .init(
                question, "buffered",
                "It waits for \(queue.missing(before: stamp, from: sender, names: text.processes)).")
        }
        return .init(
            question,
            "delivered" + (delivered.count > 1 ? ", then \(delivered.dropFirst().map(name).listed)" : ""),
            "It is the next from \(text.processes[sender]), and waits for no other multicast.")
    }
}
