import GlobalSnapshot

extension SnapshotContinuations {
    func section() throws -> Solution.Section {
        let isFlawed: Bool = run.text.rule(of: .snapshot) != nil
        let search = OutcomeSearch(self, limit: run.text.searchLimit, stopsAtFirst: isFlawed)
        var sketch = Sketch(run, namesAll: true) { if case .marker = $0 { true } else { $0 == .snapshot } }
        for (index, event) in run.events.enumerated() {
            if event.action == .snapshot { sketch.steps[index].given.append("snapshot") }
            guard case .marker(let sender) = event.action else { continue }
            if let start = event.causes.first {
                sketch.arrows.append(
                    .init(start: start, receiver: event.process, end: index, kind: .marker, given: ""))
            } else {
                sketch.steps[index].given.append("marker from \(run.processes[sender])")
            }
        }
        var assumptions: String = """
            Channels are reliable\(run.text.rule == .fifoChannels ? "" : " and FIFO"). Markers that the run does not show arrive at any possible \
            point, but a process with a typed snapshot or marker records its state there. Messages that no \
            line receives arrive after their receiver's last event.
            """
        if run.events.allSatisfy({ $0.statement.time == nil }) {
            assumptions +=
                " The run has no times (\"at 5\"), so only causality limits how early a marker arrives."
        }
        return Solution.Section(
            topic: .snapshot, assumptions: assumptions + SnapshotSolver.defaults(of: run),
            answers: isFlawed
                ? [
                    search.counterexample(
                        scope: "The search covers the typed events with all arrivals of the missing markers.",
                        run: written)
                ] : try answers(search),
            sketch: sketch)
    }

    private func answers(_ search: OutcomeSearch<Self>) throws -> [Solution.Answer] {
        guard !search.found.isEmpty || !search.isComplete else {
            throw RunError(
                run.events.first { $0.action == .snapshot }?.statement.line,
                """
                wherever the missing markers arrive, a message or a marker is out of order; Chandy–Lamport \
                needs FIFO channels, unless you add "without: fifo-channels"
                """)
        }
        func summary(_ question: String, _ value: (State) -> String) -> Solution.Answer {
            let values: [String] = Set(search.found.map { value($0.state) }).sorted {
                $0.sortKey < $1.sortKey
            }
            guard search.isComplete else {
                return .init(
                    question, (values + ["unknown (incomplete)"]).joined(separator: " or "), search.coverage)
            }
            return .init(
                question, values.joined(separator: " or "),
                values.count == 1
                    ? "It is the same wherever the markers arrive."
                    : "It depends on where the markers arrive.")
        }
        return run.processes.indices.map { process in
            summary("State of \(run.processes[process])") { recordedState(of: process, in: $0) }
        }
            + topology.channels.map { channel in
                summary("Channel \(run.name(channel))") { contents(of: channel, in: $0) }
            }
            + [
                search.answer(
                    "Possible snapshots", "Channels that a snapshot does not name are empty.", run: written),
                SnapshotSolver.markerCount(in: topology),
            ]
    }
}

extension TypedRun {
    func name(_ channel: ChannelID) -> String {
        "\(processes[channel.from.index])→\(processes[channel.to.index])"
    }

    /// The state of a process after some of its events and further messages: as typed, as a balance, or by its last event.
    func state(of process: Int, after earlier: [Int], receiving extra: [Int] = []) -> String {
        let suffix: String = extra.isEmpty ? "" : ", then receiving \(names(extra))"
        let typed: String? = (earlier.compactMap { events[$0].state }.last ?? initialStates[process]).map {
            $0 + suffix
        }
        guard let balances = initial[.balance] else {
            return typed
                ?? (earlier.last { events[$0].isCounted }.map { "after \(events[$0].name)" } ?? "initial")
                + suffix
        }
        var balance: Int = balances[process] ?? 0
        for action in earlier.map({ events[$0].action }) + extra.map(Action.receive) {
            if case .send(let number) = action {
                balance -= (messages[number].amount ?? 0) * messages[number].receivers.count { $0 != process }
            } else if case .receive(let number) = action, messages[number].sender != process {
                balance += messages[number].amount ?? 0
            }
        }
        return "\(balance)" + (typed.map { ", \($0)" } ?? "")
    }
}
