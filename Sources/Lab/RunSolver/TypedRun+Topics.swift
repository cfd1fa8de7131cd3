extension TypedRun {
    func topics() throws -> [Topic] {
        var asked: [(topic: Topic, line: Int)] = []
        for event in events {
            switch event.action {
            case .snapshot, .marker: asked.append((.snapshot, event.statement.line))
            case .order: asked.append((.sequencer, event.statement.line))
            case .proposal, .agreed: asked.append((.isis, event.statement.line))
            default: break
            }
        }
        let byKey: [Setting.Key: Topic] = [
            .cut: .cuts, .cuts: .cuts, .linearization: .cuts, .sequencer: .sequencer, .channels: .snapshot,
            .compare: .vector, .timestamps: .vector, .predicate: .cuts, .checkpoints: .cuts,
        ]
        asked += text.settings.compactMap { setting in byKey[setting.key].map { ($0, setting.line) } }
        let byVerb: [Statement.Verb: Topic] = [.priority: .isis, .balance: .snapshot]
        asked += text.statements.compactMap { statement in byVerb[statement.verb].map { ($0, statement.line) }
        }
        let allowsISIS: Bool = !multicasts.isEmpty && views.isEmpty
        for (topic, line) in asked where !isOneGroup && (topic == .sequencer || topic == .isis && !allowsISIS)
        {
            throw RunError(line, "this line needs a run with multicasts that each go to all processes")
        }
        var all: [Topic] = asked.map(\.topic)
        if text.explores("linearizations") { all.append(.cuts) }
        if text.rule(of: .causal) != nil, messages.isEmpty { all.append(.causal) }
        if !multicasts.isEmpty || !views.isEmpty { all.append(.order) }
        if isOneGroup, views.isEmpty { all += [.fifo, .causal, .sequencer] }
        if allowsISIS { all.append(.isis) }
        if !initialVectors.isEmpty { all.append(.vector) }
        all += [.lamport, .vector] + (messages.isEmpty ? [] : [.order])
        if ordersByChannel {
            guard text.rule(of: .causal) == nil else {
                throw RunError(
                    text[.without]?.line,
                    "this rule needs a run with multicasts that each go to all processes")
            }
            all += [.fifo, .causal]
        }
        if sendsOnReceive { all.removeAll { ![.lamport, .vector, .cuts].contains($0) } }
        return all.indices.filter { all.firstIndex(of: all[$0]) == $0 }.map { all[$0] }
    }

    func solve(_ topic: Topic) throws -> Solution.Section {
        var section: Solution.Section
        var notes: [String] = assumptions + membership(in: topic)
        if topic == .snapshot, let continuations = try SnapshotContinuations(self) {
            section = try continuations.section()
        } else if topic == .order, text.explores("orders") {
            section = try DeliveryOrders(self).section
        } else {
            section = try solveAsTyped(topic)
            notes += omissions(in: topic)
        }
        if topic == .causal, text.rule(of: .causal) != nil {
            section.answers.append(CausalViolations(self).answer)
        }
        section.assumptions = ([section.assumptions] + notes).joined(separator: " ")
        // The page must not offer `drop` and `delay`, which such a run refuses.
        if sendsOnReceive { section.sketch.isTyped = false }
        return section
    }

    /// How a topic treats the senders of multicasts.
    private func membership(in topic: Topic) -> [String] {
        let senders: [Int] = multicasts.filter { !group(of: $0).contains(messages[$0].sender) }.map {
            messages[$0].sender
        }
        let outsiders: String = Set(senders).sorted().map { processes[$0] }.listed
        let holdsBack: Bool = [.fifo, .causal].contains(topic) || topic == .order && text.explores("orders")
        var notes: [String] = []
        if holdsBack, isOneGroup,
            multicasts.contains(where: { first(.receive($0), at: messages[$0].sender) != nil })
        {
            notes.append(
                "FIFO and causal multicast do not use a line in which a sender receives its own multicast.")
        }
        guard !senders.isEmpty else { return notes }
        if topic == .isis || holdsBack && ordersByChannel {
            notes.append(
                "No multicast is addressed to these senders, so they are outside the group until \"to\" names them: \(outsiders)."
            )
        } else if holdsBack || [.order, .sequencer].contains(topic) {
            notes.append(
                "These senders deliver their own multicasts although \"to\" omits them, which \"send\" avoids: \(outsiders)."
            )
        }
        return notes
    }

    /// What the run leaves out, and what a topic leaves out of the run.
    private func omissions(in topic: Topic) -> [String] {
        let missing: [String] = messages.indices.flatMap { message in
            messages[message].receivers.filter {
                arrival(of: message, at: $0) == nil && !isLost(.receive(message), at: $0)
            }.map { "\(messages[message].name) at \(processes[$0])" }
        }
        var notes: [String] =
            missing.isEmpty ? [] : ["What no line receives does not arrive: \(missing.listed)."]
        if [.fifo, .causal, .sequencer, .isis].contains(topic) {
            if multicasts.count < messages.count, isOneGroup || topic == .isis {
                notes.append("The protocol sees only the multicasts.")
            }
            if events.contains(where: { [.deliver, .buffer].contains($0.statement.verb) }) {
                notes.append(
                    "The first line with a message is its arrival, and the protocol decides when to deliver it."
                )
            }
        } else if topic == .snapshot, text.explores("snapshots") || text.rule != nil {
            notes.append(
                "The run is solved as typed. A search needs a started snapshot with missing markers, and no crash or drop."
            )
        } else if [.lamport, .vector, .cuts].contains(topic) {
            if !multicasts.isEmpty { notes.append("A multicast is one send event.") }
            if !events.allSatisfy(\.isCounted) {
                notes.append(
                    "Markers, other protocol messages, later deliveries, views and crashes are not counted.")
            }
        }
        return notes
    }

    private func solveAsTyped(_ topic: Topic) throws -> Solution.Section {
        switch topic {
        case .lamport: try ClockSolver(self).lamportSection()
        case .vector: try ClockSolver(self).vectorSection()
        case .cuts: try CutSolver(self).section()
        case .snapshot: try SnapshotSolver(self).section
        case .order: try OrderChecker(self).section()
        case .fifo where ordersByChannel: ChannelOrderSolver(self, rule: .fifo).section
        case .causal where ordersByChannel: ChannelOrderSolver(self, rule: .causal).section
        case .fifo, .causal: HoldBackSolver(self, isCausal: topic == .causal).section
        case .sequencer: SequencerSolver(self).section
        case .isis: ISISSolver(self).section
        case .paxos, .rounds, .liveness, .flp:
            preconditionFailure("\(topic) is not a topic of a run of messages")
        }
    }
}
