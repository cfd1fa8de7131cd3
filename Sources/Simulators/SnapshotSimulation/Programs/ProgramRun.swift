import Automata
import GlobalSnapshot
import GroupCommunication
import RollbackRecovery
import Simulation

/// A bank of several branches that pass money to each other, on `RecoverableProcess`: branches crash and come back without
/// their money, the network loses and is cut, the applications are slow, and whoever has a snapshot takes the bank back to it.
///
/// Every snapshot of the whole bank, and the bank at the end, must hold what it began with.
package struct ProgramRun {
    package struct Options: Hashable, Sendable {
        package var seed: UInt64
        package var keeping = Trace.Keeping.hashOnly
        /// Instead of other faults a branch crashes, and one more while all go back for its sake. All crashes that are
        /// possible then are counted from 0: each branch at the first step of the return, each at the second, and so on.
        package var interruption: Int?
        package var flaw: RecoverableProcess.Flaw?

        package init(seed: UInt64) { self.seed = seed }
    }

    package struct Outcome: Hashable, Sendable {
        package var hash = StableHash()
        package var events = 0
        package var crashes = 0
        package var exclusions = 0
        package var snapshots = 0
        package var failedSnapshots = 0
        package var returns = 0
        package var failedReturns = 0
        package var messagesInChannels = 0
        /// Snapshots for which a run was constructed in which they occur.
        package var witnesses = 0
        package var violation: String?
        package var trace: [String] = []
    }

    /// The application of one branch.
    struct Branch {
        static let firstBalance: UInt64 = 1000

        var name: ProcessID
        var view: View?
        /// Nil until it is founded or goes back to a time when it had one.
        var balance: UInt64?
        var inbox = FIFO<ProgramEvent>()
        /// It was asked for its state, and answers when it is asked again.
        var late: (id: SnapshotID, state: Payload)?

        var state: Payload { Payload(balance.map(String.init) ?? "") }
    }

    private enum Stage { case founding, faults, interruption, peace }

    /// Branches do something this often.
    private static let beat = TimeSpan.milliseconds(2)
    private static let (faultsEnd, end) = (
        Instant(nanoseconds: 4_000_000_000), Instant(nanoseconds: 30_000_000_000)
    )

    private var cluster: ParticipantCluster<RecoverableProcess>
    private(set) var branches: [Branch]
    private(set) var outcome = Outcome()
    private var stage = Stage.founding
    private var random: SeededRandom
    private var latest: RecordedSnapshot?
    private var requests: UInt64 = 0
    /// Asked for and not answered: who, and the number.
    private var open: [(name: ProcessID, number: UInt64)] = []
    /// How often a beat finds something to do, in parts per million.
    private let (taking, sending, recording): (UInt64, UInt64, UInt64)
    private let crashing: UInt64
    private let interruption: Int?
    /// Events since a branch asked for the return that is to be interrupted, as far as one more may crash.
    private var stepsOfReturn: Int?
    /// For the witnesses, as long as nobody has come or gone since all were there.
    private var history: ProgramHistory?

    package static func run(_ options: Options) -> Outcome {
        var run = ProgramRun(options)
        return run.finished()
    }

    private init(_ options: Options) {
        random = SeededRandom(seed: options.seed)
        let machines = (1...random.number(in: options.interruption == nil ? 2...5 : 3...5)).map {
            ProcessID(UInt64($0))
        }
        let mix = FaultMix.drawnWithoutCrashes(processes: machines.count, from: &random)
        var settings = RecoverableProcess.Settings()
        settings.window.messages = 8
        settings.window.partBytes = 64
        cluster = ParticipantCluster(machines, mix: mix, seed: random.next(), keeping: options.keeping) {
            [settings, flaw = options.flaw] in RecoverableProcess($0, settings: settings, flaw: flaw)
        }
        branches = machines.map { Branch(name: $0, balance: Branch.firstBalance) }
        taking = random.element([100_000, 500_000, 900_000])
        sending = random.element([100_000, 400_000])
        recording = random.element([5_000, 20_000])
        crashing = random.element([0, 500, 2_000])
        interruption = options.interruption
    }

    var total: UInt64 { Branch.firstBalance * UInt64(branches.count) }

    private mutating func finished() -> Outcome {
        cluster.start()
        cluster.wake(after: Self.beat)
        while outcome.violation == nil, now < Self.end, let isBeat = cluster.advance() {
            for (index, report) in cluster.takeReports() { onReport(report, of: index) }
            interrupt()
            guard isBeat else { continue }
            cluster.wake(after: Self.beat)
            goOn()
            for index in branches.indices { act(index) }
            for index in cluster.lost(isIn: { $0.membership.view != nil }) { restart(index, after: .zero) }
            if stage == .peace, isSettled { break }
        }
        outcome.violation = outcome.violation ?? unfinished
        outcome.hash = cluster.simulated.trace.hash
        outcome.events = cluster.simulated.counts.events
        outcome.trace = cluster.simulated.trace.lines
        return outcome
    }

    private mutating func goOn() {
        switch stage {
        case .founding:
            guard let latest else { return }
            if interruption != nil {
                guard !latest.messages.isEmpty else { return }
                stage = .interruption
                outcome.crashes += 1
                return restart(random.index(branches.count), after: .zero)
            }
            stage = .faults
            history = ProgramHistory(branches.map(\.name), after: requests)
            cluster.startFaults()
        case .faults:
            crashSomebody()
            guard now >= Self.faultsEnd else { return }
            stage = .peace
            cluster.stopFaults()
        case .interruption, .peace: break
        }
    }

    private mutating func interrupt() {
        guard stage == .interruption, let interruption, let steps = stepsOfReturn, !dispensable.isEmpty
        else { return }
        stepsOfReturn = steps + 1
        if outcome.returns > 0 {
            stage = .peace
        } else if steps == interruption / branches.count {
            stage = .peace
            outcome.crashes += 1
            restart(interruption % branches.count, after: .zero)
        }
    }

    // MARK: The branches

    private var now: Instant { cluster.simulated.now }

    private mutating func ask(_ request: RecoverableProcess.Request, _ index: Int) -> Bool {
        cluster.ask(request, at: index)
    }

    /// Whether money is passed on.
    private var isBusy: Bool { stage == .faults || interruption != nil && stage != .peace }

    private mutating func act(_ index: Int) {
        if random.chance(stage == .faults ? taking : 900_000) { take(index) }
        if isBusy, random.chance(sending) { pass(index) }
        if random.chance(stage == .faults ? recording : 20_000) {
            requests += 1
            if ask(.snapshot(requests), index) { open.append((branches[index].name, requests)) }
        }
        if random.chance(20_000) { goBack(index) }
    }

    private mutating func take(_ index: Int) {
        if branches[index].inbox.isEmpty, random.chance(100_000) { _ = ask(.done, index) }
        guard let event = branches[index].inbox.first, ask(.taken, index) else { return }
        _ = branches[index].inbox.popFirst()
        switch event {
        case .installed(let view):
            // Who is gone has taken money along, and so has what was on its way there: nobody goes on until all go back.
            if let before = branches[index].view, !before.members.allSatisfy(view.contains) {
                branches[index].balance = nil
                history = nil
            }
            branches[index].view = view
        case .received(let payload, let sender):
            history?.received(payload, by: branches[index].name, from: sender)
            if let balance = branches[index].balance {
                branches[index].balance = balance + (UInt64("\(payload)") ?? 0)
            }
        case .stateWanted(let id):
            // What is sent before the answer belongs to the state, and what is sent after it does not.
            if isBusy, random.coin() { pass(index) }
            // What it says to an earlier question comes too late.
            if let late = branches[index].late { _ = ask(.recorded(late.id, late.state), index) }
            branches[index].late = nil
            guard random.chance(950_000) else {
                branches[index].late = (id, branches[index].state)
                return
            }
            history?.recorded(id, by: branches[index].name)
            _ = ask(.recorded(id, branches[index].state), index)
        case .wentBack(let state): branches[index].balance = UInt64("\(state)")
        }
    }

    private mutating func pass(_ index: Int) {
        guard let balance = branches[index].balance, balance > 0,
            let others = branches[index].view?.members.filter({ $0 != branches[index].name }), !others.isEmpty
        else { return }
        let (amount, receiver) = (random.below(balance) + 1, random.element(others))
        guard ask(.send(Payload("\(amount)"), to: receiver), index) else { return }
        history?.sent(Payload("\(amount)"), by: branches[index].name, to: receiver)
        branches[index].balance = balance - amount
    }

    /// Whoever sees that somebody has no money takes all back to when everybody had.
    private mutating func goBack(_ index: Int) {
        guard let latest, let view = branches[index].view, view.members.count == branches.count,
            branches.contains(where: { $0.balance == nil }),
            let snapshot = latest.renamed({ old in
                view.members.first {
                    SimulatedParticipant<RecoverableProcess>.machine(of: $0)
                        == SimulatedParticipant<RecoverableProcess>.machine(of: old)
                }
            })
        else { return }
        requests += 1
        guard ask(.goBack(requests, snapshot), index) else { return }
        open.append((branches[index].name, requests))
        stepsOfReturn = stepsOfReturn ?? 0
    }

    // MARK: What they are told

    private mutating func onReport(_ report: RecoverableProcess.Report, of index: Int) {
        func answered(_ number: UInt64) { open.removeAll { $0.number == number } }
        switch report {
        case .event(let event): branches[index].inbox.append(event)
        case .recorded(let snapshot, _, _):
            answered(snapshot.id.sequence)
            outcome.snapshots += 1
            judge(snapshot)
        case .notRecorded(let id, let reason):
            answered(id.sequence)
            outcome.failedSnapshots += 1
            if case .inconsistent = reason { outcome.violation = "\(id): \(reason)" }
        case .wentBack(let number):
            answered(number)
            outcome.returns += 1
            history = nil
        case .didNotGoBack(let number, _):
            answered(number)
            outcome.failedReturns += 1
        case .stopped:
            outcome.exclusions += 1
            restart(index, after: .zero)
        case .full, .roomy, .waits: break
        }
    }

    private mutating func judge(_ snapshot: RecordedSnapshot) {
        outcome.messagesInChannels += snapshot.messages.count
        let balances = snapshot.states.map { UInt64("\($0.state)") }
        // One without money has crashed, and what others had on the way to it is lost until all go back.
        guard balances.count == branches.count, balances.allSatisfy({ $0 != nil }) else { return }
        let held = balances.reduce(0) { $0 + ($1 ?? 0) }
        let passing = snapshot.messages.reduce(0) { $0 + (UInt64("\($1.payload)") ?? 0) }
        guard held + passing == total else {
            outcome.violation =
                "\(snapshot.id) holds \(held) in branches and \(passing) in channels of \(total)"
            return
        }
        latest = snapshot
        guard let history, snapshot.id.sequence > history.lastRequest else { return }
        if let violation = history.violation(of: snapshot) { outcome.violation = violation }
        outcome.witnesses += 1
    }

    // MARK: Crashes

    private mutating func restart(_ index: Int, after span: TimeSpan) {
        history = nil
        open.removeAll { $0.name == branches[index].name }
        branches[index] = Branch(name: cluster.restart(index, after: span))
    }

    /// The places of those without whom the others go on.
    private var dispensable: [Int] {
        cluster.dispensable { $0.membership.isChanging ? nil : $0.membership.view?.members }
    }

    private mutating func crashSomebody() {
        guard random.chance(crashing) else { return }
        let victims = dispensable
        guard !victims.isEmpty else { return }
        outcome.crashes += 1
        restart(random.element(victims), after: random.span(in: .zero ... .milliseconds(500)))
    }

    // MARK: The end

    private var isSettled: Bool {
        branches.allSatisfy {
            $0.inbox.isEmpty && $0.balance != nil && $0.view?.members.count == branches.count
        }
            && open.isEmpty && branches.reduce(0) { $0 + ($1.balance ?? 0) } == total
    }

    private var unfinished: String? {
        guard !isSettled else { return nil }
        if let (name, number) = open.first { return "\(name) was never told what came of request \(number)" }
        return
            "in the end the branches have \(branches.map { $0.balance.map(String.init) ?? "nothing" }) of \(total)"
            + " in \(branches.map { $0.view?.description ?? "no view" })"
    }
}
