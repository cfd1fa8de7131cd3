import Automata
import GlobalSnapshot

/// Runs `ChandyLamport` at every process, with messages and markers arriving as typed.
struct SnapshotSolver {
    private let run: TypedRun
    private let topology: SnapshotTopology
    private let id = SnapshotID(initiator: ProcessID(1), sequence: 1)
    private var cores: [ChandyLamport]
    private var channels: [ChannelID: [ChandyLamport.Message]] = [:]
    private var pieces: [Int: SnapshotPiece] = [:]
    /// Nil if the run has no balances.
    private var balances: [Int]?
    private var recorded: [Int: (event: Int, balance: Int?)] = [:]
    private var sketch: Sketch

    init(_ run: TypedRun) throws {
        self.run = run
        let topology: SnapshotTopology = try Self.topology(of: run)
        self.topology = topology
        try Self.checkMessages(of: run, in: topology)
        cores = run.ids.map {
            ChandyLamport(SnapshotSettings(process: $0, topology: topology, collection: .byHost))
        }
        balances = run.initial[.balance].map { given in run.processes.indices.map { given[$0] ?? 0 } }
        sketch = Sketch(run, namesAll: balances == nil) {
            if case .marker = $0 { true } else { $0 == .snapshot || $0 == .crash }
        }
        for index in run.schedule { try perform(index) }
    }

    static func topology(of run: TypedRun) throws -> SnapshotTopology {
        guard let setting = run.text[.channels] else { return .complete(run.ids) }
        let channels: [ChannelID] = try setting.arrows(like: "channels: P1 -> P2, P2 -> P1").map {
            ChannelID(
                from: run.ids[try run.text.process($0, line: setting.line)],
                to: run.ids[try run.text.process($1, line: setting.line)])
        }
        return SnapshotTopology(processes: run.ids, channels: channels)
    }

    /// Throws for a second recording, and for a message without a channel or with a malformed amount.
    static func checkMessages(of run: TypedRun, in topology: SnapshotTopology) throws {
        for (index, event) in run.events.enumerated() {
            // A diagram may show the recording that a first marker causes as an event of its own.
            if event.action == .snapshot, let earlier = run.recording(at: event.process), earlier < index,
                run.events[earlier].action == .snapshot
                    || run.events(of: event.process).last(where: { $0 < index }) != earlier
            {
                throw event.statement.error(
                    "\(run.processes[event.process]) has already recorded its state in line \(run.events[earlier].statement.line)"
                )
            }
            if case .receive(let message) = event.action, event.causes != [run.messages[message].event] {
                throw event.statement.error("in a snapshot, write a relayed copy as a message of its own")
            }
        }
        for message in run.messages {
            let statement: Statement = run.events[message.event].statement
            if run.initial[.balance] != nil, message.amount == nil,
                message.name.contains(where: \.isCurrencySymbol) || Double(message.name) != nil
            {
                throw statement.error(
                    "an amount must be a whole number from 0 to \(RunLimits.number), not \"\(message.name)\"")
            }
            for receiver in message.receivers where receiver != message.sender || !message.isMulticast {
                let channel = ChannelID(
                    from: ProcessID(index: message.sender), to: ProcessID(index: receiver))
                guard topology.contains(channel) else {
                    throw statement.error("there is no channel \(run.name(channel))")
                }
            }
        }
    }

    /// The channels and balances that the solver assumes.
    static func defaults(of run: TypedRun) -> String {
        (run.text[.channels] == nil ? " Every process has a channel to every other." : "")
            + (run.initial[.balance].map { given in
                " The initial balances are \(run.processes.indices.map { "\(given[$0] ?? 0) at \(run.processes[$0])" }.listed)."
                    + (run.messages.contains { $0.amount == nil }
                        ? " A message without an amount transfers nothing." : "")
            } ?? "")
    }

    static func markerCount(in topology: SnapshotTopology) -> Solution.Answer {
        .init("Markers in a complete snapshot", "\(topology.channels.count)", "Each channel carries one.")
    }

    /// A correct snapshot has a message at its receiver or in its channel exactly if the sender's state has sent it.
    static func violation(by name: String, isSent: Bool, isReceived: Bool, isInChannel: Bool) -> String? {
        guard isSent != (isReceived || isInChannel) else { return nil }
        return "the snapshot records \(name) as "
            + (isSent
                ? "sent, but neither as received nor in its channel"
                : "\(isReceived ? "received" : "in its channel"), but not as sent")
    }

    private var rule: ProtocolRule? { run.text.rule(of: .snapshot) }
    private func name(_ channel: ChannelID) -> String { run.name(channel) }

    private func channel(from sender: Int, to receiver: Int, in statement: Statement) throws -> ChannelID {
        let channel = ChannelID(from: ProcessID(index: sender), to: ProcessID(index: receiver))
        guard topology.contains(channel) else {
            throw statement.error("there is no channel \(name(channel))")
        }
        return channel
    }

    private mutating func perform(_ index: Int) throws {
        let (event, process): (TypedRun.Event, Int) = (run.events[index], run.events[index].process)
        switch event.action {
        case .snapshot:
            sketch.steps[index].given.append("snapshot")
            step(.snapshotRequested(id), index)
        case .marker(let sender): try receive(.marker(id), from: sender, index)
        case .send(let number):
            let message: TypedRun.Message = run.messages[number]
            for receiver in message.receivers where receiver != process {
                step(
                    .sent(
                        Payload(index: number),
                        to: try channel(from: process, to: receiver, in: event.statement).to), index)
                balances?[process] -= message.amount ?? 0
            }
        case .receive(let number) where run.messages[number].sender != process:
            try receive(
                .application(Payload(index: number)), from: run.events[event.causes[0]].process, index)
            balances?[process] += run.messages[number].amount ?? 0
        default: break
        }
        if event.isCounted, let balance = balances?[process] {
            sketch.steps[index].answers.append("\(balance)")
        }
    }

    private mutating func receive(_ message: ChandyLamport.Message, from sender: Int, _ index: Int) throws {
        let statement: Statement = run.events[index].statement
        let channel: ChannelID = try channel(from: sender, to: run.events[index].process, in: statement)
        guard let place = channels[channel]?.firstIndex(of: message), let first = channels[channel]?.first
        else {
            throw statement.error(
                """
                \(run.sentence(index)), which is not in \(name(channel)); Chandy–Lamport needs channels \
                that deliver each message once
                """
            )
        }
        channels[channel]?.remove(at: place)
        let isMarkerLate: Bool = rule == .markerFirst && place == 1 && first == .marker(id)
        if isMarkerLate,
            let arrow = sketch.arrows.firstIndex(where: {
                $0.kind == .marker && $0.receiver == channel.to.index
                    && run.events[$0.start].process == sender
            })
        {
            sketch.arrows[arrow].start = run.events[index].causes[0]
        }
        guard place == 0 || isMarkerLate || rule == .fifoChannels else {
            let overtaken: String =
                if case .application(let payload) = first { run.messages[payload.index].name } else {
                    "the marker"
                }
            throw statement.error(
                """
                \(run.sentence(index)) before \(overtaken), which was sent first on \(name(channel)); \
                Chandy–Lamport needs FIFO channels, unless you add "without: fifo-channels"
                """
            )
        }
        step(.received(message, from: channel.from), index)
    }

    private mutating func step(_ input: ChandyLamport.Input, _ index: Int) {
        let process: Int = run.events[index].process
        var outputs: [ChandyLamport.Output] = []
        cores[process].step(input, at: .zero, into: &outputs)
        for output in outputs {
            switch output {
            case .send(let message, let receiver):
                let arrival: TypedRun.Action =
                    if case .application(let payload) = message { .receive(payload.index) } else {
                        .marker(from: process)
                    }
                if !run.isLost(arrival, at: receiver.index) {
                    channels[ChannelID(from: ProcessID(index: process), to: receiver), default: []].append(
                        message)
                }
                guard case .marker = message else { continue }
                let end: Int? = run.first(.marker(from: process), at: receiver.index)
                sketch.arrows.append(
                    .init(start: index, receiver: receiver.index, end: end, kind: .marker, given: ""))
            case .recordState:
                recorded[process] = (index, balances?[process])
                sketch.steps[index].kind = .milestone
                sketch.steps[index].answers = ["records" + (balances.map { " \($0[process])" } ?? "")]
                step(.stateRecorded(id, Payload([])), index)
            case .publish(let report): if case .piece(let piece) = report.content { pieces[process] = piece }
            default: break
            }
        }
    }

    // MARK: Answers

    private func contents(of channel: ChannelID) -> [TypedRun.Message] {
        guard rule != .channelRecording else { return [] }
        let payloads: [Payload]? = pieces[channel.to.index]?.messages.filter { $0.channel == channel }.map(
            \.payload)
        return (payloads ?? cores[channel.to.index].recordedMessages(in: channel, for: id) ?? []).map {
            run.messages[$0.index]
        }
    }

    private func answer(process: Int) -> Solution.Answer {
        let question: String = "State of \(run.processes[process])"
        guard let (event, balance) = recorded[process] else {
            return .init(question, "not recorded", "It neither starts the snapshot nor receives a marker.")
        }
        let earlier: [Int] = run.events(of: process).filter { $0 < event && run.events[$0].isCounted }
        let reason: String =
            "It is recorded when \(run.sentence(event))"
            + (run.events[event].action == .snapshot ? "" : ", its first marker")
        let state: String = run.state(of: process, after: run.events(of: process).filter { $0 < event })
        guard balance != nil else { return .init(question, state, reason + ".") }
        var sum: String = "\(run.initial[.balance]?[process] ?? 0)"
        for index in earlier {
            if case .send(let number) = run.events[index].action, let amount = run.messages[number].amount {
                sum += String(
                    repeating: " − \(amount)", count: run.messages[number].receivers.count { $0 != process })
            } else if case .receive(let number) = run.events[index].action,
                let amount = run.messages[number].amount, run.messages[number].sender != process
            {
                sum += " + \(amount)"
            }
        }
        return .init(question, state, "\(reason): \(sum).", form: "balance")
    }

    private func answer(channel: ChannelID) -> Solution.Answer {
        let (sender, receiver): (String, String) = (
            run.processes[channel.from.index], run.processes[channel.to.index]
        )
        let messages: [String] = contents(of: channel).map(\.name)
        guard let marker = run.first(.marker(from: channel.from.index), at: channel.to.index) else {
            return .init(
                "Channel \(name(channel))", "incomplete",
                "The run has no \"\(receiver): receive marker from \(sender)\". Recorded so far: \(messages.listed)."
            )
        }
        let reason: String =
            rule == .channelRecording
            ? "Channels are not recorded."
            : marker == recorded[channel.to.index]?.event
                ? "The first marker of \(receiver) arrives on this channel."
                : "\(receiver) receives \(messages.isEmpty ? "nothing" : messages.listed) from \(sender) between recording its state and the marker from \(sender)."
        return .init(
            "Channel \(name(channel))", messages.isEmpty ? "empty" : messages.listed, reason,
            form: "messages, or empty")
    }

    private var correctness: Solution.Answer {
        for (number, message) in run.messages.enumerated() {
            for receiver in message.receivers where receiver != message.sender {
                let channel = ChannelID(
                    from: ProcessID(index: message.sender), to: ProcessID(index: receiver))
                guard
                    let violation = Self.violation(
                        by: message.name, isSent: message.event < recorded[message.sender]?.event ?? .max,
                        isReceived: run.arrival(of: number, at: receiver) ?? .max < recorded[receiver]?.event
                            ?? .max, isInChannel: contents(of: channel).contains { $0.event == message.event }
                    )
                else { continue }
                return .init("The snapshot is consistent", "no", "On \(name(channel)), \(violation).")
            }
        }
        return .init(
            "The snapshot is consistent", "yes",
            "Exactly the messages that it records as sent are received or in their channels.")
    }

    var section: Solution.Section {
        var (sketch, answers): (Sketch, [Solution.Answer]) = (
            sketch, run.processes.indices.map(answer(process:))
        )
        answers += topology.channels.map(answer(channel:))
        if pieces.count == cores.count { answers += [correctness, Self.markerCount(in: topology)] }
        if recorded.count == cores.count {
            let counts: [Int] = cores.indices.map { process in
                sketch.order.count {
                    run.events[$0].process == process && $0 <= recorded[process]?.event ?? 0
                }
            }
            sketch.cuts = [("snapshot", counts, true)]
            let before: [Int] = run.schedule.filter {
                run.events[$0].isCounted && $0 < recorded[run.events[$0].process]?.event ?? 0
            }
            answers.append(
                .init(
                    "Pre-recording events", before.map { run.events[$0].name }.listed,
                    "If the snapshot is consistent, a run that starts with these events passes through it."))
        }
        let assumptions: String =
            (rule == .fifoChannels ? "" : "Channels are FIFO. ")
            + "A process sends a marker on each outgoing channel when it records its state."
            + Self.defaults(of: run)
        if let given = run.initial[.balance] {
            sketch.processes = cores.indices.map { "\(run.processes[$0]) (\(given[$0] ?? 0))" }
            let parts: [Int] =
                cores.indices.compactMap { recorded[$0]?.balance }
                + topology.channels.flatMap(contents).compactMap(\.amount)
            let (sum, total): (String, Int) = (
                parts.map(String.init).joined(separator: " + "), parts.reduce(0, +)
            )
            if pieces.count == cores.count {
                answers.append(.init("Recorded total", "\(total)", "The states and channels hold \(sum)."))
                sketch.conclusions = ["Recorded: \(sum) = \(total)"]
            }
        }
        return Solution.Section(topic: .snapshot, assumptions: assumptions, answers: answers, sketch: sketch)
    }
}
