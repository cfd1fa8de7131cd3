import Automata
import GlobalSnapshot
import GroupCommunication
import NIOCore
import RollbackRecovery

/// What a process has told its application, or its host has.
enum ProgramNews: QueuedEvent {
    case event(ProgramEvent, incarnation: Int)
    case waits(Bool)
    case excluded
    /// The process is leaving, and has a state directory.
    case finalStateWanted

    var bytes: Int {
        switch self {
        case .event(.received(let payload, _), _), .event(.wentBack(let payload), _): payload.count
        case .event, .waits, .excluded, .finalStateWanted: 0
        }
    }
}

/// What a `Program` does on its event loop.
final class ProgramCore {
    /// Snapshots that are remembered in the history.
    private static let historyLimit = 256

    let loop: any EventLoop
    /// The process bounds what it tells before it is taken.
    let news = EventQueue<ProgramNews>()
    private(set) var port: ProgramPort!
    /// For the port, which outlives the process; nil when that has ended.
    private var myself: NIOLoopBoundBox<ProgramCore?>!
    private var process: HostedProcess<RecoverableProcess>!
    private(set) var member: HostedMember!
    private(set) var history: [SnapshotRecord] = []
    private var incarnation = 0
    private var lastRequest: UInt64 = 0
    private var snapshots: [UInt64: EventLoopPromise<(RecordedSnapshot, [String])>] = [:]
    private var returns: [UInt64: EventLoopPromise<Void>] = [:]
    private var journal: ProgramJournal?
    private let settings: RecoverableProcess.Settings
    /// The last view that the process was in.
    private var kept: KeptState?
    /// Whether it has installed a view under the name that it has, and whether the application was last told
    /// that it waits.
    private var isIn = false
    private var isWaiting = false
    var onClose: () -> Void = {}

    /// - Parameter size: with a state directory, the number of processes.
    init(_ settings: HostSettings, _ process: RecoverableProcess.Settings, size: Int?, on loop: any EventLoop)
        throws
    {
        try settings.checkAbout()
        (self.loop, self.settings) = (loop, process)
        let myself = NIOLoopBoundBox<ProgramCore?>(self, eventLoop: loop)
        self.myself = myself
        port = ProgramPort(on: loop) { myself.value?.onActs() }
        let host = SocketHost(
            settings, protocolVersion: RecoverableProcess.protocolVersion,
            terms: "channels" + (size.map { " and state directories for \($0) processes" } ?? "")
                + settings.mergeTerms, on: loop)
        let hosted = HostedProcess<RecoverableProcess>(on: host) { [weak self] in self?.onReport($0) }
        journal = try ProgramJournal(of: host)
        host.neededHeartbeat = process.monitoring.neededHeartbeat
        host.onMessage = { [weak self] in self?.onMessage(try $0.read(), from: $1) }
        self.process = hosted
        member = HostedMember(host)
        member.resident = self
    }

    /// Who takes part, as this process knows it.
    var members: [ProcessID] { process.process?.membership.view?.members ?? [] }

    private func onMessage(_ message: RecoverableProcess.Message, from sender: ProcessID) {
        if case .membership(let request) = message, case .join = request,
            process.process?.membership.risksDuplicateName(request, name: member.host.givenName) == true
        {
            return
        }
        process.step(.received(message, from: sender))
    }

    private func onActs() {
        for (request, incarnation) in port.takeActs() where incarnation == self.incarnation {
            journal?.does(request, process.process)
            process.step(.requested(request))
        }
        port.letGo()
    }

    // MARK: Snapshots

    /// With the names of its processes, in their order.
    func snapshot() -> EventLoopFuture<(RecordedSnapshot, [String])> {
        let promise = loop.makePromise(of: (RecordedSnapshot, [String]).self)
        guard member.takesRequests else {
            promise.fail(HostError.hasStopped)
            return promise.futureResult
        }
        lastRequest += 1
        snapshots[lastRequest] = promise
        process.step(.requested(.snapshot(lastRequest)))
        return promise.futureResult
    }

    func goBack(to snapshot: RecordedSnapshot) -> EventLoopFuture<Void> {
        guard member.takesRequests else { return loop.makeFailedFuture(HostError.hasStopped) }
        let promise = loop.makePromise(of: Void.self)
        lastRequest += 1
        returns[lastRequest] = promise
        process.step(.requested(.goBack(lastRequest, snapshot)))
        return promise.futureResult
    }

    private func remember(_ record: SnapshotRecord) {
        if history.count == Self.historyLimit { history.removeFirst() }
        history.append(record)
    }

    // MARK: What the process reports

    private func onReport(_ report: RecoverableProcess.Report) {
        switch report {
        case .event(let event):
            if case .installed(let view) = event { onInstalled(view) }
            tell(.event(event, incarnation: incarnation))
        case .full(let receiver): port.setFull(receiver, true)
        case .roomy(let receiver): port.setFull(receiver, false)
        case .recorded(let snapshot, let took, let last):
            let names = snapshot.states.map { member.host.name(of: $0.process) ?? "\($0.process)" }
            remember(SnapshotRecord(snapshot, took, last: member.host.name(of: last) ?? "\(last)"))
            journal?.completed(snapshot, took)
            snapshots.removeValue(forKey: snapshot.id.sequence)?.succeed((snapshot, names))
        case .notRecorded(let id, let reason):
            remember(SnapshotRecord(failure: reason))
            journal?.failed(reason)
            snapshots.removeValue(forKey: id.sequence)?.fail(reason)
        case .wentBack(let number): returns.removeValue(forKey: number)?.succeed()
        case .didNotGoBack(let number, let reason):
            returns.removeValue(forKey: number)?.fail(ProgramError(reason))
        case .waits(let waits):
            member.onWaits(waits)
            tell(waits: waits)
        case .stopped(let reason):
            giveUp(HostError.excluded)
            port.empty()
            member.onStopped(reason)
        }
    }

    private func onInstalled(_ view: View) {
        kept = member.lineage.map { KeptState($0, view: view.number, multicasts: 0) }
        member.onInstalled(view)
        if !isIn { tell(waits: false) }
        isIn = true
    }

    private func tell(waits: Bool) {
        guard waits != isWaiting else { return }
        isWaiting = waits
        tell(.waits(waits))
    }

    func tell(_ event: ProgramNews) {
        journal?.tells(event)
        news.add(event, wakingAfterTurnOf: loop)
    }

    private func giveUp(_ error: HostError) {
        for promise in snapshots.values { promise.fail(error) }
        for promise in returns.values { promise.fail(error) }
        (snapshots, returns) = ([:], [:])
    }

    func close() -> EventLoopFuture<Void> {
        guard !member.isOver else { return loop.makeSucceededVoidFuture() }
        giveUp(.hasStopped)
        onClose()
        news.end()
        port.end()
        myself.value = nil
        process.stop()
        let written = journal?.end() ?? loop.makeSucceededVoidFuture()
        return member.close().flatMap { written }
    }
}

extension ProgramCore: Resident {
    /// A process that founds the program again has lost its channels as well.
    func onRenamed(isLeftBehind: Bool) {
        process.stop()
        giveUp(.excluded)
        port.empty()
        if isIn { tell(.excluded) }
        isIn = false
    }

    func join(_ contacts: [ProcessID], _ lineage: Lineage) {
        incarnation += 1
        journal?.begins()
        process.start(RecoverableProcess(Place(member.host.me, contacts: contacts), settings: settings))
    }

    func found(_ lineage: Lineage, view: UInt64) { join([], lineage) }
    func askToLeave() { process.step(.requested(.leave)) }
    func onWaiting() { tell(waits: true) }
    var holding: (kept: KeptState?, isCurrent: Bool) { (kept, isIn) }
    var mayJoin: Bool { true }
    func onObserved(_ observation: HostObservation) { process.update { $0.observe(observation) } }
    func onSeedRole(_ role: SeedRole) {}
    func onReplaced() { _ = close() }
}
