import RunSolver
import Simulation
import Testing

extension Solution {
    func answer(_ question: String) throws -> Answer {
        try #require(sections.flatMap(\.answers).first { $0.question == question }, "\(question)")
    }
}

/// Compares the lists of outcomes with enumerations that use neither the cores nor the solver's reductions, and replays
/// the runs of the outcomes.
@Suite struct BruteForceTests {
    private func product<T>(_ choices: [[T]]) -> [[T]] {
        choices.reduce([[]]) { lists, next in lists.flatMap { list in next.map { list + [$0] } } }
    }

    @Test("the possible snapshots are the consistent cuts that markers can reach", arguments: 0..<30)
    func snapshots(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        let all = Array(0..<2 + seed % 3)
        var rows = all.map { _ in ["local"] }
        var messages: [(from: Int, to: Int, sent: Int, received: Int)] = []
        while messages.count < 4 || messages.contains(where: { $0.received == 0 }) {
            let pair = random.shuffled(all)
            if let next = messages.firstIndex(where: {
                $0.received == 0 && [$0.from, $0.to] == pair.prefix(2)
            }) {
                rows[pair[1]].append("receive m\(next)")
                messages[next].received = rows[pair[1]].count
            }
            if messages.count < 4, random.coin() {
                rows[pair[0]].append("send m\(messages.count) to P\(pair[1])")
                messages.append((pair[0], pair[1], rows[pair[0]].count, 0))
            }
        }
        let start = random.index(rows[0].count + 1)
        let cuts = product([[start]] + rows.dropFirst().map { Array(0...$0.count) }).filter { cut in
            // The channel of a process's first marker is empty, so empty channels must lead to every process.
            let crossing = messages.filter { $0.sent <= cut[$0.from] && $0.received > cut[$0.to] }.map {
                [$0.from, $0.to]
            }
            var reached = [0]
            for _ in all { reached = all.filter { to in reached.contains { !crossing.contains([$0, to]) } } }
            return reached == all
                && messages.allSatisfy { $0.received > cut[$0.to] || $0.sent <= cut[$0.from] }
        }
        func title(state: (Int) throws -> String, channel: (Int, Int) throws -> String) rethrows -> String {
            let channels = try product([all, all]).filter { $0[0] != $0[1] }.map {
                "P\($0[0])→P\($0[1]) \(try channel($0[0], $0[1]))"
            }.filter { !$0.hasSuffix("empty") }
            return
                (try all.map { "P\($0) \(try state($0))" }
                + (channels.isEmpty ? ["all channels empty"] : channels)).joined(separator: "; ")
        }
        let expected = cuts.map { cut in
            title {
                cut[$0] == 0 ? "initial" : "after P\($0).\(cut[$0])"
            } channel: { from, to in
                let crossing = messages.enumerated().filter {
                    ($1.from, $1.to) == (from, to) && $1.sent <= cut[from] && $1.received > cut[to]
                }
                return crossing.isEmpty ? "empty" : crossing.map { "m\($0.offset)" }.joined(separator: ", ")
            }
        }
        rows[0].insert("snapshot", at: start)
        let text =
            "explore: snapshots\n" + all.map { "P\($0): \(rows[$0].joined(separator: "; "))\n" }.joined()
        let outcomes = try Solution(text).answer("Possible snapshots").outcomes
        #expect(outcomes.map(\.title) == expected.sorted(), "\(text)")
        for outcome in random.shuffled(outcomes).prefix(6) {
            let replay = try Solution(#require(outcome.run))
            let found = try title {
                try replay.answer("State of P\($0)").value
            } channel: {
                try replay.answer("Channel P\($0)→P\($1)").value
            }
            #expect(try found == outcome.title && replay.answer("The snapshot is consistent").value == "yes")
        }
    }

    @Test("the delivery orders are the permutations that satisfy each definition", arguments: 0..<12)
    func orders(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        var (text, seen, senders, causes) = (
            "explore: orders\nprocesses: P0 P1 P2\n", [[Int]](repeating: [], count: 3), [Int](), [[Int]]()
        )
        while senders.count < 4 {
            let process = random.index(3)
            let ready = senders.indices.filter {
                !seen[process].contains($0) && causes[$0].allSatisfy(seen[process].contains)
            }
            let message = random.element(ready + [senders.count])
            text += "P\(process): \(message == senders.count ? "multicast" : "receive") m\(message)\n"
            if message == senders.count {
                senders.append(process)
                causes.append(seen[process])
            }
            seen[process].append(message)
        }
        func pairs(_ order: [Int]) -> [(Int, Int)] {
            order.indices.flatMap { i in order[(i + 1)...].map { (order[i], $0) } }
        }
        func isFIFO(_ order: [Int]) -> Bool {
            pairs(order).allSatisfy { senders[$0] != senders[$1] || $0 < $1 }
        }
        func isCausal(_ order: [Int]) -> Bool { pairs(order).allSatisfy { !causes[$0].contains($1) } }
        func isTotal(_ order: [Int]) -> Bool {
            seen.indices.allSatisfy { p in
                pairs(seen[p]).allSatisfy { pair in
                    senders[pair.0] == p || pairs(order).contains { $0 == pair }
                }
            }
        }
        let definitions: [(String, String, ([Int]) -> Bool)] = [
            ("FIFO orders", "Observer1", isFIFO), ("Causal orders", "Observer1", isCausal),
            ("FIFO orders at P0", "P0", { isFIFO($0) && $0.starts(with: seen[0]) }),
            ("Causal orders at P1", "P1", { isCausal($0) && $0.starts(with: seen[1]) }),
            ("Total orders", "", isTotal), ("FIFO-total orders", "", { isTotal($0) && isCausal($0) }),
        ]
        let (solution, permutations) = (
            try Solution(text), product(senders.map { _ in [0, 1, 2, 3] }).filter { Set($0).count == 4 }
        )
        for (question, process, isAllowed) in definitions {
            let outcomes = try solution.answer(question).outcomes
            #expect(
                outcomes.map(\.title)
                    == permutations.filter(isAllowed).map { $0.map { "m\($0)" }.joined(separator: ", ") },
                "\(question)\n\(text)")
            for outcome in outcomes {
                let value = try Solution(#require(outcome.run)).answer(
                    process.isEmpty ? "Total order" : "Delivery order at \(process)"
                ).value
                #expect(value == (process.isEmpty ? "yes" : outcome.title))
            }
        }
    }

    @Test("the orders of an ISIS queue are those of all agreed priorities", arguments: 0..<20)
    func queues(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        let given = random.shuffled([1, 2, 3, 4, 5]).prefix(4).enumerated().map {
            10 * $1 + ($0 < 2 ? 2 : random.element([1, 3]))
        }
        let raised = (1...7).flatMap { [10 * $0 + 1, 10 * $0 + 3] }
        let finals = product(
            given.enumerated().map { index, own in [own] + raised.filter { index < 2 && $0 > own } }
        ).filter { Set($0).count == 4 }
        let expected = Set(
            finals.map { final in
                final.indices.sorted { final[$0] < final[$1] }.map { "m\($0)" }.joined(separator: ", ")
            })
        let text =
            "processes: P1 P2 P3\nP2: queue "
            + given.enumerated().map { "m\($0) \($1 / 10).\($1 % 10) \($0 < 2 ? "proposed" : "agreed")" }
            .joined(separator: ", ")
        let outcomes = try Solution(text).answer("Possible delivery orders at P2").outcomes
        #expect(outcomes.map(\.title) == expected.sorted(), "\(text)")
        for outcome in outcomes {
            #expect(
                try Solution(#require(outcome.run)).answer("Possible delivery orders at P2").outcomes.map(
                    \.title) == [outcome.title])
        }
    }

    /// Three acceptors and the ballots 1 to 3. A value is the number of the ballot whose proposer wants it.
    private struct NaivePaxos: Hashable {
        var promised = [0, 0, 0]
        var voted = [0, 0, 0]
        var reports = [[Int: Int]](repeating: [:], count: 4)
        var values = [0, 0, 0, 0]
        var voters = [0, 0, 0, 0]

        var chosen: Int? { voters.firstIndex { $0.nonzeroBitCount > 1 }.map { values[$0] } }

        func steps(of ballots: [Int]) -> [(line: String, next: NaivePaxos)] {
            var steps: [(line: String, next: NaivePaxos)] = []
            for b in ballots {
                let quorums = [[0, 1], [0, 2], [1, 2]].map { $0.compactMap { reports[b][$0] } }.filter {
                    $0.count == 2
                }
                let allowed =
                    values[b] > 0 ? [values[b]] : quorums.map { $0.max() == 0 ? b : values[$0.max()!] }
                for a in [0, 1, 2] where promised[a] <= b {
                    var next = self
                    next.promised[a] = b
                    if values[b] == 0 { next.reports[b][a] = voted[a] }
                    steps.append(("P\(b): wants v\(b); prepare \(b) to A\(a)", next))
                    for value in allowed {
                        (next.voted[a], next.values[b], next.reports[b]) = (b, value, [:])
                        next.voters[b] |= 1 << a
                        steps.append(("P\(b): accept \(b) v\(value) to A\(a)", next))
                    }
                }
            }
            return steps.filter { $0.next != self }
        }

        func choosable(by ballots: [Int]) -> [String] {
            var (pending, known) = ([self], Set([self]))
            while let state = pending.popLast() {
                if state.chosen == nil {
                    pending += state.steps(of: ballots).map(\.next).filter { known.insert($0).inserted }
                }
            }
            return Set(known.compactMap(\.chosen)).sorted().map { $0 == 3 ? "any other value" : "v\($0)" }
        }
    }

    @Test("the values that Paxos can still choose are those of all interleavings", arguments: 0..<40)
    func values(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        var (state, lines) = (NaivePaxos(), ["acceptors: A0 A1 A2", "explore: values"])
        for ballots in [[1], [1], [1], [2], [1, 2], [2], [1, 2]].prefix(4 + seed % 4)
        where !state.steps(of: ballots).isEmpty {
            let step = random.element(state.steps(of: ballots))
            state = step.next
            lines.append(step.line)
        }
        let text = lines.joined(separator: "\n")
        // If a new proposer is free to use its value, so is one that retries.
        let withNew = state.choosable(by: [1, 2, 3])
        for (question, expected) in [
            ("Values that the started ballots can choose", state.choosable(by: [1, 2])),
            (
                "Values that can still be chosen",
                withNew.contains("any other value") ? ["v1", "v2", "any other value"] : withNew
            ),
        ] {
            let outcomes = try Solution(text).answer(question).outcomes
            #expect(outcomes.map(\.title) == expected, "\(question)\n\(text)")
            for outcome in outcomes {
                #expect(
                    try Solution(#require(outcome.run)).answer("Chosen").value
                        == outcome.title.replacing("any other value", with: "new1"))
            }
        }
    }
}
