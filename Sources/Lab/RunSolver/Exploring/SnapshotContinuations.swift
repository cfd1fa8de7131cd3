import Automata
import GlobalSnapshot

/// Every way in which the markers that a run leaves out can arrive, on `ChandyLamport`.
///
/// With all rules in force, only a process's first marker affects the outcome. All other steps are therefore taken
/// without branching. With a rule switched off, every step branches and the outcomes are violations.
struct SnapshotContinuations: Continuations {
    enum Step {
        case typed(Int)
        case arrival(Int, from: Int)
    }

    struct Process {
        var core: ChandyLamport
        /// The number of typed events that have happened.
        var position: Int = 0
        var steps: [Step] = []
        /// By sender, the messages on their way to this process.
        var inbox: [[Int]]
        /// The position at which it recorded its state.
        var recordedAt: Int?
        /// The messages that it received after its typed events and before it recorded its state.
        var extra: [Int] = []
        var piece: SnapshotPiece?
    }

    struct State {
        var processes: [Process]
        var violation: String?
    }

    /// Stands for a marker among the indexes of messages.
    private static let marker: Int = -1
    private let id = SnapshotID(initiator: ProcessID(1), sequence: 1)
    let run: TypedRun
    let topology: SnapshotTopology
    private let rows: [[Int]]
    /// By process, whether the run says where it records, and the senders whose markers it shows.
    private let shown: [(recording: Bool, markers: [Int])]
    private var rule: ProtocolRule? { run.text.rule(of: .snapshot) }

    /// Nil if the run shows every marker, or if a crash or a loss rules out the algorithm's assumptions.
    init?(_ run: TypedRun) throws {
        (self.run, topology) = (run, try SnapshotSolver.topology(of: run))
        rows = run.processes.indices.map(run.events(of:))
        shown = run.processes.indices.map { process in
            (
                run.recording(at: process) != nil,
                run.processes.indices.filter { run.first(.marker(from: $0), at: process) != nil }
            )
        }
        guard run.lost.isEmpty, !rows.indices.contains(where: run.crashes),
            run.events.contains(where: { $0.action == .snapshot }),
            topology.channels.contains(where: { !shown[$0.to.index].markers.contains($0.from.index) })
        else { return nil }
        try SnapshotSolver.checkMessages(of: run, in: topology)
    }

    var start: State {
        settled(
            State(
                processes: run.ids.map {
                    Process(
                        core: ChandyLamport(
                            SnapshotSettings(process: $0, topology: topology, collection: .byHost)),
                        inbox: rows.map { _ in [] })
                }))
    }

    func key(of state: State) -> [Int] {
        var key: [Int] = [state.violation == nil ? 0 : 1]
        for process in state.processes {
            key += [process.position, process.recordedAt ?? -1, process.extra.count] + process.extra
            if rule != nil { for queue in process.inbox { key += [queue.count] + queue } }
        }
        return key
    }

    func successors(of state: State) -> [State] {
        rows.indices.flatMap { process in
            steps(of: process, in: state).map { step in
                var next: State = state
                take(step, at: process, in: &next)
                return settled(next)
            }
        }
    }

    func outcome(of state: State) -> String? {
        guard rule == nil else { return state.violation }
        guard
            zip(state.processes, rows).allSatisfy({
                $0.position == $1.count && $0.inbox.allSatisfy(\.isEmpty)
            })
        else { return nil }
        let states: [String] = rows.indices.map { "\(run.processes[$0]) \(recordedState(of: $0, in: state))" }
        let channels: [String] = topology.channels.compactMap {
            let text: String = contents(of: $0, in: state)
            return text == "empty" ? nil : "\(run.name($0)) \(text)"
        }
        return (states + (channels.isEmpty ? ["all channels empty"] : channels)).joined(separator: "; ")
    }

    func recordedState(of index: Int, in state: State) -> String {
        let process: Process = state.processes[index]
        return process.recordedAt.map {
            run.state(of: index, after: Array(rows[index].prefix($0)), receiving: process.extra)
        } ?? "not recorded"
    }

    func contents(of channel: ChannelID, in state: State) -> String {
        guard state.processes[channel.from.index].recordedAt != nil else { return "incomplete" }
        let messages: [Int] = recorded(in: channel, state)
        return messages.isEmpty ? "empty" : run.names(messages)
    }

    /// The run that leads to a state. After a violation, what is still in the channels arrives, to finish the snapshot.
    func written(_ reached: State) -> String {
        var state: State = reached
        while let channel = topology.channels.first(where: {
            !state.processes[$0.to.index].inbox[$0.from.index].isEmpty
        }) {
            take(
                .arrival(
                    state.processes[channel.to.index].inbox[channel.from.index][0], from: channel.from.index),
                at: channel.to.index, in: &state)
        }
        func text(_ step: Step) -> String {
            switch step {
            case .typed(let event): run.written(event)
            case .arrival(let item, let sender):
                "receive \(item == Self.marker ? "marker" : run.messages[item].name.quotedIfNeeded) from \(run.processes[sender].quotedIfNeeded)"
            }
        }
        return run.written(rows: state.processes.map { $0.steps.map(text) }, showing: .snapshot)
    }

    // MARK: Steps

    private func recorded(in channel: ChannelID, _ state: State) -> [Int] {
        let process: Process = state.processes[channel.to.index]
        let payloads: [Payload]? =
            process.piece?.messages.filter { $0.channel == channel }.map(\.payload)
            ?? process.core.recordedMessages(in: channel, for: id)
        return rule == .channelRecording ? [] : (payloads ?? []).map(\.index)
    }

    private func settled(_ unsettled: State) -> State {
        var (state, hasMoved): (State, Bool) = (unsettled, rule == nil)
        while hasMoved {
            hasMoved = false
            for process in rows.indices
            where shown[process].recording || state.processes[process].recordedAt != nil {
                while let step = steps(of: process, in: state).first {
                    take(step, at: process, in: &state)
                    hasMoved = true
                }
            }
        }
        return state
    }

    private func receivable(_ queue: [Int]) -> ArraySlice<Int> {
        queue.prefix(
            rule == .fifoChannels ? queue.count : rule == .markerFirst && queue.first == Self.marker ? 2 : 1)
    }

    private func arrival(in event: Int) -> (item: Int, sender: Int)? {
        switch run.events[event].action {
        case .marker(let sender): (Self.marker, sender)
        case .receive(let message) where run.messages[message].sender != run.events[event].process:
            (message, run.messages[message].sender)
        default: nil
        }
    }

    /// Events with real times happen in the order of those times.
    private func isDue(_ event: Int, in state: State) -> Bool {
        guard let time = run.events[event].statement.time else { return true }
        return zip(rows, state.processes).allSatisfy { row, process in
            row[process.position...].lazy.compactMap { run.events[$0].statement.time }.first ?? time >= time
        }
    }

    private func steps(of index: Int, in state: State) -> [Step] {
        let process: Process = state.processes[index]
        let next: Int? = process.position < rows[index].count ? rows[index][process.position] : nil
        var steps: [Step] = []
        if let next, isDue(next, in: state),
            arrival(in: next).map({ receivable(process.inbox[$0.sender]).contains($0.item) }) ?? true
        {
            steps.append(.typed(next))
        }
        guard process.recordedAt != nil || !shown[index].recording else { return steps }
        for (sender, queue) in process.inbox.enumerated() where !queue.isEmpty {
            for item in receivable(queue)
            where item == Self.marker ? !shown[index].markers.contains(sender) : next == nil {
                steps.append(.arrival(item, from: sender))
            }
        }
        return steps
    }

    private func take(_ step: Step, at process: Int, in state: inout State) {
        state.processes[process].steps.append(step)
        switch step {
        case .arrival(let item, let sender):
            if item != Self.marker, state.processes[process].recordedAt == nil {
                state.processes[process].extra.append(item)
            }
            receive(item, from: sender, at: process, in: &state)
        case .typed(let event):
            if let (item, sender) = arrival(in: event) {
                receive(item, from: sender, at: process, in: &state)
            } else if run.events[event].action == .snapshot {
                feed(.snapshotRequested(id), to: process, in: &state)
            } else if case .send(let message) = run.events[event].action {
                for receiver in run.messages[message].receivers where receiver != process {
                    feed(
                        .sent(Payload(index: message), to: ProcessID(index: receiver)), to: process,
                        in: &state)
                }
            }
            state.processes[process].position += 1
        }
    }

    private func receive(_ item: Int, from sender: Int, at process: Int, in state: inout State) {
        let channel = ChannelID(from: ProcessID(index: sender), to: ProcessID(index: process))
        state.processes[process].inbox[sender].removeAll { $0 == item }
        feed(
            .received(
                item == Self.marker ? .marker(id) : .application(Payload(index: item)), from: channel.from),
            to: process, in: &state)
        guard rule != nil, item != Self.marker else { return }
        state.violation = SnapshotSolver.violation(
            by: run.messages[item].name,
            isSent: state.processes[sender].recordedAt.map {
                rows[sender].prefix($0).contains(run.messages[item].event)
            } ?? true,
            isReceived: state.processes[process].recordedAt == nil,
            isInChannel: recorded(in: channel, state).contains(item))
    }

    private func feed(_ input: ChandyLamport.Input, to process: Int, in state: inout State) {
        var outputs: [ChandyLamport.Output] = []
        state.processes[process].core.step(input, at: .zero, into: &outputs)
        for output in outputs {
            switch output {
            case .send(.marker, let receiver):
                state.processes[receiver.index].inbox[process].append(Self.marker)
            case .send(.application(let payload), let receiver):
                state.processes[receiver.index].inbox[process].append(payload.index)
            case .recordState:
                state.processes[process].recordedAt = state.processes[process].position
                feed(.stateRecorded(id, Payload([])), to: process, in: &state)
            case .publish(let report):
                if case .piece(let piece) = report.content { state.processes[process].piece = piece }
            default: break
            }
        }
    }
}
