import Automata
import GroupCommunication
import Multicast
import Simulation

/// A group under traffic meets one bottleneck that heartbeats do not reveal.
///
/// A member that makes no progress must be excluded, and no other member may be. In the end, all remaining
/// members have every multicast of the members that were not excluded.
struct BottleneckRun {
    /// Consecutive seeds take these in turn.
    enum Scenario: CaseIterable {
        /// Processes get no CPU time for seconds while they write or load the state.
        case busyMachines
        /// At most 1.2 times the state may cross a slow link to a new member.
        case slowLink
        /// All members start to leave as soon as their replacement is admitted.
        case handOver
        /// The paths to one member, or from it, drop large packets. A view change may coincide.
        case largePacketsLost
        /// The same for the paths to a new member, which therefore cannot receive the state.
        case stateBlocked
        case hungReader
        case slowReader
    }

    private var cluster: LimitedCluster
    private var random: SeededRandom
    /// The members that must be excluded.
    private var faulty: [Int] = []
    private var hasTraffic = true
    private let scenario: Scenario
    private let isTotalOrder: Bool

    var tally: RunTally { cluster.tally }

    init(seed: UInt64, keepsTrace: Bool = false) {
        random = SeededRandom(seed: seed)
        scenario = Scenario.allCases[Int(seed % UInt64(Scenario.allCases.count))]
        let settings = GroupMember.Settings(
            order: random.element(MulticastOrder.allCases), guarantee: random.coin() ? .uniform : .reliable,
            window: 64)
        isTotalOrder = settings.order == .agreed || settings.order == .sequencer
        cluster = LimitedCluster(settings, seed: random.next(), keepsTrace: keepsTrace)
        let least = scenario == .handOver ? 1 : scenario == .largePacketsLost ? 3 : 2
        for _ in 0..<random.number(in: least...4) {
            cluster.add()
            waitForState()
        }
        run(for: .milliseconds(500))
        switch scenario {
        case .busyMachines, .slowLink, .handOver, .stateBlocked: transferState()
        case .largePacketsLost: loseLargePackets()
        case .hungReader, .slowReader: slowDownReaders()
        }
        if scenario == .busyMachines {
            // The provider's machine is still busy when the grace period of the transfer has ended.
            run(for: .seconds(6))
            cluster.machines[0].busyUntil = cluster.now + cluster.machines[0].starvation
        }
        finish()
        // An excluded member stops for good, as after a crash.
        cluster.tally.crashes = cluster.machines.count { $0.ending == .excluded }
    }

    private mutating func transferState() {
        let (old, new) = (cluster.running, cluster.machines.count)
        let rate = random.element([64 << 10, 512 << 10, 6 << 20])
        let size = scenario == .slowLink ? min(8 << 20, 8 * rate) : 2 << 20
        // In a debug build, doubling is much faster than filling.
        cluster.padding = [0]
        while cluster.padding.count < size { cluster.padding += cluster.padding }
        cluster.add()
        for index in cluster.running {
            switch scenario {
            case .busyMachines:
                cluster.machines[index].starvation = random.span(in: .seconds(1) ... .milliseconds(2500))
            case .slowLink:
                cluster.links[index][new].bytesPerSecond = rate
                cluster.links[index][new].latency = random.span(in: .milliseconds(1) ... .milliseconds(80))
            case .handOver: cluster.machines[index].writingTime = random.span(in: .seconds(1) ... .seconds(8))
            default: (cluster.links[index][new].dropsLargePackets, faulty) = (true, [new])
            }
        }
        run(until: "the new member is admitted") { $0.machines[new].member.view != nil }
        if scenario == .handOver { for index in old { cluster.machines[index].leavingSince = cluster.now } }
        guard faulty.isEmpty else { return }
        waitForState()
        let carried = old.reduce(0) { $0 + cluster.links[$1][new].carriedBytes }
        if carried * 10 > cluster.padding.count * 12 {
            fail("\(carried) bytes crossed the link for a state of \(cluster.padding.count) bytes")
        }
    }

    private mutating func loseLargePackets() {
        let (victim, isInbound) = (random.element(cluster.running), random.coin())
        let others = cluster.running.filter { $0 != victim }
        faulty = [victim]
        for other in cluster.links.indices {
            cluster.links[isInbound ? other : victim][isInbound ? victim : other].dropsLargePackets = true
        }
        cluster.multicast(
            from: isInbound ? random.element(others) : victim, extraBytes: random.element([4_000, 40_000]))
        if random.coin() { cluster.add() }
    }

    private mutating func slowDownReaders() {
        let all = cluster.running
        let victims = Array(random.shuffled(all).prefix(random.number(in: 1...all.count - 1)))
        for index in victims {
            cluster.machines[index].readingTime = .seconds(scenario == .hungReader ? 3600 : 1)
        }
        guard scenario == .slowReader else {
            faulty = victims
            return
        }
        run(for: .seconds(9))
        for index in victims { cluster.machines[index].readingTime = .zero }
    }

    private mutating func finish() {
        run(until: "the member without progress is excluded") { [faulty] cluster in
            faulty.allSatisfy { cluster.machines[$0].ending != nil }
        }
        run(for: .milliseconds(500))
        hasTraffic = false
        run(until: "all members have the same view and every multicast") { [isTotalOrder] cluster in
            let (members, names) = (
                cluster.running.map { cluster.machines[$0] }, cluster.running.map(cluster.name)
            )
            guard members.allSatisfy({ $0.leavingSince == nil && $0.application.view?.members == names })
            else { return false }
            let lists = members.map { isTotalOrder ? $0.application.list : $0.application.list.sorted() }
            guard let list = lists.first, lists.allSatisfy({ $0 == list }) else { return false }
            return ListKeeper.disorder(in: list) == nil
                && cluster.machines.allSatisfy {
                    $0.ending == .excluded || $0.application.untold(in: list) == nil
                }
        }
    }

    private mutating func waitForState() {
        run(until: "the new member has the state") { $0.machines.last?.application.view != nil }
    }

    private mutating func run(for span: TimeSpan) {
        run(until: "\(span) have passed") { [end = cluster.now + span] in $0.now >= end }
    }

    private mutating func run(until goal: String, _ isReached: (LimitedCluster) -> Bool) {
        let deadline = cluster.now + .seconds(30)
        while tally.violation == nil, !isReached(cluster) {
            guard cluster.now < deadline else { return fail("30 s are not enough until \(goal)") }
            let senders = cluster.running.filter { index in
                let machine = cluster.machines[index]
                return machine.member.hasRoom && machine.leavingSince == nil && !machine.isQueueFull
            }
            if hasTraffic, !senders.isEmpty, random.chance(400_000) {
                cluster.multicast(from: random.element(senders))
            }
            cluster.advance()
            for index in cluster.machines.indices
            where cluster.machines[index].ending == .excluded && !faulty.contains(index) {
                fail("the healthy member \(cluster.name(index)) is excluded at \(cluster.now)")
            }
        }
    }

    private mutating func fail(_ violation: String) {
        cluster.tally.violation = tally.violation ?? "\(scenario): \(violation)"
    }
}
