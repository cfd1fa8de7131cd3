import Automata
import GroupCommunication
import Simulation

/// Group members on machines with limited CPU time and bandwidth. It acts as their hosts and applications.
/// A member that is excluded does not rejoin.
struct LimitedCluster {
    struct Machine {
        var member: LastingMember
        var application: ListKeeper
        var unread = FIFO<MemberEvent>()
        /// The time that the application needs for one event, and for writing its state.
        var readingTime = TimeSpan.zero
        var writingTime = TimeSpan.zero
        /// How long the whole process gets no CPU time when its application writes or loads a state.
        var starvation = TimeSpan.zero
        var nextRead = Instant.zero
        var busyUntil = Instant.zero
        var leavingSince: Instant?
        var ending: GroupMember.Reason?
        var isQueueFull = false
        var hasRead = false
        var timers: [LastingMember.Timer: Instant] = [:]
        /// Multicasts that wait in the sockets while the queue is full.
        var unreceived = FIFO<LastingMember.Input>()
        /// Inputs that wait for CPU time.
        var backlog: [LastingMember.Input] = []
    }

    private static let beat = TimeSpan.milliseconds(50)
    /// Unread events at which the host stops receiving multicasts, until all have been read.
    private static let queueLimit = 10

    var machines: [Machine] = []
    /// By sender and receiver.
    var links = [[LimitedLink]](repeating: [LimitedLink](repeating: LimitedLink(), count: 8), count: 8)
    /// Follows the list in each state.
    var padding: [UInt8] = []
    var random: SeededRandom
    var tally = RunTally()
    private(set) var now = Instant.zero
    /// Nil marks the end of a beat.
    private var events = EventQueue<(machine: Int, input: LastingMember.Input)?>()
    private var lineage: Lineage?
    private let settings: GroupMember.Settings
    private let keepsTrace: Bool

    init(_ settings: GroupMember.Settings, seed: UInt64, keepsTrace: Bool) {
        (self.settings, random, self.keepsTrace) = (settings, SeededRandom(seed: seed), keepsTrace)
    }

    var running: [Int] { machines.indices.filter { machines[$0].ending == nil } }
    func name(_ index: Int) -> ProcessID { ProcessID(UInt64(index + 1)) }

    /// Starts a machine whose member joins the others, or creates the group.
    mutating func add() {
        let (index, contacts) = (machines.count, running.map(name))
        var monitoring = MonitoredGroupMember.Monitoring()
        monitoring.progressTimeout = .seconds(4)
        let life = UInt64(index + 1)
        let member = LastingMember(
            LifeID(life), as: name(index), settings: settings, monitoring: monitoring, hasState: true)
        machines.append(Machine(member: member, application: ListKeeper(life: life)))
        step(index, .start)
        if let lineage { return step(index, .requested(.join(contacts, lineage))) }
        let reunion = Reunion<Int>(name(index), name: "", rule: .older, at: now)
        guard case .found(let first, let view) = reunion.founding(today: 1) else { return }
        lineage = first
        step(index, .requested(.found(first, view: view)))
    }

    mutating func multicast(from index: Int, extraBytes: Int = 0) {
        let payloads = machines[index].application.next(1).map {
            Payload($0.bytes + [UInt8](repeating: 0, count: extraBytes))
        }
        step(index, .requested(.multicast(PackedPayloads(payloads))))
    }

    /// Simulates 50 ms.
    mutating func advance() {
        events.schedule(nil, at: now + Self.beat)
        while let (time, event) = events.popFirst() {
            now = time
            guard let event else { break }
            step(event.machine, event.input)
        }
        for index in running where machines[index].busyUntil <= now { runHost(index) }
    }

    private mutating func runHost(_ index: Int) {
        let backlog = machines[index].backlog
        machines[index].backlog = []
        // An event loop reads its sockets before it runs its timers.
        for input in backlog { if case .timerFired = input {} else { step(index, input) } }
        for case .timerFired(let timer) in backlog { step(index, .timerFired(timer)) }
        while machines[index].nextRead <= now, let event = machines[index].unread.popFirst() {
            (machines[index].nextRead, machines[index].hasRead) = (now + machines[index].readingTime, true)
            read(event, at: index)
        }
        if machines[index].unread.isEmpty { machines[index].isQueueFull = false }
        while !machines[index].isQueueFull, let input = machines[index].unreceived.popFirst() {
            step(index, input)
        }
        tally.mostHeld = max(tally.mostHeld, machines[index].member.heldCount)
        if let since = machines[index].leavingSince, machines[index].member.hasSentAll,
            !machines[index].member.owesState(leavingSince: since, at: now)
        {
            step(index, .requested(.leave))
        }
        observe(index)
    }

    private mutating func observe(_ index: Int) {
        guard now.nanoseconds.isMultiple(of: HostObservation.interval.nanoseconds) else { return }
        var observation = HostObservation()
        observation.gone = machines.indices.filter { machines[$0].ending != nil }.map(name)
        observation.receivingFrom = machines.indices.filter { links[$0][index].largeMessageEnd > now }.map(
            name)
        (observation.isQueueFull, observation.hasRead) = (
            machines[index].isQueueFull, machines[index].hasRead
        )
        machines[index].hasRead = false
        step(index, .requested(.observed(observation)))
    }

    private mutating func read(_ event: MemberEvent, at index: Int) {
        switch event {
        case .installed(let view): machines[index].application.view = view
        case .delivered(_, let payloads): machines[index].application.list += ListKeeper.entries(payloads)
        case .stateWanted(let receiver, let since):
            let state = Payload(machines[index].application.state.bytes + padding)
            machines[index].busyUntil = now + machines[index].starvation
            machines[index].nextRead = now + machines[index].writingTime
            events.schedule(
                (index, .requested(.gave(state, to: receiver, since: since))), at: machines[index].nextRead)
        case .state(let state):
            machines[index].busyUntil = now + machines[index].starvation
            machines[index].application.take(state)
        case .waits: break
        }
    }

    private mutating func step(_ index: Int, _ input: LastingMember.Input) {
        guard machines[index].ending != .excluded else { return }
        guard machines[index].busyUntil <= now, machines[index].backlog.isEmpty else {
            return machines[index].backlog.append(input)
        }
        switch input {
        case .timerFired(let timer):
            guard let due = machines[index].timers[timer], due <= now else { return }
            machines[index].timers[timer] = nil
        case .received(let message, _):
            if machines[index].isQueueFull, !LastingMember.isUrgent(message) {
                return machines[index].unreceived.append(input)
            }
            tally.messages += 1
        case .start, .requested: break
        }
        var outputs: [LastingMember.Output] = []
        machines[index].member.step(input, at: now, into: &outputs)
        for output in outputs { carryOut(output, at: index) }
    }

    private mutating func carryOut(_ output: LastingMember.Output, at index: Int) {
        switch output {
        case .send(let message, let receiver):
            var form = ByteForm()
            message.append(to: &form)
            let other = Int(receiver.rawValue) - 1
            let arrival = links[index][other].send(
                bytes: form.count, isUrgent: LastingMember.isUrgent(message), at: now)
            if let arrival { events.schedule((other, .received(message, from: name(index))), at: arrival) }
            if case .member(.part(let part)) = message {
                trace(index, "sends \(receiver) \(part.bytes.count) bytes of state at offset \(part.offset)")
            }
        case .setTimer(let timer, let span):
            let due = now + random.span(in: span)
            machines[index].timers[timer] = due
            events.schedule((index, .timerFired(timer)), at: due)
        case .report(.event(let event)):
            machines[index].unread.append(event)
            if machines[index].unread.count >= Self.queueLimit { machines[index].isQueueFull = true }
        case .report(.installed(let view)):
            tally.views = max(tally.views, Int(view.number))
            trace(index, "installs \(view)")
            // The socket host finds this out by probing, if the decision does not reach it.
            for other in running where !view.contains(name(other)) && machines[other].leavingSince == nil {
                if let last = machines[other].member.view, last.number < view.number {
                    machines[other].ending = .excluded
                }
            }
        case .report(.stopped(let reason)):
            machines[index].ending = reason
            trace(index, "stops: \(reason)")
        case .report(.timedOut(let stall, _)): trace(index, "times out: \(stall.cause) \(stall.sources)")
        case .report(.abandoned):
            tally.violation = tally.violation ?? "the state is lost: \(name(index)) never got it"
        case .report: break
        }
    }

    private mutating func trace(_ index: Int, _ text: @autoclosure () -> String) {
        if keepsTrace { tally.trace.append("\(now) \(name(index)) \(text())") }
    }
}
