import TextForms

extension SpaceTimeRun {
    /// One object: `title`, `command`, `isKept`, `processes`, `events`, `messages`, `cuts`, `summary`,
    /// `notes`, and `lines`, in which messages are drawn. They refer to each other by their places, from 0.
    public var json: String {
        let lines = MessageLines(self)
        return JSONText.object([
            ("title", JSONText.string(title)), ("command", command.map { JSONText.string($0) } ?? "null"),
            ("isKept", isKept.map { $0 ? "true" : "false" } ?? "null"),
            ("processes", JSONText.array(processes.map { JSONText.string($0) })),
            ("events", JSONText.array(events.map(\.json))),
            ("messages", JSONText.array(zip(messages, lines.places).map { $0.json(line: $1) })),
            ("cuts", JSONText.array(cuts.map(\.json))),
            ("summary", JSONText.array(summary.map { JSONText.string($0) })), ("notes", notes.json),
            ("lines", JSONText.array(lines.lines.map(\.json))),
        ])
    }
}

extension SpaceTimeRun.Event {
    fileprivate var json: String {
        JSONText.object([
            ("process", "\(process)"), ("kind", JSONText.string(kind.rawValue)),
            ("sentence", JSONText.string(sentence)),
            ("state", JSONText.string(state)),
            (
                "details",
                JSONText.array(
                    details.map {
                        JSONText.object([
                            ("title", JSONText.string($0.title)),
                            ("lines", JSONText.array($0.lines.map { JSONText.string($0) })),
                        ])
                    })
            ),
            ("outlook", outlook.map { JSONText.string($0.rawValue) } ?? "null"),
            ("received", JSONText.array(received.map(String.init))),
            ("sent", JSONText.array(sent.map(String.init))),
            ("clock", JSONText.array(clock.map(String.init))),
        ])
    }
}

extension SpaceTimeRun.Message {
    fileprivate func json(line: Int) -> String {
        JSONText.object([
            ("from", "\(from)"), ("to", "\(to)"), ("kind", JSONText.string(kind.rawValue)),
            ("label", JSONText.string(label)), ("sentBy", "\(sentBy)"),
            ("receivedBy", JSONText.number(receivedBy)), ("line", "\(line)"),
        ])
    }
}

extension MessageLines.Line {
    fileprivate var json: String {
        JSONText.object([
            ("name", JSONText.string(name)), ("phase", JSONText.string(phase)),
            ("style", JSONText.string(style)),
        ])
    }
}

extension SpaceTimeRun.Cut {
    fileprivate var json: String {
        JSONText.object([
            ("name", JSONText.string(name)), ("events", JSONText.array(events.map(String.init))),
            ("note", JSONText.string(note)), ("isConsistent", isConsistent ? "true" : "false"),
            ("underWay", JSONText.array(underWay.map(String.init))),
            ("uncaused", JSONText.array(uncaused.map(String.init))),
        ])
    }
}
