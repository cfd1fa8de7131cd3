import Simulation

/// A random run with the answers that follow directly from the definitions. It shares no code with the solver.
struct NaiveRun {
    var random: SeededRandom
    var lines: [String] = []
    /// By topic and question.
    var expected: [String: String] = [:]

    func list(_ items: [String], or empty: String = "none") -> String {
        items.isEmpty ? empty : items.joined(separator: ", ")
    }
    func vector(_ items: [Int]) -> String { "[" + items.map(String.init).joined(separator: ",") + "]" }
    func yes(_ holds: Bool) -> String { holds ? "yes" : "no" }

    mutating func processes(_ range: ClosedRange<Int>) -> [Int] {
        let all = Array(0..<random.number(in: range))
        lines.append("processes: " + list(all.map { "P\($0)" }))
        return all
    }

    /// Types the events either in the order of time or process by process.
    mutating func type(_ events: [(process: Int, text: String)]) {
        lines += (random.coin() ? events : events.sorted { $0.process > $1.process }).map {
            "P\($0.process): \($0.text)"
        }
    }

    mutating func clocks() {
        let all = processes(2...4)
        var events: [(process: Int, text: String)] = []
        var past: [Set<Int>] = []
        var pending: [(send: Int, to: Int)] = []
        for index in 0..<random.number(in: 3...10) {
            var (process, text, direct) = (random.element(all), "local", [Int]())
            if !pending.isEmpty, random.coin() {
                let message = pending.remove(at: random.index(pending.count))
                (process, text, direct) = (message.to, "receive m\(message.send)", [message.send])
            } else if random.index(5) > 0 {
                pending.append((index, random.element(all)))
                text = "send m\(index) to P\(pending.last!.to)"
            }
            direct += events.indices.filter { events[$0].process == process }
            past.append(direct.reduce(Set(direct)) { $0.union(past[$1]) })
            events.append((process, "e\(index) = \(text)"))
        }
        type(events)
        let rows = all.map { process in events.indices.filter { events[$0].process == process } }
        func chain(_ event: Int) -> Int { 1 + (past[event].map(chain).max() ?? 0) }
        for event in events.indices {
            expected["lamport L(e\(event))"] = "\(chain(event))"
            expected["vector V(e\(event))"] = vector(
                rows.map { past[event].union([event]).intersection($0).count })
            let others = rows.joined().filter {
                $0 != event && !past[event].contains($0) && !past[$0].contains(event)
            }
            expected["vector Concurrent with e\(event)"] = list(others.map { "e\($0)" })
        }
        var cuts: [[Int]] = [[]]
        for row in rows { cuts = cuts.flatMap { cut in (0...row.count).map { cut + row.prefix($0) } } }
        let closed = cuts.filter { cut in cut.allSatisfy { past[$0].isSubset(of: cut) } }
        let cut = random.element(Array(cuts.dropFirst()))
        lines += ["cut C: " + list(cut.map { "e\($0)" }), "cuts: all", "cuts containing: e2"]
        expected["cuts Cut C is consistent"] = yes(closed.contains(cut))
        expected["cuts Consistent cuts"] = "\(closed.count)"
        expected["cuts Consistent cuts containing e2"] = "\(closed.count { $0.contains(2) })"
    }

    mutating func snapshot() {
        let all = processes(2...3)
        var events = all.map { (process: $0, text: "balance 500") }
        var messages: [(from: Int, to: Int, amount: Int, sent: Int, received: Int)] = []
        var recorded: [Int: Int] = [:]
        for time in 1... {
            let pending = messages.filter { $0.received == 0 }
            if time > 10, pending.isEmpty { break }
            var (process, records) = (random.element(all), false)
            if [4, 7].contains(time), recorded[process] == nil {
                events.append((process, "snapshot"))
                records = true
            } else if time <= 10, pending.isEmpty || random.coin() {
                let to = random.element(all.filter { $0 != process })
                messages.append((process, to, time, time, 0))
                events.append((process, "send \(time) to P\(to)"))
            } else {
                let one = random.element(pending)
                let next = messages.firstIndex { $0.received == 0 && $0.from == one.from && $0.to == one.to }!
                messages[next].received = time
                (process, records) = (one.to, messages[next].amount == 0)
                events.append((process, "receive \(records ? "marker" : "") from P\(one.from)"))
            }
            guard records, recorded[process] == nil else { continue }
            recorded[process] = time
            for to in all where to != process { messages.append((process, to, 0, time, 0)) }
        }
        type(events)
        for p in all {
            let sent = messages.filter { $0.from == p && $0.sent < recorded[p]! }
            let got = messages.filter { $0.to == p && $0.received < recorded[p]! }
            expected["snapshot State of P\(p)"] =
                "\(got.reduce(500) { $0 + $1.amount } - sent.reduce(0) { $0 + $1.amount })"
            for q in all where q != p {
                expected["snapshot Channel P\(p)→P\(q)"] = list(
                    sent.filter { $0.to == q && $0.received > recorded[q]! }.map { "\($0.amount)" },
                    or: "empty")
            }
        }
        expected["snapshot Recorded total"] = "\(500 * all.count)"
    }

    mutating func paxos() {
        let all = Array(0..<random.number(in: 3...5))
        lines.append("acceptors: " + list(all.map { "A\($0)" }))
        var granted: [(acceptor: Int, ballot: Int, isVote: Bool)] = []
        var (reports, values): ([Int: [Int]], [Int: String]) = ([:], [:])
        for step in 0..<30 {
            let (ballot, acceptor) = (8 + step / 10 + random.index(2), random.element(all))
            let isVote = reports[ballot, default: []].count > all.count / 2 && random.index(4) > 0
            let request = "\(isVote ? "accept" : "prepare") \(ballot)"
            let key = "paxos A\(acceptor) replies to \(request)"
            guard expected[key] == nil else { continue }
            lines.append("P\(ballot): wants v\(ballot); \(request) to A\(acceptor)")
            if isVote, values[ballot] == nil {
                values[ballot] = values[reports[ballot]!.max()!] ?? "v\(ballot)"
                expected["paxos Value of ballot \(ballot)"] = values[ballot]
            }
            let own = granted.filter { $0.acceptor == acceptor }
            expected[key] = "nack"
            guard own.allSatisfy({ $0.ballot <= ballot }) else { continue }
            let vote = own.last { $0.isVote }?.ballot
            expected[key] = isVote ? "accepted" : "promise" + (vote.map { " (\($0), \(values[$0]!))" } ?? "")
            if !isVote { reports[ballot, default: []].append(vote ?? 0) }
            granted.append((acceptor, ballot, isVote))
        }
        expected["paxos Chosen"] =
            values.first { entry in granted.count { $0.isVote && $0.ballot == entry.key } > all.count / 2 }?
            .value ?? "none"
    }

    /// A process knows a value if a chain of messages, one in each round, leads from the value's owner to it.
    mutating func rounds() {
        let (all, rounds) = (processes(3...4), random.number(in: 1...3))
        let ends = all.map { $0 < 2 ? random.number(in: 1...rounds + 1) : 9 }
        let reached = all.map { _ in random.element(all) }
        lines += ["rounds: \(rounds)"] + all.map { "P\($0): input \($0)" }
        for p in all where ends[p] <= rounds {
            lines.append("P\(p): crash in round \(ends[p]) after sending to P\(reached[p])")
        }
        func knows(_ p: Int, _ value: Int, _ round: Int) -> Bool {
            if round == 0 { return p == value }
            return all.contains { (q: Int) in
                (ends[q] > round || ends[q] == round && reached[q] == p) && knows(q, value, round - 1)
            }
        }
        let decisions = all.filter { ends[$0] > rounds }.map { p in (p, all.first { knows(p, $0, rounds) }!) }
        for (p, value) in decisions { expected["rounds P\(p) decides"] = "\(value)" }
        expected["rounds Agreement"] = yes(
            all.count - decisions.count < rounds || Set(decisions.map(\.1)).count == 1)
    }
}
