// Runs as text, so that the solver can read every run that a search finds.

extension String {
    var quotedIfNeeded: String { contains(where: " :=,;()[]{}".contains) ? "\"\(self)\"" : self }
}

extension Double {
    var timeText: String { self == rounded() ? "\(Int(self))" : "\(self)" }
}

extension Statement {
    /// The event without its process and its time.
    var text: String {
        var parts: [String] = name.map { [$0.quotedIfNeeded, "="] } ?? []
        parts.append(verb == .input ? "wants" : verb.rawValue)
        if verb != .local { parts += words.map(\.quotedIfNeeded) }
        if let to { parts += ["to", to.map(\.quotedIfNeeded).listed] }
        if let from { parts += ["from", from.map(\.quotedIfNeeded).listed] }
        return parts.joined(separator: " ")
    }
}

extension RunText {
    func lines(of keys: [Setting.Key]) -> [String] { settings.filter { keys.contains($0.key) }.map(\.text) }
}

extension TypedRun {
    func written(_ index: Int) -> String {
        var statement: Statement = events[index].statement
        if case .send(let message) = events[index].action, statement.to == nil, !messages[message].isMulticast
        {
            statement.to = messages[message].receivers.map { processes[$0] }
        }
        return statement.text + (events[index].state.map { "; state \($0)" } ?? "")
    }

    var writtenRows: [[String]] { processes.indices.map { events(of: $0).map(written) } }

    /// A run with the initial values of this one, and with `rows` as the events of its processes.
    func written(rows: [[String]], showing topic: Topic, adding observer: String? = nil) -> String {
        let names: [String] = processes + [observer].compactMap { $0 }
        var lines: [String] =
            ["show: \(topic)", "processes: \(names.map(\.quotedIfNeeded).listed)"]
            + text.lines(of: [.channels, .without])
        for (name, row) in zip(names, rows) {
            let given: [String] = text.statements.filter { $0.process.isSame(as: name) }.prefix {
                !$0.verb.isEvent
            }.map(\.text)
            if !(given + row).isEmpty {
                lines.append("\(name.quotedIfNeeded): \((given + row).joined(separator: "; "))")
            }
        }
        return lines.joined(separator: "\n")
    }
}
