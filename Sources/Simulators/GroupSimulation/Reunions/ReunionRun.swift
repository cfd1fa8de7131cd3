import Automata
import GroupCommunication
import Multicast
import Simulation

/// Processes that know each other's addresses and nothing else. Any number of them crash and start again,
/// stand still, or are cut off.
///
/// In the end they are one group with one list, in which no multicast is twice or out of its sender's order,
/// and each that an application has handed in is there or was reported lost. Where the network was never cut
/// and no process stood still, two groups never go on at once, and a state that a process has held all the
/// time is never replaced by none.
///
/// With state directories, all members deliver prefixes of one sequence at all times, and none of it is lost, also
/// when all members crash and a minority lose their disks.
///
/// Multicasts go over the simulated network. The rounds of `Reunion` are played by the run: it looks at each
/// address at a moment of the round, and lets the answer be lost where the network is cut.
struct ReunionRun {
    /// A duty that a host may leave undone, for the tests that show that it is needed.
    enum Neglect: CaseIterable {
        /// A member of a group that goes on does not look for another.
        case looking
        /// A survivor does not found its group again.
        case refounding
        /// Only the first of the seeds founds a group.
        case foundingWithoutFirst
        /// A process forgets what it has multicast when it takes another name.
        case resending
    }

    /// The application and the rounds of one machine.
    struct Host {
        var application: ListKeeper
        var reunion: Reunion<Int>
        /// For the member, once it has started under its new name.
        var request: LastingMember.Request?
        var name: ProcessID
        var nextRound: Instant
        var asked: [(address: Int, at: Instant)] = []
        var findings: [Finding<Int>] = []
        var roundEnd: Instant?
        var nextObservation = Instant.zero
    }

    /// The member with which each machine starts next.
    final class Members {
        var next: [LastingMember?] = []
    }

    typealias Hosted = SimulatedParticipant<LastingMember>
    private static let beat = TimeSpan.milliseconds(10)
    private static let settling = TimeSpan.seconds(90)

    var tally = RunTally()
    /// How often a process took the state of another lineage, was told of lost multicasts, and founded a
    /// group again.
    var counts = (yields: 0, losses: 0, refoundings: 0)
    var cluster: SimulatedCluster<Hosted>
    var random: SeededRandom
    let machines: [ProcessID]
    /// Nil while the machine is down.
    var hosts: [Host?]
    /// Machines on the same side hear each other.
    var sides: [Int]
    let members = Members()
    let settings: GroupMember.Settings
    let hasState: Bool
    let rule: MergeRule
    let neglect: Neglect?
    /// Only crashes, and the first machine is spared them.
    let isGentle: Bool
    /// Each machine's seeds.
    let seeds: [[Int]]
    var isFaulty = true
    var lives: UInt64 = 0
    /// Without a state: everything that any member has delivered in each lineage.
    var delivered: [Lineage: Set<ListKeeper.Entry>] = [:]
    var directories: SimulatedDirectories?
    private var starts: [Instant?]
    private var healing: Instant?

    init(
        seed: UInt64, keepsTrace: Bool = false, neglect: Neglect? = nil, isDurable: Bool = false,
        flaw: DurableLog.Flaw? = nil
    ) {
        var random = SeededRandom(seed: seed)
        let machines = (1...random.number(in: 2...5)).map { ProcessID(UInt64($0)) }
        var mix = FaultMix()
        isGentle = random.chance(300_000) && !isDurable
        if !isGentle {
            mix = FaultMix.drawnWithoutCrashes(processes: machines.count, from: &random)
            (mix.partitions, mix.failedStartsPPM) = (nil, 0)
        }
        settings = GroupMember.Settings(
            order: random.element(MulticastOrder.allCases), guarantee: random.coin() ? .uniform : .reliable,
            window: random.element([4, 64]))
        hasState = random.chance(750_000) || isDurable
        rule = random.coin() && !isDurable ? .older : .larger
        let all = Array(machines.indices)
        let namesNeighbours = !isGentle && !isDurable && random.chance(200_000)
        seeds = all.map { namesNeighbours ? [($0 + 1) % all.count] : all }
        starts = all.map { _ in .zero + random.span(in: .zero ... .seconds(1)) }
        if !isGentle, random.chance(200_000) { starts[0] = .zero + .seconds(11) }
        (hosts, sides, members.next) = (all.map { _ in nil }, all.map { _ in 0 }, all.map { _ in nil })
        cluster = SimulatedCluster(
            processes: machines, mix: mix, seed: random.next(), keeping: keepsTrace ? .everything : .hashOnly
        ) { [members] machine, _, disk in
            guard let member = members.next[Int(machine.rawValue) - 1] else {
                preconditionFailure("\(machine) starts without a member")
            }
            return Hosted(member, named: member.process, disk: disk)
        }
        if isDurable {
            directories = SimulatedDirectories(machines: machines.count, flaw: flaw, random: &random)
        }
        (self.machines, self.random, self.neglect) = (machines, random, neglect)
        run()
        tally.messages = cluster.counts.delivered
        tally.trace = cluster.trace.lines
    }

    var now: Instant { cluster.now }

    private mutating func run() {
        cluster.keepPeace()
        // With directories, faults may also come before the group is created.
        if directories == nil || random.coin() { createGroup() }
        strikeAndSettle()
    }

    private mutating func createGroup() {
        pass(until: .zero + .seconds(2), striking: false)
        while now < .zero + .seconds(10), tally.violation == nil, goingLineages.isEmpty {
            pass(until: now + .seconds(1), striking: false)
        }
        if hosts.count(where: { $0 != nil }) > 1, goingLineages.isEmpty {
            fail("after 10 s nobody has founded a group")
        }
    }

    private mutating func strikeAndSettle() {
        cluster.startFaults()
        pass(until: now + random.span(in: .seconds(5) ... .seconds(25)), striking: true)
        isFaulty = false
        heal()
        for index in machines.indices where hosts[index] == nil { start(index) }
        cluster.stopFaults(healthy: machines)
        let end = now + Self.settling
        while tally.violation == nil, let reason = unsettled {
            guard now < end else { return fail(reason) }
            pass(until: now + .milliseconds(500), striking: false)
        }
        if tally.violation == nil { judge() }
    }

    mutating func fail(_ violation: String) { tally.violation = tally.violation ?? violation }

    private mutating func pass(until end: Instant, striking: Bool) {
        while tally.violation == nil, now < end {
            cluster.wake(0, after: Self.beat)
            while let occurrence = cluster.advance() {
                takeReports()
                if case .woke = occurrence { break }
            }
            if striking { strike() }
            for index in machines.indices {
                if let start = starts[index], start <= now {
                    self.start(index)
                    // The machine's network comes up after its program.
                    if striking, !isGentle, healing == nil, random.chance(200_000) {
                        partition(machines.indices.map { $0 == index ? 1 : 0 })
                    }
                }
                guard hosts[index] != nil, !cluster.isPaused(machines[index]) else { continue }
                act(index)
                takeReports()
                goOnWithRound(index)
            }
            if isGentle { watchForTwoGroups() }
        }
    }

    // MARK: Faults

    private mutating func strike() {
        if let healing, healing <= now { heal() }
        if random.chance(3_000) {
            // Any number at once.
            let victims = random.shuffled(Array(machines.indices)).prefix(
                random.number(in: 1...machines.count))
            for index in victims where hosts[index] != nil && !(isGentle && index == 0) {
                tally.crashes += 1
                cluster.stop(machines[index])
                crashDisk(at: index)
                (hosts[index], starts[index]) = (nil, now + random.span(in: .zero ... .seconds(3)))
            }
            if victims.count == machines.count { directories?.counts.powerFailures += 1 }
        }
        guard !isGentle, healing == nil, random.chance(4_000) else { return }
        partition(machines.map { _ in random.index(3) })
    }

    private mutating func partition(_ sides: [Int]) {
        self.sides = sides
        for one in machines.indices {
            for other in machines.indices where sides[one] != sides[other] {
                cluster.cut(machines[one], machines[other])
            }
        }
        healing = now + random.span(in: .milliseconds(100) ... .seconds(10))
    }

    private mutating func heal() {
        cluster.heal()
        (sides, healing) = (machines.map { _ in 0 }, nil)
    }

    // MARK: Judging

    private var goingLineages: Set<Lineage> {
        Set(hosts.compactMap { $0?.reunion.own.stage == .going ? $0?.reunion.own.lineage : nil })
    }

    private mutating func watchForTwoGroups() {
        if goingLineages.count > 1 { fail("two groups go on at \(now), and nobody was cut off") }
    }

    /// Nil when all are one group and nothing is on its way.
    private var unsettled: String? {
        let hosts = hosts.compactMap { $0 }
        guard goingLineages.count < 2 else { return "there are two groups for good" }
        guard hosts.allSatisfy({ $0.reunion.own.stage == .going }) else {
            return "the group stands still for good: \(hosts.map { "\($0.reunion.own.stage)" })"
        }
        let names = hosts.map(\.name).sorted()
        guard hosts.allSatisfy({ $0.application.view?.members.sorted() == names }) else {
            return "the views are \(hosts.map { $0.application.view?.description ?? "none" }) in the end"
        }
        for machine in machines {
            guard let member = cluster[machine]?.process, member.progress.settled < member.progress.accepted
            else { continue }
            return "multicasts of \(member.process) are on their way for good: \(member.lags)"
        }
        if let count = directories?.sequence.count,
            hosts.contains(where: { $0.application.list.count < count })
        {
            return "a member lacks delivered multicasts for good"
        }
        return hosts.allSatisfy(\.application.unanswered.isEmpty) ? nil : "a message is on its way for good"
    }

    private mutating func judge() {
        // The last multicasts of a crashed process may reach the last member a moment later.
        pass(until: now + .seconds(1), striking: false)
        let applications = hosts.compactMap { $0?.application }
        if let sequence = directories?.sequence, applications.contains(where: { $0.list != sequence }) {
            fail(
                "\(sequence.count) multicasts were delivered, and \(applications.map(\.list.count)) are left")
        }
        let isTotal = settings.order == .agreed || settings.order == .sequencer
        let lists = applications.map { isTotal ? $0.list : $0.list.sorted() }
        if hasState, lists.contains(where: { $0 != lists[0] }) {
            fail("the members have lists of \(lists.map(\.count)) that differ in the end")
        }
        let all = hasState ? lists[0] : delivered.values.flatMap { $0 }
        for application in applications {
            if let entry = ListKeeper.disorder(in: application.list) {
                fail("\(entry) is twice or out of order")
            }
            if let number = application.untold(in: all) {
                fail("multicast \(number) of life \(application.life) is lost, and nobody was told")
            }
            if isGentle || directories != nil, !application.lost.isEmpty {
                fail("\(application.lost) are lost without a cut")
            }
        }
    }

    // MARK: Starting

    private mutating func start(_ index: Int) {
        lives += 1
        let name = nextName(index)
        members.next[index] = LastingMember(
            LifeID(lives), as: name, settings: settings, monitoring: .init(),
            hasState: hasState && directories == nil)
        if let log = log(of: index) { members.next[index]?.keep(log) }
        hosts[index] = Host(
            application: ListKeeper(life: lives), reunion: Reunion(name, name: "", rule: rule, at: now),
            name: name, nextRound: now)
        if directories != nil { hosts[index]?.reunion.creation = .always }
        starts[index] = nil
        cluster.start(machines[index])
    }

    func nextName(_ index: Int) -> ProcessID {
        Hosted.name(of: machines[index], incarnation: cluster.incarnation(of: machines[index]) + 1)
    }
}
