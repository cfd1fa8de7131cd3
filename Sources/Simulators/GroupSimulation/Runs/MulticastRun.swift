import Automata
import Multicast
import Simulation

/// A group that multicasts in simulated time while its network loses, repeats and reorders messages, is cut in two, and
/// members crash; afterwards the network is well and everybody left must have delivered what it promised.
struct MulticastRun<Member: MulticastMember> {
    /// Somebody may do something after so long at most.
    private static var beat: TimeSpan { .milliseconds(8) }
    private static var faultsEnd: Instant { Instant(nanoseconds: 4_000_000_000) }
    /// Once faults have stopped, there is time for what is missing to be asked for and come.
    private static var lastMulticast: Instant { Instant(nanoseconds: 8_000_000_000) }
    private static var end: Instant { Instant(nanoseconds: 10_000_000_000) }

    private let kind: StaticKind
    private let window: Int
    private(set) var tally = RunTally()
    /// By process, what it delivered.
    private(set) var delivered: [[MulticastID]]
    /// What each multicast's sender had delivered before it sent.
    private var causes: [MulticastID: [MulticastID]] = [:]
    private var cluster: ParticipantCluster<Member>
    private var random: SeededRandom
    private let names: [ProcessID]
    private var left: [Int]
    private var crashed: Set<Int> = []
    /// Who is still to hear of whose crash.
    private var untold: [(index: Int, crashed: Int)] = []

    /// `kind`: which promises the members are held against. `multicasts`: of each.
    init(
        _ kind: StaticKind, seed: UInt64, multicasts: Int, keepsTrace: Bool,
        member: @escaping (_ name: ProcessID, _ names: [ProcessID], _ window: Int) -> Member
    ) {
        self.kind = kind
        random = SeededRandom(seed: seed)
        names = (1...random.number(in: 2...6)).map { ProcessID(UInt64($0)) }
        window = random.element([2, 4, 16])
        let mix = FaultMix.drawnWithoutCrashes(processes: names.count, from: &random)
        cluster = ParticipantCluster(
            names, mix: mix, seed: random.next(), keeping: keepsTrace ? .everything : .hashOnly
        ) { [names, window] in member($0.process, names, window) }
        delivered = names.map { _ in [] }
        left = names.map { _ in multicasts }
        run()
        tally.messages = cluster.simulated.counts.delivered
        tally.trace = cluster.simulated.trace.lines
        tally.violation = violation
    }

    private mutating func run() {
        cluster.start()
        cluster.startFaults()
        while cluster.simulated.now < Self.end {
            let rest = Self.end.since(cluster.simulated.now)
            take(cluster.pass(isOver ? rest : random.span(in: .zero...Self.beat)))
            if cluster.isFaulty, cluster.simulated.now >= Self.faultsEnd { cluster.stopFaults() }
            if cluster.isFaulty { crashSomebody() }
            tellOfCrashes()
            for index in names.indices where left[index] > 0 && random.chance(30_000) { multicast(index) }
        }
    }

    /// Whether nobody does anything any more.
    private var isOver: Bool { !cluster.isFaulty && untold.isEmpty && left.allSatisfy { $0 == 0 } }

    private mutating func multicast(_ index: Int) {
        guard cluster.isAwake(index), cluster.simulated.now < Self.lastMulticast else { return }
        let number = UInt64(causes.keys.count { $0.sender == names[index] }) + 1
        let id = MulticastID(sender: names[index], number: number)
        causes[id] = delivered[index]
        left[index] -= 1
        ask(.multicast(Payload("\(id)")), index)
    }

    private mutating func ask(_ request: MulticastRequest, _ index: Int) {
        _ = cluster.ask(request, at: index)
        take(cluster.takeReports())
    }

    private mutating func take(_ reports: [(index: Int, report: MulticastReport)]) {
        for (index, report) in reports {
            switch report {
            case .delivered(let id, _): delivered[index].append(id)
            case .refused(let payload):
                tally.refusals += 1
                left[index] += 1
                let last = UInt64(causes.keys.count { $0.sender == names[index] })
                let id = MulticastID(sender: names[index], number: last)
                if payload == Payload("\(id)") { causes[id] = nil }
            case .ready: break
            }
            let held = cluster.simulated.inspect(names[index]) { $0.process.heldCount }
            tally.mostHeld = max(tally.mostHeld, held ?? 0)
        }
    }

    /// Now and then one crashes, of a minority.
    private mutating func crashSomebody() {
        guard 2 * (crashed.count + 1) < names.count, random.chance(6_000) else { return }
        let victim = random.index(names.count)
        guard crashed.insert(victim).inserted else { return }
        cluster.crash(victim)
        left[victim] = 0
        tally.crashes += 1
        untold.removeAll { $0.index == victim }
        untold += names.indices.filter { !crashed.contains($0) }.map { ($0, victim) }
    }

    private mutating func tellOfCrashes() {
        for (place, word) in untold.enumerated().reversed()
        where random.chance(10_000) && cluster.isAwake(word.index) {
            untold.remove(at: place)
            ask(.departed(names[word.crashed]), word.index)
        }
    }
}

// MARK: The promises

extension MulticastRun {
    /// What was broken, in a sentence; nil when every promise was kept.
    private var violation: String? {
        for index in names.indices {
            if Set(delivered[index]).count != delivered[index].count {
                return "\(names[index]) delivers one twice"
            }
            if let invented = delivered[index].first(where: { causes[$0] == nil }) {
                return "\(names[index]) delivers \(invented), which nobody sent"
            }
            for sender in names {
                let numbers = delivered[index].filter { $0.sender == sender }.map(\.number)
                if numbers != Array(1..<UInt64(numbers.count + 1)) {
                    return "\(names[index]) delivers \(sender)'s in the order \(numbers)"
                }
            }
            if kind.isCausal, let broken = brokenCause(index) { return broken }
        }
        return missing
    }

    /// Everybody who stays has delivered what it sent, and what anybody else who counts delivered.
    private var missing: String? {
        let staying = names.indices.filter { !crashed.contains($0) }
        for index in staying {
            let own = causes.keys.filter { $0.sender == names[index] }
            for id in own where !delivered[index].contains(id) {
                return "\(names[index]) does not deliver its own \(id)"
            }
            let others =
                kind.isUniform
                ? Array(names.indices)
                : kind.isReliable ? staying : staying.count == names.count ? staying : []
            for other in others {
                if let id = delivered[other].first(where: { !delivered[index].contains($0) }) {
                    return "\(names[other]) delivers \(id), and \(names[index]), which stays, does not"
                }
            }
        }
        // Each sender's window, and as much that waits; who passes everything on keeps it for each other member.
        let copies = kind.isFlooded ? names.count : 1
        if tally.mostHeld > 2 * names.count * window * copies {
            return "\(tally.mostHeld) multicasts are held at once"
        }
        return nil
    }

    private func brokenCause(_ index: Int) -> String? {
        var before: Set<MulticastID> = []
        for id in delivered[index] {
            if let cause = causes[id]?.first(where: { !before.contains($0) }) {
                return "\(names[index]) delivers \(id) before \(cause), which its sender had delivered"
            }
            before.insert(id)
        }
        return nil
    }
}
