import Simulation

extension NaiveRun {
    private typealias Arrival = (process: Int, message: Int, isSend: Bool)

    private func names(_ messages: [Int]) -> String { list(messages.map { "m\($0)" }) }

    private mutating func arrivals(_ all: [Int], _ senders: [Int], lost: Int) -> [Arrival] {
        var (events, pending, next): ([Arrival], [Arrival], Int) = ([], [], 0)
        while next < senders.count || pending.count > lost {
            if next < senders.count, pending.isEmpty || random.index(3) == 0 {
                events.append((senders[next], next, true))
                pending += all.filter { $0 != senders[next] }.map { ($0, next, false) }
                next += 1
            } else {
                events.append(pending.remove(at: random.index(pending.count)))
            }
        }
        return events
    }

    private func typed(_ event: Arrival) -> (process: Int, text: String) {
        (event.process, "\(event.isSend ? "multicast" : "receive") m\(event.message)")
    }

    mutating func orders() {
        let all = processes(2...4)
        let senders = (0..<random.number(in: 2...4)).map { _ in random.element(all) }
        let events = arrivals(all, senders, lost: random.element([0, 0, 1, 2]))
        let correct = all.dropFirst(random.index(2))
        type(events.map(typed) + (correct.contains(0) ? [] : [(0, "crash")]))
        let logs = all.map { p in events.filter { $0.process == p }.map(\.message) }
        func precedes(_ a: Int, _ b: Int) -> Bool {
            logs[senders[b]].prefix { $0 != b }.contains { $0 == a || precedes(a, $0) }
        }
        func before(_ a: Int, _ b: Int, at p: Int) -> Bool {
            logs[p].drop { $0 != a }.dropFirst().contains(b)
        }
        var (fifo, causal, total, reliable) = (true, true, true, true)
        for p in correct {
            for a in senders.indices {
                if !logs[p].contains(a), correct.contains(where: { logs[$0].contains(a) }) {
                    reliable = false
                }
                for b in logs[p] {
                    if a < b, senders[a] == senders[b], !before(a, b, at: p) { fifo = false }
                    if precedes(a, b), !before(a, b, at: p) { causal = false }
                    if before(a, b, at: p), correct.contains(where: { before(b, a, at: $0) }) {
                        total = false
                    }
                }
            }
        }
        expected = [
            "order FIFO order": yes(fifo), "order Causal order": yes(causal), "order Total order": yes(total),
            "order Reliable": yes(reliable),
        ]
        for topic in ["fifo", "causal"] { holdBack(topic, all, senders, events) }
    }

    /// Each multicast carries the whole set of messages that must be delivered before it.
    private mutating func holdBack(_ topic: String, _ all: [Int], _ senders: [Int], _ events: [Arrival]) {
        var needs: [[Int]] = []
        var delivered: [[Int]] = all.map { _ in [] }
        var (waiting, buffered) = (delivered, delivered)
        for (p, message, isSend) in events {
            if isSend { needs.append(delivered[p].filter { topic == "causal" || senders[$0] == p }) }
            waiting[p].append(message)
            while let next = waiting[p].first(where: { needs[$0].allSatisfy(delivered[p].contains) }) {
                waiting[p].removeAll { $0 == next }
                delivered[p].append(next)
                if next != message {
                    expected["\(topic) P\(p) buffers m\(next) until"] = "m\(message) arrives"
                }
            }
            if waiting[p].contains(message) {
                buffered[p].append(message)
                expected["\(topic) P\(p) buffers m\(message) until"] = "the run ends"
            }
            let counts = all.map { sender in delivered[p].count { senders[$0] == sender } }
            let question =
                !isSend ? "P\(p) after receiving" : topic == "fifo" ? "Sequence number of" : "Timestamp of"
            expected["\(topic) \(question) m\(message)"] =
                isSend && topic == "fifo" ? "\(counts[p])" : vector(counts)
            expected["\(topic) Buffered at P\(p)"] = names(buffered[p])
            expected["\(topic) Delivery order at P\(p)"] = names(delivered[p])
        }
    }

    mutating func totalOrders() {
        let all = processes(2...3)
        let senders = (0..<4).map { _ in random.element(all) }
        let (events, sequencer) = (arrivals(all, senders, lost: 0), random.element(all))
        var highest = all.map { _ in random.index(4) }
        var text = all.map { (process: $0, text: "priority \(highest[$0])") }
        // A priority is ten times its number plus its process.
        var proposals: [[Int]] = senders.map { _ in [] }
        for event in events {
            text.append(typed(event))
            highest[event.process] += 1
            proposals[event.message].append(10 * highest[event.process] + event.process)
            expected["isis P\(event.process) proposes for m\(event.message)"] = "\(highest[event.process])"
            guard proposals[event.message].count == all.count, let agreed = proposals[event.message].max()
            else { continue }
            expected["isis Agreed priority of m\(event.message)"] = "\(agreed / 10).P\(agreed % 10)"
            for p in all where random.coin() {
                text.append((p, "receive agreed m\(event.message); receive order m\(event.message)"))
                highest[p] = max(highest[p], agreed / 10)
            }
        }
        type(text)
        lines.append("sequencer: P\(sequencer)")
        let sequence = events.filter { $0.process == sequencer }.map(\.message)
        for (place, message) in sequence.enumerated() {
            expected["sequencer Sequence number of m\(message)"] = "\(place + 1)"
        }
        for p in all {
            expected["sequencer Delivery order at P\(p)"] = names(sequence)
            expected["isis Delivery order at P\(p)"] = names(
                senders.indices.sorted { proposals[$0].max()! < proposals[$1].max()! })
        }
    }

    /// P0 crashes in the first view, and P1 and P2 install the second at random points.
    mutating func views() {
        let all = processes(3...3)
        let senders = (0..<2).map { _ in random.element(all) }
        let events = arrivals(all, senders, lost: random.index(3))
        let changes = all.map { $0 == 0 ? events.count : max(0, events.count - random.index(4)) }
        var sets: [[Set<Int>]] = all.map { _ in [[], []] }
        var text = all.map { (process: $0, text: "view V1 {P0, P1, P2}") }
        for time in 0...events.count {
            for p in all where changes[p] == time { text.append((p, p == 0 ? "crash" : "view V2 {P1, P2}")) }
            guard time < events.count else { break }
            text.append(typed(events[time]))
            sets[events[time].process][time < changes[events[time].process] ? 0 : 1].insert(
                events[time].message)
        }
        type(text)
        let isInOneView = Set(sets.flatMap { $0[0] }).isDisjoint(with: sets.flatMap { $0[1] })
        expected["order Virtually synchronous"] = yes(isInOneView && sets[1] == sets[2])
    }
}
