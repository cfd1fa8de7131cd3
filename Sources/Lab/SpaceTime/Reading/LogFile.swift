/// One log for ShiViz: how it is read, and the executions in it.
///
/// A file may say how it is read: its first line is then the expression for an event, and its second that for
/// what stands between executions, or empty.
struct LogFile {
    struct Execution {
        /// Empty where it has none.
        let name: String
        let lines: ArraySlice<SavedText.Line>
    }

    let name: String
    /// At least one.
    private(set) var executions: [Execution] = []
    private let expression: LogExpression?

    /// What `asked` says goes before what the file says.
    init(_ text: SavedText, _ asked: RunReader) throws(RunFault) {
        func compiled(
            _ given: String?, _ option: String, _ line: SavedText.Line?, needing groups: [String] = []
        ) throws(RunFault) -> LogExpression? {
            if let given { return try LogExpression(given, needing: groups, isOfFile: false, place: option) }
            guard let line else { return nil }
            return try LogExpression(line.trimmed, needing: groups, isOfFile: true, place: "\(line.origin)")
        }
        name = text.name
        var lines = text.lines[...]
        let head = lines.first.map(LogExpression.isExpression) == true ? lines.popFirst() : nil
        expression = try compiled(
            asked.expression, "the expression", head, needing: ["host", "clock", "event"])
        if head == nil, lines.first?.isBlank == true,
            lines.dropFirst().first?.text.contains("(?<trace>") == true
        {
            lines.removeFirst()
        }
        let second =
            lines.startIndex == 1 && Self.beginsWithDelimiter(lines, expression) ? lines.popFirst() : nil
        if let delimiter = try compiled(asked.delimiter, "the delimiter", second) {
            executions = Self.split(lines, by: delimiter.name)
        } else {
            executions = Self.split(lines, by: Self.usualName)
            if lines.contains(where: { Self.usualName($0) != nil }), isOneExecution(lines) { executions = [] }
        }
        if executions.isEmpty { executions = [Execution(name: "", lines: lines)] }
    }

    /// Many leave out the second line, and the log begins there.
    private static func beginsWithDelimiter(_ lines: ArraySlice<SavedText.Line>, _ expression: LogExpression?)
        -> Bool
    {
        guard let line = lines.first, !line.isBlank else { return false }
        if line.text.contains("(?<trace>") { return true }
        guard usualName(line) == nil, expression?.begins(lines.prefix(20)) != true,
            let delimiter = try? LogExpression(line.trimmed, isOfFile: true, place: "")
        else { return false }
        return lines.dropFirst().contains { delimiter.name(delimitedBy: $0) != nil }
    }

    /// Of a line such as `=== second try ===`, as GoVector writes it and ShiViz proposes it.
    private static func usualName(_ line: SavedText.Line) -> String? {
        guard line.text.utf8.starts(with: "=== ".utf8), line.trimmed.hasSuffix(" ===") else { return nil }
        return String(trimming: line.trimmed.utf8.dropFirst(3).dropLast(3))
    }

    /// Whether what looks like delimiters are the texts of events: each belongs to a timestamp, and nobody
    /// counts from 1 twice.
    private func isOneExecution(_ lines: ArraySlice<SavedText.Line>) -> Bool {
        guard !TLCTrace.isOne(lines), let found = try? events(in: lines), found.passedOver.isEmpty else {
            return false
        }
        let firsts = found.events.filter { event in event.clock.entries.contains { $0 == (event.process, 1) }
        }
        return Set(firsts.map(\.process)).count == firsts.count
    }

    /// Without those that can hold no event, as what stands before the first delimiter mostly does.
    private static func split(_ lines: ArraySlice<SavedText.Line>, by name: (SavedText.Line) -> String?)
        -> [Execution]
    {
        var executions: [Execution] = []
        var current = (name: "", start: lines.startIndex)
        for place in lines.indices {
            guard let next = name(lines[place]) else { continue }
            executions.append(Execution(name: current.name, lines: lines[current.start..<place]))
            current = (next, place + 1)
        }
        executions.append(Execution(name: current.name, lines: lines[current.start...]))
        return executions.filter { $0.lines.contains { $0.text.utf8.contains(UInt8(ascii: "{")) } }
    }

    private func events(in lines: ArraySlice<SavedText.Line>) throws(RunFault) -> LoggedEvents {
        guard let expression else { return try LogLayout.events(in: lines) }
        return try expression.events(in: lines)
    }

    /// At least one.
    func events(of execution: Execution) throws(RunFault) -> LoggedEvents {
        let found = try events(in: execution.lines)
        guard found.events.isEmpty else { return found }
        guard let first = execution.lines.first(where: { !$0.isBlank }) else {
            throw RunFault("\(name) holds no event")
        }
        let reason =
            expression == nil
            ? "no line has a process with its vector timestamp, such as anna {\"anna\":2, \"bob\":1}"
            : "the expression finds no event"
        throw RunFault(at: first.origin, "from \(first.quoted) on, \(reason)")
    }
}
