import Automata
import GroupCommunication
import Multicast
import Simulation

/// A group whose members come, leave, crash and are suspected wrongly, over a network that loses, repeats, reorders
/// and is cut in two. Afterwards the network is well, and those that are still members must be in one view and have
/// delivered what was promised.
struct GroupRun {
    /// Beside what it has seen.
    private struct Application {
        /// In this view, and not refused.
        var multicasts: [MulticastID] = []
        var left: Int
    }

    /// Somebody may do something after so long at most.
    private static let beat = TimeSpan.milliseconds(8)
    /// Once faults have stopped, there is time to notice who is gone and to come to a last view, and once nobody multicasts
    /// any more, for all to be delivered.
    private static let (faultsEnd, lastMulticast, end) = (
        Instant(nanoseconds: 4_000_000_000), Instant(nanoseconds: 12_000_000_000),
        Instant(nanoseconds: 14_000_000_000)
    )

    private(set) var tally = RunTally()
    private var cluster: ParticipantCluster<MonitoredGroupMember>
    private var random: SeededRandom
    private var applications: [Application] = []
    private(set) var history: GroupHistory
    private let multicasts: Int
    private let window: Int
    private let nobodyLeaves: Bool
    /// When somebody comes and when somebody goes, latest first.
    private var arrivals: [Instant], departures: [Instant]
    /// Once everything else is well two members do not hear each other any more, or one does not hear the other, or nobody.
    private(set) var breaksLink: Bool

    /// `promising`: the promises that the run is held against, where they are not those of the kind.
    init(
        _ kind: GroupKind, seed: UInt64, multicasts: Int = 12, promising: GroupKind? = nil,
        flaw: GroupMember.Flaw? = nil, breaksLink: Bool = false, keepsTrace: Bool = false
    ) {
        self.breaksLink = breaksLink
        self.multicasts = multicasts
        history = GroupHistory(kind: promising ?? kind)
        var random = SeededRandom(seed: seed)
        window = random.element([2, 4, 16])
        func times() -> [Instant] {
            (0..<random.number(in: 0...3)).map { _ in
                Instant.zero + random.span(in: .milliseconds(50) ... .seconds(4))
            }.sorted(by: >)
        }
        (arrivals, departures) = (times(), times())
        nobodyLeaves = departures.isEmpty
        let founders = (1...random.number(in: 2...5)).map { ProcessID(UInt64($0)) }
        let names = founders + arrivals.indices.map { ProcessID(UInt64(founders.count + 1 + $0)) }
        let mix = FaultMix.drawnWithoutCrashes(processes: names.count, from: &random)
        let settings = kind.settings(window: window)
        cluster = ParticipantCluster(
            names, mix: mix, seed: random.next(), keeping: keepsTrace ? .everything : .hashOnly
        ) { place in
            var monitoring = MonitoredGroupMember.Monitoring()
            monitoring.timeout = .milliseconds(400)
            // Somebody among all will be there, also when others have gone meanwhile.
            let member =
                founders.contains(place.process)
                ? GroupMember(process: place.process, founders: founders, settings: settings, flaw: flaw)
                : GroupMember(process: place.process, contacts: names, settings: settings)
            return MonitoredGroupMember(member, monitoring: monitoring)
        }
        self.random = random
        for _ in founders { begin() }
        run()
        tally.messages = cluster.simulated.counts.delivered
        tally.trace = cluster.simulated.trace.lines
        tally.violation = violation
        tally.views = Set(history.processes.flatMap { $0.log.map(\.view.number) }).count
    }

    private var violation: String? {
        if let broken = history.violation { return broken }
        // Each sender's window, twice for an order with words of its own, and as much that waits for its turn.
        let bound = 4 * window * history.processes.count
        if tally.mostHeld > bound { return "\(tally.mostHeld) multicasts are held, more than \(bound)" }
        let lonely = history.processes.indices.first { isThere($0) && view(of: $0) == nil }
        return history.unfinished(lonely: lonely.map { cluster.machines[$0] })
    }

    private func isThere(_ index: Int) -> Bool {
        !history.processes[index].isCrashed && history.processes[index].hasStopped == nil
    }

    private func look<Value>(_ index: Int, _ at: (GroupMember) -> Value) -> Value? {
        cluster.simulated.inspect(cluster.machines[index]) { at($0.process.member) }
    }

    private func view(of index: Int) -> View? { look(index, \.view) ?? nil }

    private var members: [Int] {
        history.processes.indices.filter { isThere($0) && view(of: $0) != nil }
    }

    private mutating func begin() {
        let index = history.processes.count
        history.processes.append(.init(name: cluster.machines[index]))
        applications.append(Application(left: multicasts))
        cluster.start(index)
        take(cluster.takeReports())
    }

    private mutating func run() {
        cluster.startFaults()
        while cluster.simulated.now < Self.end {
            let rest = Self.end.since(cluster.simulated.now)
            take(cluster.pass(isOver ? rest : random.span(in: .zero...Self.beat)))
            let now = cluster.simulated.now
            if let time = arrivals.last, time <= now {
                arrivals.removeLast()
                begin()
            }
            if let time = departures.last, time <= now {
                departures.removeLast()
                let members = members
                if members.count > 1 { ask(.leave, random.element(members)) }
            }
            if cluster.isFaulty, now >= Self.faultsEnd, arrivals.isEmpty { cluster.stopFaults() }
            if cluster.isFaulty, random.chance(10_000) { crashSomebody() }
            if breaksLink, !cluster.isFaulty { breakLink() }
            for index in applications.indices where random.chance(30_000) { multicast(index) }
        }
    }

    /// Whether nobody does anything any more.
    private var isOver: Bool {
        !cluster.isFaulty && !breaksLink
            && applications.indices.allSatisfy { applications[$0].left == 0 || !isThere($0) }
    }

    private mutating func crash(_ index: Int) {
        cluster.crash(index)
        history.processes[index].isCrashed = true
        tally.crashes += 1
    }

    /// Of two members neither could go on without the other.
    private mutating func breakLink() {
        let members = members
        guard members.count > 2, Set(members.map(view)).count == 1,
            view(of: members[0])?.members.count == members.count
        else { return }
        breaksLink = false
        let other = random.element(members)
        let others = members.filter { $0 != other }
        if random.chance(300_000) {
            for one in others { cluster.cut(from: one, to: other) }
            // What it thinks from now on counts as little as if it were gone.
            history.processes[other].isCrashed = true
            return
        }
        let one = random.element(others)
        cluster.cut(from: one, to: other)
        if random.coin() { cluster.cut(from: other, to: one) }
    }

    /// Where the group could not go on without it nobody crashes. Once it may be somebody who wants to join.
    private mutating func crashSomebody() {
        if tally.crashes == 0, random.chance(300_000),
            let joiner = history.processes.indices.first(where: { isThere($0) && view(of: $0) == nil })
        {
            return crash(joiner)
        }
        let members = members
        guard let latest = members.compactMap(view).max(by: { $0.number < $1.number }) else { return }
        let there = members.filter { view(of: $0) == latest }
        let isQuiet =
            there.allSatisfy { look($0, \.isChanging) == false }
            && history.processes.allSatisfy {
                $0.isCrashed || $0.log.last?.view.number ?? 0 <= latest.number
            }
        let isSafe = isQuiet && 2 * (there.count - 1) > latest.members.count
        // Of five or more that report while one crashes a majority is there whoever it is.
        let isSafeInChange = nobodyLeaves && latest.members.count >= 5 && there.count == latest.members.count
        guard isSafe || isSafeInChange else { return }
        crash(random.element(there))
    }

    private mutating func multicast(_ index: Int) {
        guard isThere(index), applications[index].left > 0, cluster.simulated.now < Self.lastMulticast,
            cluster.isAwake(index), let view = view(of: index)
        else { return }
        let id = MulticastID(
            sender: cluster.machines[index], number: UInt64(applications[index].multicasts.count) + 1)
        let name = GroupHistory.Name(view: view.number, id: id)
        history.causes[name] = history.processes[index].log.last?.delivered.count ?? 0
        applications[index].multicasts.append(id)
        applications[index].left -= 1
        ask(.multicast(Payload("\(id)")), index)
    }

    private mutating func ask(_ request: MonitoredGroupMember.Request, _ index: Int) {
        _ = cluster.ask(request, at: index)
        take(cluster.takeReports())
    }

    private mutating func take(_ reports: [(index: Int, report: MonitoredGroupMember.Report)]) {
        for (index, report) in reports {
            switch report {
            case .delivered(let id, _):
                history.processes[index].log[history.processes[index].log.count - 1].delivered.append(id)
            case .installed(let view):
                history.processes[index].log.append((view, []))
                applications[index].multicasts = []
            case .refused:
                tally.refusals += 1
                applications[index].left += 1
                if let id = applications[index].multicasts.popLast(),
                    let view = history.processes[index].log.last?.view.number
                {
                    history.causes[GroupHistory.Name(view: view, id: id)] = nil
                }
            case .ready, .waits: break
            case .stopped(let reason): history.processes[index].hasStopped = reason
            }
            tally.mostHeld = max(tally.mostHeld, look(index, \.heldCount) ?? 0)
        }
    }
}
