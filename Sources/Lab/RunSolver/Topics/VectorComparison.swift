import Automata
import LogicalTime

/// Compares the timestamps of the lines `vector a: (1,0,2)`.
struct VectorComparison {
    private var vectors: [(name: String, entries: [Int])] = []
    /// Whether the i-th vector can belong to the i-th process.
    private let isInProcessOrder: Bool
    private let pairs: [(Int, Int)]

    init(_ text: RunText) throws {
        var owners: [(vector: Int, process: Int, line: Int)] = []
        for setting in text.settings where setting.key == .vector {
            let entries: [Int] = setting.words.compactMap(\.amount)
            guard entries.count == setting.words.count,
                entries.count == vectors.first?.entries.count ?? entries.count,
                entries.count <= RunLimits.processes
            else {
                throw RunError(
                    setting.line,
                    "write vectors of one length, with at most \(RunLimits.processes) whole numbers, like \"vector a: (1,0,2)\""
                )
            }
            if text[.processes] != nil { _ = try text.vector(setting.words, line: setting.line) }
            var name: String = setting.name
            let words: [String] = name.split(separator: " ").map(String.init)
            if words.count == 3, words[1].isSame(as: "at") {
                guard text.processes.count == entries.count else {
                    throw RunError(
                        setting.line,
                        "name the process of each entry in a line like \"processes: P1, P2, P3\"")
                }
                owners.append((vectors.count, try text.process(words[2], line: setting.line), setting.line))
                name = words[0]
            }
            vectors.append((name.isEmpty ? entries.vector : name, entries))
        }
        // Only if every event advances the clock does its own entry identify it.
        for (index, process, line) in owners where text[.ticks] == nil {
            let (name, entries): (String, [Int]) = vectors[index]
            for other in vectors
            where other.entries[process] >= entries[process] && !zip(entries, other.entries).allSatisfy(<=) {
                throw RunError(
                    line,
                    "these timestamps are impossible: by the entry of \(text.processes[process]), \(name) happens before \(other.name), but \(entries.vector) is not at most \(other.entries.vector)"
                )
            }
        }
        pairs = try text.comparedPairs(of: vectors.map(\.name))
        isInProcessOrder = owners.allSatisfy { $0.vector == $0.process }
    }

    var answers: [Solution.Answer] {
        let stamps: [VectorTimestamp] = vectors.map {
            VectorTimestamp(
                $0.entries.enumerated().filter { $1 > 0 }.map { (ProcessID(index: $0), UInt64($1)) })
        }
        var answers: [Solution.Answer] = []
        for (first, a) in vectors.enumerated() {
            for (second, b) in vectors.enumerated() where pairs.contains(where: { $0 == (first, second) }) {
                let (value, relation): (String, String) =
                    switch (stamps[first].isAtMost(stamps[second]), stamps[second].isAtMost(stamps[first])) {
                    case (true, true): ("equal", "equals")
                    case (true, false): ("\(a.name) → \(b.name)", "is in every entry at most")
                    case (false, true): ("\(b.name) → \(a.name)", "is in every entry at least")
                    case (false, false): ("concurrent", "has both a lower and a higher entry than")
                    }
                answers.append(
                    .init(
                        "\(a.name) and \(b.name)", value,
                        "\(a.entries.vector) \(relation) \(b.entries.vector)."))
            }
        }
        answers += vectors.map {
            .init(
                "Number of events before \($0.name)", "\(max(0, $0.entries.reduce(-1, +)))",
                "If every event adds 1, the entries count the event itself and all that happen before it.")
        }
        let maximum: [Int] = vectors.reduce(vectors[0].entries) { zip($0, $1.entries).map(max) }
        answers.append(.init("Maximum of the vectors", maximum.vector, "It is taken entry by entry."))
        if vectors.count == maximum.count, isInProcessOrder {
            let own: [Int] = vectors.indices.map { vectors[$0].entries[$0] }
            answers.append(
                .init(
                    "As the frontier of a cut, they are consistent", own == maximum ? "yes" : "no",
                    "If the i-th vector belongs to the i-th process, the own entries \(own.vector) must equal the maximum."
                ))
        }
        let order: [String] = vectors.sorted { $0.entries.reduce(0, +) < $1.entries.reduce(0, +) }.map(\.name)
        return answers + [
            .init("One causal order", order.listed, "No event is listed before one that happens before it.")
        ]
    }
}
