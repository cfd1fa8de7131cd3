/// Reads one execution out of logs for ShiViz, as GoVector, JVector and others write them: one log for each
/// process, or one for all.
struct ShiVizReader {
    let title: String
    let journals: [ProcessJournal]
    let remarks: [String]

    init(_ texts: [SavedText], _ asked: RunReader) throws(RunFault) {
        let files = try texts.map { text throws(RunFault) in try LogFile(text, asked) }
        let names = files.map { $0.executions.map(\.name) }.max { $0.count < $1.count } ?? []
        let chosen = try Self.place(of: asked.execution, among: names)
        var events: [LoggedEvent] = []
        var remarks = Remarks()
        var said = names.count > 1 ? ["this is execution \(chosen + 1) of \(Self.list(names))"] : []
        for file in files {
            // Each process names an execution by its own clock, so that names decide only where places
            // cannot.
            let execution =
                file.executions.count == names.count
                ? file.executions[chosen] : file.executions.first { $0.name == names[chosen] }
            guard let execution else {
                said.append("\(file.name) is passed over: it has fewer executions, and none of this name")
                continue
            }
            let found = try file.events(of: execution)
            events += found.events
            for line in found.passedOver {
                remarks.add(.passedOver, at: line.origin, "passed over, as it is of no event: \(line.quoted)")
            }
        }
        journals = try StampedRun(events).journals(&remarks)
        title =
            files.map(\.name).joined(separator: ", ") + (names[chosen].isEmpty ? "" : ": \(names[chosen])")
        self.remarks = said + remarks.sentences
    }

    private static func place(of execution: String?, among names: [String]) throws(RunFault) -> Int {
        guard let execution else { return 0 }
        if let number = Int(execution), (1...names.count).contains(number) { return number - 1 }
        guard let place = names.firstIndex(of: execution) else {
            throw RunFault("there is no execution \"\(execution)\" among \(list(names))")
        }
        return place
    }

    private static func list(_ names: [String]) -> String {
        let named = names.enumerated().filter { !$1.isEmpty }.map { "\($0 + 1) \"\($1)\"" }
        let shown = named.prefix(10) + (named.count > 10 ? ["…"] : [])
        return "\(names.count)" + (named.isEmpty ? "" : ": \(shown.joined(separator: ", "))")
    }
}
