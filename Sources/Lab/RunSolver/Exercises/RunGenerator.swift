import Simulation

/// Writes random runs that are small enough to solve on paper.
struct RunGenerator {
    var random: SeededRandom

    private static let names: [String] = ["P1", "P2", "P3"]

    mutating func run(for topic: Topic) -> String {
        let lines: [String] =
            switch topic {
            case .lamport, .vector, .cuts: unicasts(withCuts: topic == .cuts)
            case .fifo, .causal: multicasts(4)
            case .order: multicasts(3, losesOne: random.index(4) == 0)
            case .isis: multicasts(3)
            case .sequencer: ["sequencer: \(random.element(Self.names))"] + multicasts(4)
            case .snapshot: snapshot()
            case .paxos: paxos()
            case .rounds: rounds()
            case .liveness: lock()
            case .flp: valence()
            }
        return lines.joined(separator: "\n")
    }

    private static func rows(_ events: [[String]]) -> [String] {
        zip(names, events).map { "\($0): \($1.joined(separator: "; "))" }
    }
    private mutating func other(than process: Int) -> Int { (process + 1 + random.index(2)) % 3 }

    private mutating func unicasts(withCuts: Bool) -> [String] {
        var events: [[String]] = [[], [], []]
        var senders: [Int] = random.shuffled([0, 1, 2, random.index(3), random.index(3)])
        var pending: [(name: String, to: Int)] = []
        while !senders.isEmpty || !pending.isEmpty {
            if pending.isEmpty || random.coin(), let sender = senders.popLast() {
                let (name, receiver): (String, Int) = ("m\(5 - senders.count)", other(than: sender))
                events[sender].append("send \(name) to \(Self.names[receiver])")
                pending.append((name, receiver))
            } else {
                let (name, receiver) = pending.remove(at: random.index(pending.count))
                events[receiver].append("receive \(name)")
            }
        }
        for process in events.indices {
            events[process].insert("local", at: random.index(events[process].count + 1))
        }
        var letters: Substring = "abcdefghijknp"
        let labels: [[String]] = events.map { $0.map { _ in String(letters.removeFirst()) } }
        var lines: [String] = Self.rows(zip(labels, events).map { zip($0, $1).map { "\($0) = \($1)" } })
        guard withCuts else { return lines }
        lines.append("cut X: " + labels.map { random.element(Array($0[..<($0.count / 2)])) }.listed)
        lines.append("cut Y: " + labels.map { random.element(Array($0[($0.count / 2)...])) }.listed)
        return lines + ["cuts containing: " + labels.prefix(2).compactMap(\.last).listed]
    }

    private mutating func multicasts(_ count: Int, losesOne: Bool = false) -> [String] {
        var events: [[String]] = [[], [], []]
        var senders: [Int] = random.shuffled(
            Array(random.shuffled([0, 1, 2]).prefix(count - 1)) + [random.index(3)])
        var pending: [(name: String, to: Int)] = []
        while !senders.isEmpty || pending.count > (losesOne ? 1 : 0) {
            if pending.isEmpty || random.index(5) < 2, let sender = senders.popLast() {
                let name: String = "m\(count - senders.count)"
                events[sender].append("multicast \(name)")
                pending += events.indices.filter { $0 != sender }.map { (name, $0) }
            } else {
                let (name, receiver) = pending.remove(at: random.index(pending.count))
                events[receiver].append("receive \(name)")
            }
        }
        return Self.rows(events)
    }

    private mutating func snapshot() -> [String] {
        var events: [[String]] = Self.names.map { _ in ["balance \(50 * random.number(in: 4...9))"] }
        var amounts = [Int](random.shuffled([10, 15, 20, 25, 30, 40, 50]).prefix(4))
        var pending: [(name: String, from: Int, to: Int)] = []
        var recorded: Set<Int> = []
        func record(_ process: Int) {
            if recorded.insert(process).inserted {
                pending += (0..<3).filter { $0 != process }.map { ("marker", process, $0) }
            }
        }
        while !amounts.isEmpty || !pending.isEmpty {
            let process: Int = random.index(3)
            if amounts.count == 2, recorded.isEmpty {
                events[process].append("snapshot")
                record(process)
            } else if pending.isEmpty || random.coin(), let amount = amounts.popLast() {
                let receiver: Int = other(than: process)
                events[process].append("send $\(amount) to \(Self.names[receiver])")
                pending.append(("$\(amount)", process, receiver))
            } else {
                let (_, from, to) = random.element(pending)
                let name: String = pending.remove(
                    at: pending.firstIndex { $0.from == from && $0.to == to } ?? 0
                ).name
                events[to].append("receive \(name) from \(Self.names[from])")
                if name == "marker" { record(to) }
            }
        }
        return Self.rows(events)
    }

    private mutating func paxos() -> [String] {
        func some(_ count: Int) -> String {
            random.shuffled(["A1", "A2", "A3"]).prefix(count).sorted().listed
        }
        let low: Int = random.number(in: 1...5)
        let high: Int = low + random.number(in: 1...4)
        let values: [String] = random.shuffled(["x", "y", "z", "u"])
        var lines: [String] = [
            "P: prepare \(low) to \(some(2))", "Q: prepare \(high) to \(some(2))",
            "Q: accept \(high) to \(some(random.element([1, 2, 2])))",
        ]
        lines.insert(
            "P: accept \(low) to \(some(random.number(in: 1...2)))", at: random.element([1, 1, 2, 3]))
        return [
            "processes: P, A1, A2, A3, Q", "acceptors: A1, A2, A3", "P: wants \(values[0])",
            "Q: wants \(values[1])",
        ] + lines
    }

    private mutating func lock() -> [String] {
        var (lines, counts): ([String], [Int]) = ([], [0, 0, 0])
        func step(_ process: Int) {
            lines.append("\(Self.names[process]): \(LockRunSolver.verbs[counts[process] % 3])")
            counts[process] += 1
        }
        let isExclusive: Bool = random.index(3) > 0
        for _ in 0..<random.number(in: 5...7) {
            let isHeld: Bool = counts.contains { $0 % 3 == 2 }
            step(random.element(counts.indices.filter { !isExclusive || !isHeld || counts[$0] % 3 != 1 }))
        }
        guard random.index(4) > 0 else { return lines }
        if isExclusive, let holder = counts.firstIndex(where: { $0 % 3 == 2 }) { step(holder) }
        lines.append("forever:")
        for process in random.shuffled([0, 1, 2]).prefix(random.number(in: 1...2)) {
            for _ in 0..<3 { step(process) }
        }
        return lines
    }

    /// Two ballots whose accept requests arrive one at a time.
    private mutating func valence() -> [String] {
        let (acceptors, input): ([String], Int) = (["A1", "A2", "A3"], random.index(2))
        var lines: [String] = random.shuffled(acceptors).prefix(2).map { "P: accept 1 to \($0)" }
        lines.insert(
            "Q: prepare 2 to \(random.shuffled(acceptors).prefix(2).sorted().listed)", at: random.index(3))
        lines += random.shuffled(acceptors).prefix(2).map { "Q: accept 2 to \($0)" }
        return [
            "processes: P, A1, A2, A3, Q", "acceptors: A1, A2, A3", "P: wants \(input)",
            "Q: wants \(1 - input)",
            "P: prepare 1 to \(random.shuffled(acceptors).prefix(2).sorted().listed)",
        ] + lines
    }

    private mutating func rounds() -> [String] {
        let names: [String] = random.shuffled(Self.names + ["P4"])
        let inputs: [Int] = random.shuffled(Array(0...9)).prefix(4).sorted()
        return ["rounds: \(random.number(in: 2...3))"]
            + zip(names, inputs).map { "\($0): input \($1)" }.sorted() + [
                "\(names[0]): crash in round 1 after sending to \(names[random.element([1, 1, 2])])",
                "\(names[1]): crash in round 2 after sending to \(names[random.number(in: 2...3)])",
            ]
    }
}
