import Automata

/// Machines on each of which one participant runs after the other, and finds those that are there.
public struct ParticipantCluster<Process: Participant> {
    public typealias Hosted = SimulatedParticipant<Process>

    /// Where whoever starts finds others, as it would by their addresses.
    private final class Directory {
        var names: [ProcessID]
        /// Where each machine's process began.
        var places: [Place]

        init(_ names: [ProcessID]) {
            self.names = names
            places = names.map { Place($0) }
        }
    }

    /// The first process of each has its name.
    public let machines: [ProcessID]
    public private(set) var simulated: SimulatedCluster<Hosted>
    private let directory: Directory
    /// Machines on which nobody starts any more.
    private var gone: [ProcessID] = []

    /// - Parameter hasFounder: the first machine's first process has no contacts, as it founds what all others join. Otherwise
    ///   each has all others.
    public init(
        _ machines: [ProcessID], mix: FaultMix, seed: UInt64, keeping: Trace.Keeping = .hashOnly,
        hasFounder: Bool = true,
        boot: @escaping (Place) -> Process
    ) {
        self.machines = machines
        let directory = Directory(machines)
        self.directory = directory
        simulated = SimulatedCluster(processes: machines, mix: mix, seed: seed, keeping: keeping) {
            machine, incarnation, disk in
            let name = Hosted.name(of: machine, incarnation: incarnation)
            let index = machines.firstIndex(of: machine) ?? 0
            directory.names[index] = name
            let isFounder = hasFounder && machine == machines[0] && incarnation == 1
            let place = Place(name, contacts: isFounder ? [] : directory.names.filter { $0 != name })
            directory.places[index] = place
            return Hosted(boot(place), named: name, disk: disk)
        }
        simulated.keepPeace()
    }

    public mutating func start() { for index in machines.indices { start(index) } }
    /// Starts one machine, where not all are there from the beginning.
    public mutating func start(_ index: Int) { simulated.start(machines[index]) }

    /// Whether things break.
    public var isFaulty: Bool { simulated.faultsAreActive }
    public mutating func startFaults() { simulated.startFaults() }
    public mutating func stopFaults() {
        simulated.stopFaults(healthy: machines.filter { !gone.contains($0) })
    }
    public mutating func wake(after span: TimeSpan) { simulated.wake(0, after: span) }

    /// Lets the next event happen. Nil when nothing will ever happen again, and otherwise whether it was a `wake`.
    public mutating func advance() -> Bool? {
        guard let occurrence = simulated.advance() else { return nil }
        if case .woke = occurrence { return true }
        return false
    }

    /// What the processes have reported since this was asked last, with the places of their machines.
    public mutating func takeReports() -> [(index: Int, report: Process.Report)] {
        simulated.takeReports().map { (machines.firstIndex(of: $0.process) ?? 0, $0.report.content) }
    }

    /// Lets so much time go by, with all that happens in it. Returns what the processes report meanwhile.
    public mutating func pass(_ span: TimeSpan) -> [(index: Int, report: Process.Report)] {
        wake(after: span)
        while let isWake = advance(), !isWake {}
        return takeReports()
    }

    /// Whether the machine does anything.
    public func isAwake(_ index: Int) -> Bool {
        simulated.isUp(machines[index]) && !simulated.isPaused(machines[index])
    }

    /// False where the process sees nothing of it.
    public mutating func ask(_ request: Process.Request, at index: Int) -> Bool {
        simulated.submit(Hosted.Request(request), to: machines[index])
    }

    /// The process crashes, and another starts in its place after a while. Returns its name.
    public mutating func restart(_ index: Int, after span: TimeSpan) -> ProcessID {
        simulated.crash(machines[index], restartingAfter: span)
        return Hosted.name(of: machines[index], incarnation: simulated.incarnation(of: machines[index]) + 1)
    }

    /// The process crashes for good.
    public mutating func crash(_ index: Int) {
        simulated.stop(machines[index])
        gone.append(machines[index])
    }

    /// Nothing comes from one machine to the other until a fault of the network ends: for good, once faults have stopped.
    public mutating func cut(from: Int, to: Int) { simulated.cut(machines[from], machines[to]) }

    /// Those that have waited this long to be taken in, while somebody is there whom they do not ask: they are to begin anew, as
    /// they would on sockets.
    public func lost(after patience: TimeSpan = .seconds(3), isIn: (Process) -> Bool) -> [Int] {
        machines.indices.filter { index in
            let place = directory.places[index]
            guard let since = simulated.startTime(of: machines[index]), since + patience < simulated.now,
                !directory.names.allSatisfy({ $0 == place.process || place.contacts.contains($0) })
            else { return false }
            return simulated.inspect(machines[index]) { !isIn($0.process) } ?? false
        }
    }

    /// Those who may crash: all are in one group, which goes on without any one of them.
    /// - Parameter members: of the group that a process is in; nil while that changes.
    public func dispensable(_ members: (Process) -> [ProcessID]?) -> [Int] {
        let groups = machines.map { machine in simulated.inspect(machine) { members($0.process) } ?? nil }
        let isWhole = groups.allSatisfy { $0 == groups[0] && $0?.count == machines.count }
        return isWhole && machines.count > 2 ? Array(machines.indices) : []
    }
}
