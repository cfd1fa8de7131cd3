/// ISIS from given hold-back queues, such as `P1: queue A 2 agreed, B 3 proposed`.
struct ISISQueueSolver {
    private let text: RunText
    private var queues: [ISISQueue]
    private var sketch: Sketch
    private var answers: [Solution.Answer] = []

    private static let statuses: [String: Bool] = [
        "agreed": true, "final": true, "deliverable": true, "proposed": false, "undeliverable": false,
        "tentative": false,
    ]

    init(_ text: RunText) throws {
        try text.allow([.explore], in: "a run with a given queue")
        (self.text, sketch) = (text, Sketch(processes: text.processes))
        // A priority like 4.2 names its proposer by the number in the process's name, or else by its position.
        let numbers: [Int] = text.processes.compactMap { String($0.drop { !$0.isNumber }).amount }
        let ids: [Int] =
            Set(numbers).count == text.processes.count ? numbers : text.processes.indices.map { $0 + 1 }
        queues = ids.map {
            ISISQueue(owner: $0, group: text[.processes] == nil && ids.count == 1 ? nil : ids.sorted())
        }
        for (index, statement) in text.statements.enumerated() {
            let process: Int = try text.process(statement.process, line: statement.line)
            try perform(statement, at: process)
            let isPartial: Bool = text.statements[(index + 1)...].contains {
                $0.verb == .queue && $0.process.isSame(as: statement.process)
            }
            if statement.verb != .priority, !isPartial {
                deliver(at: process, after: statement.verb == .queue ? nil : statement.text)
            }
        }
        try agree()
    }

    private func priority(_ word: String, in statement: Statement) throws -> (number: Int, proposer: Int?) {
        let parts: [String] = word.split(separator: ".").map(String.init)
        guard let number = parts.first?.amount, parts.count <= 2 else {
            throw statement.error("write a priority like 4, 4.2 or 4.P2, not \"\(word)\"")
        }
        guard parts.count == 2 else { return (number, nil) }
        return (
            number,
            try String(parts[1].drop { !$0.isNumber }).amount
                ?? queues[text.process(parts[1], line: statement.line)].owner
        )
    }

    private mutating func perform(_ statement: Statement, at process: Int) throws {
        var words: [String] =
            statement.words.filter { !["priority", "message", "for", "of"].contains($0.lowercased()) }
            + (statement.stamp ?? []).map(String.init)
        try statement.require(
            words: 0...Int.max, from: statement.verb == .receive && statement.from?.count == 1,
            like: statement.verb == .queue ? "queue A 2.1 agreed" : "receive m")
        let isPlain: Bool =
            statement.stamp == nil && text.control(in: statement) == nil
            && (words.allSatisfy { Double($0) == nil } || words.allSatisfy { Int($0) != nil })
        switch statement.verb {
        case .priority: queues[process].highest = max(queues[process].highest, try statement.number())
        case .queue:
            while !words.isEmpty {
                var entry = [String](words.prefix(3))
                words.removeFirst(entry.count)
                guard entry.count == 3,
                    let status = entry.lastIndex(where: { Self.statuses[$0.lowercased()] != nil })
                else {
                    throw statement.error(
                        "give each message a priority and a status, like \"queue A 2 agreed, B 3.1 proposed\""
                    )
                }
                let isAgreed: Bool = Self.statuses[entry.remove(at: status).lowercased()] == true
                try queues[process].add(
                    entry[0], priority(entry[1], in: statement), isAgreed: isAgreed, line: statement.line)
            }
        case .receive where words.count == 3 && Self.statuses[words[0].lowercased()] == true:
            try queues[process].agree(words[1], priority(words[2], in: statement), line: statement.line)
        case .receive where isPlain && !words.isEmpty && Self.statuses[words[0].lowercased()] == nil,
            .multicast where words.count == 1:
            for name in words {
                let highest: Int = queues[process].highest
                try queues[process].add(name, (highest + 1, nil), isAgreed: false, line: statement.line)
                answers.append(
                    .init(
                        "\(statement.process) proposes for \(name)", "\(highest + 1)",
                        "The highest priority that it has proposed or seen agreed is \(highest)."))
            }
        default:
            throw statement.error(
                "with a given queue, write \"priority 4\", \"receive m\" or \"receive agreed m 7.2\"")
        }
    }

    private mutating func deliver(at process: Int, after event: String?) {
        let (name, before): (String, String) = (
            text.processes[process], queues[process].waiting.map(\.text).listed
        )
        let delivered: [String] = queues[process].deliver()
        answers.append(
            .init(
                "\(name) delivers \(event.map { "after \($0)" } ?? "at once")", delivered.listed,
                "Its queue is \(before). Only agreed messages at the front are delivered."))
        sketch.add(
            .init(
                process: process, sentence: "\(name) has the queue \(before)",
                given: [event ?? "given queue"],
                answers: delivered.isEmpty ? [] : ["deliver \(delivered.listed)"]))
    }

    /// Uses what the other queues reveal: an agreed priority is at least every proposal, and is known once all have proposed.
    private mutating func agree() throws {
        guard queues.count > 1 else { return }
        let all: [ISISQueue.Entry] = queues.flatMap { $0.delivered + $0.waiting }
        var seen: Set<String> = []
        for name in all.map(\.name) where seen.insert(name.lowercased()).inserted {
            let copies: [ISISQueue.Entry] = all.filter { $0.name.isSame(as: name) }
            guard var best = copies.first(where: \.isAgreed) ?? copies.max(by: { $0.rank < $1.rank }) else {
                continue
            }
            for copy in copies where best.isAgreed {
                let difference: Int =
                    copy.number != best.number || copy.proposer == nil || best.proposer == nil
                    ? copy.number - best.number : copy.rank.1 - best.rank.1
                guard difference > 0 || copy.isAgreed && difference < 0 else { continue }
                throw RunError(
                    text.statements.last { $0.words.contains(where: name.isSame) }?.line,
                    "these queues are impossible: one has \(best.text), and another \(copy.text)")
            }
            if !best.isAgreed, copies.count == queues.count {
                best.isAgreed = true
                answers.append(
                    .init(
                        "Agreed priority of \(name)", best.priority,
                        "It is the highest of \(copies.map(\.priority).listed)."))
            }
            for process in queues.indices { queues[process].learn(best) }
        }
    }

    var section: Solution.Section {
        var answers: [Solution.Answer] = answers
        for (name, queue) in zip(text.processes, queues) where !(queue.delivered + queue.waiting).isEmpty {
            answers.append(
                .init(
                    "Next proposal of \(name)", "\(queue.highest + 1)",
                    "It is above every priority that \(name) has seen in the typed lines."))
            let own: [String] =
                text.lines(of: [.processes])
                + text.statements.map {
                    "\($0.process): \($0.text)" + ($0.stamp ?? []).map { " \($0)" }.joined()
                }
            answers.append(
                OutcomeSearch(queue, limit: text.searchLimit).answer(
                    "Possible delivery orders at \(name)",
                    "An agreed priority is fixed, and a proposed one can only rise. Messages that are not yet in this queue are left out."
                ) { order in
                    (own
                        + order.filter { queue.unsettled.contains($0.name.lowercased()) }.map {
                            "\(name): receive agreed \($0.name.quotedIfNeeded) \($0.priority)"
                        }).joined(separator: "\n")
                })
        }
        return Solution.Section(
            topic: .isis,
            assumptions:
                "The priority 4.2 is the number 4 from process 2. The lowest number is delivered first, and in a tie the lowest process. An agreed priority without a process comes first in a tie. A process has seen no priority above the typed ones. "
                + (queues[0].group == nil
                    ? "The group may have any number of other processes."
                    : "The group is \(text.processes.listed)."),
            answers: answers, sketch: sketch)
    }
}
