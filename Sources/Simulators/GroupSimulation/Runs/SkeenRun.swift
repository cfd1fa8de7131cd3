import Automata
import Multicast
import Simulation

/// Processes in groups that overlap multicast to one or several of them by `SkeenMulticast`, over a network that
/// loses, repeats, reorders and is cut in two; in some runs a process crashes.
struct SkeenRun {
    private struct Sent {
        let sender: Int
        let receivers: Set<Int>
        let groups: Set<Int>
    }

    /// Somebody may do something after so long at most.
    private static let beat = TimeSpan.milliseconds(8)
    private static let (faultsEnd, lastMulticast, end) = (
        Instant(nanoseconds: 4_000_000_000), Instant(nanoseconds: 9_000_000_000),
        Instant(nanoseconds: 12_000_000_000)
    )

    private(set) var tally = RunTally()
    private var delivered: [[MulticastID]]
    private var sent: [MulticastID: Sent] = [:]
    private var cluster: ParticipantCluster<SkeenMulticast>
    private var random: SeededRandom
    private var left: [Int]
    private let names: [ProcessID]
    private let groups: [[Int]]

    init(seed: UInt64, multicasts: Int = 10, keepsTrace: Bool = false) {
        random = SeededRandom(seed: seed)
        names = (1...random.number(in: 3...6)).map { ProcessID(UInt64($0)) }
        var groups: [[Int]] = []
        for _ in 0..<random.number(in: 2...4) {
            groups.append(
                Array(random.shuffled(Array(names.indices)).prefix(random.number(in: 1...3))).sorted())
        }
        self.groups = groups
        let window = random.element([1, 3, 8])
        let mix = FaultMix.drawnWithoutCrashes(processes: names.count, from: &random)
        let members = groups.map { [names] in $0.map { names[$0] } }
        cluster = ParticipantCluster(
            names, mix: mix, seed: random.next(), keeping: keepsTrace ? .everything : .hashOnly
        ) { [names] in
            SkeenMulticast(process: $0.process, groups: members, others: names, window: window)
        }
        delivered = names.map { _ in [] }
        left = names.map { _ in multicasts }
        run()
        tally.messages = cluster.simulated.counts.delivered
        tally.trace = cluster.simulated.trace.lines
        tally.violation = violation
    }

    private mutating func run() {
        var victim = random.chance(300_000) ? random.index(names.count) : nil
        let crashTime = Instant.zero + random.span(in: .milliseconds(100) ... .seconds(3))
        cluster.start()
        cluster.startFaults()
        while cluster.simulated.now < Self.end {
            let isOver = !cluster.isFaulty && left.allSatisfy { $0 == 0 }
            let rest = Self.end.since(cluster.simulated.now)
            take(cluster.pass(isOver ? rest : random.span(in: .zero...Self.beat)))
            if cluster.simulated.now >= crashTime, let index = victim.take() {
                cluster.crash(index)
                left[index] = 0
                tally.crashes += 1
            }
            if cluster.isFaulty, cluster.simulated.now >= Self.faultsEnd { cluster.stopFaults() }
            for index in names.indices where left[index] > 0 && random.chance(30_000) { multicast(index) }
        }
    }

    private mutating func multicast(_ index: Int) {
        guard cluster.isAwake(index), cluster.simulated.now < Self.lastMulticast else { return }
        let count = random.number(in: 1...groups.count)
        let to = Array(random.shuffled(Array(groups.indices)).prefix(count)).sorted()
        let number = UInt64(sent.values.count { $0.sender == index }) + 1
        let id = MulticastID(sender: names[index], number: number)
        let receivers = Set(to.flatMap { groups[$0] })
        sent[id] = Sent(sender: index, receivers: receivers, groups: Set(to))
        left[index] -= 1
        _ = cluster.ask(.multicast(Payload("\(id)"), to: to), at: index)
        take(cluster.takeReports())
    }

    private mutating func take(_ reports: [(index: Int, report: MulticastReport)]) {
        for (index, report) in reports {
            switch report {
            case .delivered(let id, _): delivered[index].append(id)
            case .refused:
                tally.refusals += 1
                left[index] += 1
                let number = UInt64(sent.values.count { $0.sender == index })
                sent[MulticastID(sender: names[index], number: number)] = nil
            case .ready: break
            }
            let held = cluster.simulated.inspect(names[index]) { $0.process.heldCount }
            tally.mostHeld = max(tally.mostHeld, held ?? 0)
        }
    }
}

// MARK: The promises

extension SkeenRun {
    private var violation: String? {
        for index in names.indices {
            if Set(delivered[index]).count != delivered[index].count {
                return "\(names[index]) delivers one twice"
            }
            if let stray = delivered[index].first(where: { sent[$0]?.receivers.contains(index) != true }) {
                return "\(names[index]) delivers \(stray), which is not for it"
            }
            if let broken = brokenFIFO(index) { return broken }
        }
        return cycle ?? missing
    }

    private func brokenFIFO(_ index: Int) -> String? {
        var last: [String: UInt64] = [:]
        for id in delivered[index] {
            guard let groups = sent[id]?.groups else { continue }
            let key = "\(id.sender) \(groups.sorted())"
            if let before = last[key], before > id.number {
                return "\(names[index]) delivers \(id) after \(before) of the same sender to the same groups"
            }
            last[key] = id.number
        }
        return nil
    }

    /// "Delivered before at somebody" has no cycle: all deliveries together lie in one order.
    private var cycle: String? {
        var after: [MulticastID: Set<MulticastID>] = [:]
        var incoming: [MulticastID: Int] = [:]
        for log in delivered {
            for id in log { incoming[id] = incoming[id] ?? 0 }
            for (one, next) in zip(log, log.dropFirst()) where after[one, default: []].insert(next).inserted {
                incoming[next, default: 0] += 1
            }
        }
        var free = incoming.filter { $0.value == 0 }.map(\.key)
        var placed = 0
        while let id = free.popLast() {
            placed += 1
            for next in after[id] ?? [] {
                incoming[next, default: 0] -= 1
                if incoming[next] == 0 { free.append(next) }
            }
        }
        return placed == incoming.count ? nil : "the orders of delivery go round in a circle"
    }

    /// Without crashes everything arrives; a crash may leave things undelivered.
    private var missing: String? {
        guard tally.crashes == 0 else { return nil }
        for (id, multicast) in sent.sorted(by: { $0.key < $1.key }) {
            for receiver in multicast.receivers.sorted() where !delivered[receiver].contains(id) {
                return "\(names[receiver]) does not deliver \(id)"
            }
        }
        return nil
    }
}
