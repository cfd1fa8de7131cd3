/// Reads what is there of one run: the journals of its processes, logs for ShiViz, or the run as the
/// laboratory's JSON.
package struct RunReader: Sendable {
    /// For logs: a regular expression with the groups `host`, `clock` and `event`, as ShiViz takes it. Nil:
    /// that of a file's first line, or the layout that its lines show.
    package var expression: String?
    /// For logs: a regular expression for what stands between two executions, whose group `trace` names the
    /// next.
    package var delimiter: String?
    /// For logs: the name of an execution, or its number from 1. Nil: the first.
    package var execution: String?

    package init(expression: String? = nil, delimiter: String? = nil, execution: String? = nil) {
        self.expression = expression
        self.delimiter = delimiter
        self.execution = execution
    }

    /// The run, and a sentence for what the files hold and it does not; these also end its summary. Throws
    /// `RunFault` with the file and the line that do not belong.
    ///
    /// - Parameter files: with the names by which people know them.
    package func read(_ files: [(name: String, text: String)]) throws(RunFault) -> (
        run: SpaceTimeRun, remarks: [String]
    ) {
        guard !files.isEmpty else { throw RunFault("there is no file") }
        let texts = files.map { SavedText($0.text, named: $0.name) }
        if let empty = texts.first(where: { $0.lines.allSatisfy(\.isBlank) }) {
            throw RunFault("\(empty.name) holds no event")
        }
        let areJSON = texts.map { expression == nil && Self.isJSON($0) }
        var (title, journals, remarks): (String, [ProcessJournal], [String])
        if areJSON.contains(true) {
            for (file, isJSON) in zip(files, areJSON) where isJSON {
                guard let run = try SpaceTimeRun(json: file.text, from: file.name) else { continue }
                guard files.count == 1 else { throw RunFault("\(file.name) is a whole run: name it alone") }
                try refuseWhatIsForLogs(file.name)
                return (run, [])
            }
            guard !areJSON.contains(false) else {
                throw RunFault("journals and logs for ShiViz do not go together")
            }
            try refuseWhatIsForLogs(files[0].name)
            let reader = try JournalReader(texts)
            (title, journals, remarks) = (reader.title, reader.journals, reader.remarks.sentences)
        } else {
            let logs = try ShiVizReader(texts, self)
            (title, journals, remarks) = (logs.title, logs.journals, logs.remarks)
        }
        var run = try SpaceTimeRun(title, merging: journals)
        run.summary += remarks
        return (run, remarks)
    }

    private func refuseWhatIsForLogs(_ file: String) throws(RunFault) {
        guard delimiter != nil || execution != nil else { return }
        throw RunFault("\(file) is no log for ShiViz, and only those have several executions")
    }

    /// The first event of a log may be an object of JSON too, but a timestamp follows it.
    private static func isJSON(_ text: SavedText) -> Bool {
        let first = Array(text.lines.lazy.filter { !$0.isBlank && !JournalEntry.isComment($0) }.prefix(2))
        guard let line = first.first, line.trimmed.hasPrefix("{"), !LogExpression.isExpression(line) else {
            return false
        }
        return first.count < 2 || StampedLine(first[1])?.isBare != true
    }
}

extension SpaceTimeRun {
    /// Reads the journals of a run, logs for ShiViz in its default format, or a run as JSON.
    public init(reading files: [(name: String, text: String)]) throws(RunFault) {
        self = try RunReader().read(files).run
    }
}
