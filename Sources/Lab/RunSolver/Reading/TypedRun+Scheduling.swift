extension TypedRun {
    /// The event in which a process records its state.
    func recording(at process: Int) -> Int? {
        events(of: process).first {
            if case .marker = events[$0].action { true } else { events[$0].action == .snapshot }
        }
    }

    /// Finds an order in which every event follows its causes, or throws if the run has a cycle.
    mutating func scheduleEvents() throws {
        for index in events.indices { events[index].causes = try causes(of: index) }
        var waiting: [ArraySlice<Int>] = processes.indices.map { events(of: $0)[...] }
        var isDone: [Bool] = events.map { _ in false }
        // With one event per line, the order of the lines is the author's idea of time.
        let isChronological: Bool =
            Set(events.map(\.statement.line)).count == events.count
            || events.contains { $0.statement.time != nil }
        // By process and by event, the event with the highest time in its causal past.
        var (latest, latestByEvent): ([Int: Int], [Int: Int]) = ([:], [:])
        while schedule.count < events.count {
            let next: [Int] = waiting.compactMap(\.first).sorted()
            let ready: [Int] = next.filter { events[$0].causes.allSatisfy { isDone[$0] } }
            guard !ready.isEmpty else { throw cycle(from: next[0], waiting, isDone) }
            let earliest: Int =
                ready.min { events[$0].statement.time ?? -1 < events[$1].statement.time ?? -1 } ?? ready[0]
            for index in isChronological ? [earliest] : ready {
                let process: Int = events[index].process
                let past: [Int] =
                    [latest[process] ?? index, index] + events[index].causes.compactMap { latestByEvent[$0] }
                let cause: Int =
                    past.max { events[$0].statement.time ?? -1 < events[$1].statement.time ?? -1 } ?? index
                latest[process] = cause
                latestByEvent[index] = cause
                if let time = events[index].statement.time, events[cause].statement.time ?? time > time {
                    throw events[index].statement.error(
                        "this run is impossible: \(sentence(index)) at \(time.timeText), before \(sentence(cause))"
                    )
                }
                schedule.append(waiting[events[index].process].removeFirst())
                isDone[index] = true
            }
        }
    }

    private func cycle(from start: Int, _ waiting: [ArraySlice<Int>], _ isDone: [Bool]) -> RunError {
        func cause(_ index: Int) -> Int { events[index].causes.first { !isDone[$0] } ?? index }
        func blocker(_ index: Int) -> Int { waiting[events[cause(index)].process].first ?? index }
        var (path, index): ([Int], Int) = ([], start)
        while !path.contains(index) {
            path.append(index)
            index = blocker(index)
        }
        let steps: [String] = path.drop { $0 != index }.map { event in
            """
            \(sentence(cause(event))) only after \(sentence(blocker(event))) (line \
            \(events[blocker(event)].statement.line))
            """
        }
        return events[index].statement.error(
            "this run is impossible: \(sentence(index)) before it can be sent. \(steps.joined(separator: ", and "))"
        )
    }

    private func causes(of index: Int) throws -> [Int] {
        let statement: Statement = events[index].statement
        func arrived(_ message: Int, at process: Int) throws -> Int {
            guard let event = arrival(of: message, at: process) else {
                throw statement.error(
                    """
                    this run is impossible: \(sentence(index)), but \(processes[process]) never receives \
                    \(messages[message].name)
                    """
                )
            }
            return event
        }
        switch events[index].action {
        case .receive(let message):
            let sender: Int =
                try statement.from.map { try text.process($0[0], line: statement.line) }
                ?? messages[message].sender
            return [
                sender == messages[message].sender
                    ? messages[message].event : try arrived(message, at: sender)
            ]
        case .marker(let sender):
            guard let event = recording(at: sender) else {
                // The sender may get a marker that the run leaves out.
                if events.contains(where: { $0.action == .snapshot }), lost.isEmpty { return [] }
                throw statement.error(
                    "\(processes[sender]) sends no marker, because it neither starts a snapshot nor receives a marker"
                )
            }
            return [event]
        case .order(let message): return [try arrived(message, at: sequencer)]
        case .proposal(let message, let sender): return [try arrived(message, at: sender)]
        case .agreed(let message):
            guard group(of: message).contains(events[index].process) else {
                throw statement.error("\(messages[message].name) is not multicast to \(statement.process)")
            }
            return try messages[message].receivers.map {
                try first(.proposal(message, from: $0), at: messages[message].sender)
                    ?? arrived(message, at: $0)
            }
        case .local, .crash, .snapshot, .send, .deliver, .view: return []
        }
    }
}
