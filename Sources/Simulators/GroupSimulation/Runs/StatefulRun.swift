import Automata
import GroupCommunication
import Multicast
import Simulation

/// A group whose members keep a list of all that was delivered to them: they crash and come back with nothing, are excluded,
/// and are slow to take what they are told. In the end all have the same list, however late they joined.
struct StatefulRun {
    private enum Stage { case founding, faults, peace }

    /// The application of one member.
    private struct Copy {
        var inbox = FIFO<MemberEvent>()
        /// Nil while it lacks the state.
        var list: [String]?
        var view: UInt64 = 0

        var state: Payload { Payload((list ?? []).joined(separator: " ")) }
    }

    private static let beat = TimeSpan.milliseconds(2)
    private static let (faultsEnd, end) = (
        Instant(nanoseconds: 4_000_000_000), Instant(nanoseconds: 20_000_000_000)
    )

    private(set) var tally = RunTally()
    /// States that were taken over.
    private(set) var handovers = 0
    private var cluster: ParticipantCluster<StatefulMember>
    private var copies: [Copy]
    private var random: SeededRandom
    private var stage = Stage.founding
    private var multicasts = 0
    /// What was delivered, by view, sender and number.
    private var names: [String: String] = [:]
    private let taking: UInt64
    private let order: MulticastOrder

    init(seed: UInt64, keepsTrace: Bool = false) {
        random = SeededRandom(seed: seed)
        let machines = (1...random.number(in: 2...5)).map { ProcessID(UInt64($0)) }
        let mix = FaultMix.drawnWithoutCrashes(processes: machines.count, from: &random)
        order = random.element(MulticastOrder.allCases)
        let settings = GroupMember.Settings(
            order: order, guarantee: random.coin() ? .uniform : .reliable, window: random.element([4, 64]))
        cluster = ParticipantCluster(
            machines, mix: mix, seed: random.next(), keeping: keepsTrace ? .everything : .hashOnly
        ) { StatefulMember($0, settings: settings) }
        copies = machines.map { _ in Copy() }
        copies[0].list = []
        taking = random.element([50_000, 400_000, 900_000])
        run()
        tally.messages = cluster.simulated.counts.delivered
        tally.trace = cluster.simulated.trace.lines
    }

    private var now: Instant { cluster.simulated.now }

    private mutating func run() {
        cluster.start()
        cluster.wake(after: Self.beat)
        while tally.violation == nil, now < Self.end, let isBeat = cluster.advance() {
            for (index, report) in cluster.takeReports() { onReport(report, of: index) }
            guard isBeat else { continue }
            cluster.wake(after: Self.beat)
            goOn()
            for index in copies.indices { act(index) }
            for index in cluster.lost(isIn: { $0.member.member.view != nil }) { restart(index) }
            if stage == .peace, isSettled { return }
        }
        let lists = copies.map { $0.list.map { "\($0.count)" } ?? "nothing" }.joined(separator: ", ")
        tally.violation = tally.violation ?? "the members have \(lists) of \(multicasts) in the end"
    }

    private mutating func goOn() {
        switch stage {
        case .founding:
            guard copies.allSatisfy({ $0.list != nil }) else { return }
            stage = .faults
            cluster.startFaults()
        case .faults:
            let victims = dispensable
            if !victims.isEmpty, random.chance(2_000) {
                tally.crashes += 1
                restart(random.element(victims))
            }
            guard now >= Self.faultsEnd else { return }
            stage = .peace
            cluster.stopFaults()
        case .peace: break
        }
    }

    private mutating func restart(_ index: Int) {
        _ = cluster.restart(index, after: random.span(in: .zero ... .milliseconds(300)))
        copies[index] = Copy()
    }

    private mutating func act(_ index: Int) {
        let held = cluster.simulated.inspect(cluster.machines[index]) { $0.process.member.member.heldCount }
        tally.mostHeld = max(tally.mostHeld, held ?? 0)
        if random.chance(stage == .faults ? taking : 900_000) { take(index) }
        guard stage == .faults, copies[index].list != nil, random.chance(50_000) else { return }
        let payloads = (0..<random.number(in: 1...3)).map { Payload("\(multicasts + 1 + $0)") }
        multicasts += payloads.count
        _ = cluster.ask(.multicast(PackedPayloads(payloads)), at: index)
    }

    private mutating func take(_ index: Int) {
        guard cluster.isAwake(index), let event = copies[index].inbox.popFirst() else { return }
        switch event {
        case .installed(let view):
            // Where nobody has a state it begins with nothing.
            copies[index].list = copies[index].list ?? []
            copies[index].view = view.number
        case .delivered(let first, let payloads): deliver(first, payloads, at: index)
        case .stateWanted(let other, let since):
            _ = cluster.ask(
                .gave(random.chance(20_000) ? nil : copies[index].state, to: other, since: since), at: index)
        case .state(let state):
            handovers += 1
            copies[index].list = "\(state)".split(separator: " ").map(String.init)
        case .waits: break
        }
    }

    private mutating func deliver(_ first: MulticastID, _ payloads: PackedPayloads, at index: Int) {
        copies[index].list? += payloads.map { "\($0)" }
        // All members have the same name for a multicast.
        for (place, payload) in payloads.enumerated() {
            let name = "\(copies[index].view) \(first.sender) \(first.number + UInt64(place))"
            let known = names.updateValue("\(payload)", forKey: name)
            if let known, known != "\(payload)" { tally.violation = "\(name) is \(known) and \(payload)" }
        }
    }

    private mutating func onReport(_ report: StatefulMember.Report, of index: Int) {
        switch report {
        case .event(let event): copies[index].inbox.append(event)
        case .installed(let view): tally.views = max(tally.views, Int(view.number))
        case .stopped: restart(index)
        case .refused: tally.refusals += 1
        case .ready, .holdsBack: break
        }
    }

    private var isSettled: Bool {
        copies.allSatisfy {
            $0.inbox.isEmpty && $0.list != nil && same($0) == same(copies[0]) && $0.view == copies[0].view
        }
    }

    /// What two members must have in common.
    private func same(_ copy: Copy) -> [String]? {
        order == .agreed || order == .sequencer ? copy.list : copy.list?.sorted()
    }

    private var dispensable: [Int] {
        cluster.dispensable { $0.member.member.isChanging ? nil : $0.member.member.view?.members }
    }
}
