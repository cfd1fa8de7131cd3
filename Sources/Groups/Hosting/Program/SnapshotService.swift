import Automata
import GlobalSnapshot
import NIOPosix
import RollbackRecovery

/// Takes a program's periodic snapshots, rolls it back after a crash, and saves a process that exits in order.
final class SnapshotService: Sendable {
    /// The state directory, before the process joins.
    struct Opened: Sendable {
        let store: SnapshotStore
        let size: Int
        let channels: ResumableChannels
        let resumed: Payload?
    }

    private static let pollingInterval = Duration.milliseconds(100)
    private static let noticeDelay = Duration.seconds(3)
    private static let finalStatePatience = Duration.seconds(10)

    let port: ResumablePort
    private let store: SnapshotStore
    private let settings: HostSettings
    private let program: ProgramHandle

    init(_ opened: Opened, _ settings: HostSettings, _ program: ProgramHandle, port: ProgramPort) {
        self.port = ResumablePort(opened.channels, resumed: opened.resumed, port: port)
        (store, self.settings, self.program) = (opened.store, settings, program)
    }

    /// Nil if the settings name no state directory.
    static func open(_ settings: HostSettings, seeds: [HostAddress]) async throws -> Opened? {
        guard let path: String = settings.stateDirectory else {
            try settings.checkHasNoDirectorySettings()
            return nil
        }
        let (size, schedule): (Int, SnapshotSchedule) = (
            try settings.memberCount(seeds: seeds), settings.snapshots ?? .init()
        )
        try schedule.check()
        guard ProgramSnapshot.isFileName(settings.name), HostAddress(settings.name) == nil else {
            throw GroupError(
                .invalidSettings, "with a state directory, the process needs a name that can be a file name")
        }
        return try await blocking {
            let store = try SnapshotStore(
                path, program: settings.cluster, process: settings.name, retained: schedule.retained)
            let resumed: ProcessRecord? = store.loadRestart()
            let channels = ResumableChannels(
                settings.name, size: size, latestSnapshot: store.latest, resumed: resumed,
                nonce: .random(in: .min ... .max))
            return Opened(store: store, size: size, channels: channels, resumed: resumed?.state)
        }
    }

    private static func blocking<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws
        -> Value
    {
        try await NIOThreadPool.singleton.runIfActive(
            eventLoop: MultiThreadedEventLoopGroup.singleton.any(), body
        ).get()
    }

    /// After the process has joined, and before its application gets the first event.
    func activate() async throws {
        do { try await Self.blocking { [store] in try store.removeRestart() } } catch {
            throw HostError.unusableFile("\(error)")
        }
    }

    func close() { store.close() }

    // MARK: Snapshots of the application

    /// Throws `ProgramError` unless the states of all processes fit together.
    func snapshot() async throws -> (snapshot: ProgramSnapshot, number: SnapshotNumber) {
        let wrapped: ProgramSnapshot = try await program.snapshot()
        let records: [(name: String, record: ProcessRecord)] = wrapped.processes.compactMap { process in
            process.state.read { (process.name, try ProcessRecord(from: &$0)) }
        }
        guard records.count == port.inspect(\.rank.of), Set(records.map(\.record.timeline)).count == 1 else {
            throw ProgramError(.viewChanged, "a process is absent, or the program is about to roll back")
        }
        let processes: [ProgramSnapshot.Process] = records.map { name, record in
            let messages: [ProgramSnapshot.Message] = records.flatMap { sender in
                sender.record.inTransit(from: sender.name, to: name, whose: record).map {
                    ProgramSnapshot.Message(sender: sender.name, payload: $0)
                }
            }
            return ProgramSnapshot.Process(name: name, state: record.state, messages: messages)
        }
        let clock: UInt64 = records.reduce(0) { $0 + $1.record.clock }
        return (
            ProgramSnapshot(processes: processes),
            SnapshotNumber(
                origin: records[0].record.origin, generation: records[0].record.generation, clock: clock)
        )
    }

    /// Stores the snapshot as the latest, so that a crash does not undo the rollback.
    func goBack(to snapshot: ProgramSnapshot) async throws {
        try snapshot.checkSenders()
        guard snapshot.processes.count == port.inspect(\.rank.of) else {
            throw ProgramError(.otherProcesses, "the snapshot does not have as many processes as the program")
        }
        let (origin, timeline): (UInt64, UInt64) = port.inspect {
            ($0.origin, $0.nextTimeline(nonce: .random(in: .min ... .max)))
        }
        guard origin != 0 else {
            throw ProgramError(.underWay, "the program is still taking its first snapshot")
        }
        let wrapped: [ProgramSnapshot.Process] = snapshot.processes.map { process in
            let sent: [(receiver: String, payload: Payload)] = snapshot.processes.flatMap { receiver in
                receiver.messages.filter { $0.sender == process.name }.map { (receiver.name, $0.payload) }
            }
            var form = ByteForm()
            ProcessRecord(origin: origin, timeline: timeline, state: process.state, inTransit: sent).append(
                to: &form)
            return ProgramSnapshot.Process(name: process.name, state: Payload(form.bytes), messages: [])
        }
        try await program.goBack(to: ProgramSnapshot(processes: wrapped))
        try await save(snapshot, as: SnapshotNumber(origin: origin, generation: timeline >> 32, clock: 0))
    }

    private func save(_ snapshot: ProgramSnapshot, as number: SnapshotNumber) async throws {
        let latest: SnapshotNumber? = try await Self.blocking { [store] in
            try store.store(snapshot, as: number)
            return store.latest
        }
        port.setLatestSnapshot(latest)
    }

    // MARK: Duties

    /// Runs until the task is cancelled.
    func run() async {
        var due: ContinuousClock.Instant = .now
        var (isStaggered, recoveredRound): (Bool, UInt64?) = (false, nil)
        var problem: (text: String, since: ContinuousClock.Instant, isReported: Bool)?
        while (try? await Task.sleep(for: Self.pollingInterval)) != nil {
            let (duty, round, rank): (ResumableChannels.Duty, UInt64, (place: Int, of: Int)) = port.inspect {
                ($0.duty, $0.round, $0.rank)
            }
            var text: String?
            do {
                switch duty {
                case .takeSnapshots where ContinuousClock.now >= due:
                    let (snapshot, number): (ProgramSnapshot, SnapshotNumber) = try await snapshot()
                    let interval: Duration = (settings.snapshots ?? .init()).interval
                    due = .now + interval * (isStaggered ? rank.of : rank.place + 1)
                    isStaggered = true
                    try await save(snapshot, as: number)
                case .begin where round != recoveredRound, .rollBack where round != recoveredRound:
                    try await recover(isFirstRun: duty == .begin)
                    recoveredRound = round
                case .reportCount(let count):
                    text =
                        "\(count) processes are present, and snapshots and recovery need exactly \(rank.of)"
                case .reportStrangers(let names):
                    text =
                        "the state directories of \(names.joined(separator: ", ")) belong to another program of this name, "
                        + "so there are no snapshots and no recovery"
                case .reportNoSnapshot:
                    text =
                        "a process has lost its state, and no process has a snapshot; restart all to begin again"
                case .none, .takeSnapshots, .begin, .rollBack: continue
                }
            } catch let error as ProgramError where error.code == .unreadable {
                settings.notice("\(error)")
            } catch {
                text = "cannot \(duty == .takeSnapshots ? "take a snapshot" : "roll back"): \(error)"
                try? await Task.sleep(for: Self.pollingInterval * 5)
            }
            if text != problem?.text { problem = text.map { ($0, .now, false) } }
            guard let known = problem, !known.isReported, .now - known.since >= Self.noticeDelay else {
                continue
            }
            problem?.isReported = true
            settings.notice(known.text)
        }
    }

    private func recover(isFirstRun: Bool) async throws {
        if isFirstRun {
            let first: ProgramSnapshot = try await snapshot().snapshot
            try await save(
                first, as: SnapshotNumber(origin: .random(in: 1...0xFFFF_FFFF), generation: 0, clock: 0))
            return try await goBack(to: first)
        }
        let latest: ProgramSnapshot
        do { latest = try await Self.blocking { [store] in try store.loadLatest() } } catch {
            port.setLatestSnapshot(try await Self.blocking { [store] in store.latest })
            throw error
        }
        try await goBack(to: latest)
        settings.notice(
            "this process has rolled the program back to its latest snapshot, because a process had no current state"
        )
    }

    // MARK: Leaving

    /// Asks the application for its final state, and stores it.
    func saveForRestart() async {
        guard let waiter: Waiter<ProcessRecord> = port.beginLeaving() else { return }
        await program.askForFinalState()
        let timer = Task {
            try await Task.sleep(for: Self.finalStatePatience)
            waiter.resume(nil)
        }
        defer { timer.cancel() }
        let consequence: String = "so the program will roll back when it restarts"
        guard let record: ProcessRecord = await waiter.value() else {
            return settings.notice("the application did not provide its final state, \(consequence)")
        }
        do { try await Self.blocking { [store] in try store.saveForRestart(record) } } catch {
            settings.notice("\(error), \(consequence)")
        }
    }
}
