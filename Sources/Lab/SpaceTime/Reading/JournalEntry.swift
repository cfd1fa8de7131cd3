import TextForms

/// One line of a journal: an object of JSON. docs/guides/lab.md names its members.
struct JournalEntry {
    private static let members = [
        "run", "name", "process", "at", "event", "kind", "sent", "to", "label", "received", "cut",
        "completed",
    ]

    let run: String?
    let name: String
    let process: String
    let event: ProcessJournal.Event
    /// Members that mean nothing here.
    let others: [String]

    static func isComment(_ line: SavedText.Line) -> Bool {
        let text = line.text.utf8.drop(while: \.isBlank)
        return text.starts(with: "#".utf8) || text.starts(with: "//".utf8)
    }

    /// Throws for a member that is missing, misspelt or of the wrong kind.
    init(_ object: Form, at origin: Origin) throws(RunFault) {
        let fields = try Fields(object, origin)
        others = fields.names.filter { !Self.members.contains($0) }
        // Short names are too near to anything.
        let absent = Self.members.filter { $0.count > 3 && !fields.names.contains($0) }
        for other in others where other.count > 3 {
            guard let meant = NearestName.of(other.lowercased(), in: absent) else { continue }
            throw RunFault(at: origin, "there is no member \"\(other)\"; did you mean \"\(meant)\"?")
        }
        guard let name = try fields.text("name") else {
            throw fields.fault("name", "is missing: whose event is it?")
        }
        guard let sentence = try fields.text("event") else {
            throw fields.fault("event", "is missing: what happens?")
        }
        run = try fields.text("run")
        self.name = name
        process = try fields.text("process") ?? name
        event = ProcessJournal.Event(
            kind: try fields.kind(), sentence: sentence, at: try fields.time() ?? origin.line, origin: origin,
            sent: try fields.sendings(), received: try fields.texts("received") ?? [],
            cut: try fields.text("cut"),
            completed: try fields.text("completed"))
    }
}

/// The members of an object, each as what it must be. One that is `null` is not there.
private struct Fields {
    let names: [String]
    private let values: [Form]
    private let origin: Origin

    init(_ object: Form, _ origin: Origin) throws(RunFault) {
        guard case .map(let parts) = object else {
            throw RunFault(at: origin, "an event is an object of JSON")
        }
        let places = stride(from: 0, to: parts.count - 1, by: 2)
        names = places.map { parts[$0].text ?? "null" }
        values = places.map { parts[$0 + 1] }
        self.origin = origin
        for (place, name) in names.enumerated() where names[..<place].contains(name) {
            throw fault(name, "stands twice")
        }
    }

    func fault(_ name: String, _ words: String) -> RunFault { RunFault(at: origin, "\"\(name)\" \(words)") }

    private func value(_ name: String) -> Form? {
        names.firstIndex(of: name).flatMap { values[$0] == .none ? nil : values[$0] }
    }

    private func text(_ form: Form, of name: String) throws(RunFault) -> String {
        switch form {
        case .word(let text), .quoted(let text): return text
        default: throw fault(name, "is a string, not \(form.text ?? "null")")
        }
    }

    func text(_ name: String) throws(RunFault) -> String? {
        guard let form = value(name) else { return nil }
        return try text(form, of: name)
    }

    /// One, or an array.
    func texts(_ name: String) throws(RunFault) -> [String]? {
        guard let form = value(name) else { return nil }
        return try (form.items ?? [form]).map { part throws(RunFault) in try text(part, of: name) }
    }

    func kind() throws(RunFault) -> SpaceTimeRun.Event.Kind {
        let word = try text("kind") ?? "step"
        guard let kind = SpaceTimeRun.Event.Kind(rawValue: word) else {
            throw fault("kind", "is step, milestone, crash or violation, not \"\(word)\"")
        }
        return kind
    }

    func time() throws(RunFault) -> Int? {
        guard let word = try text("at") else { return nil }
        guard let time = Int(word) ?? Double(word).flatMap({ Int(exactly: $0.rounded(.down)) }) else {
            throw fault("at", "is a number of microseconds, not \"\(word)\"")
        }
        return time
    }

    func sendings() throws(RunFault) -> [ProcessJournal.Sending] {
        switch (try text("sent"), try texts("to")) {
        case (nil, nil), (nil, []?): return []
        case (nil, _?): throw fault("sent", "is missing beside \"to\": what is the message called?")
        case (_?, nil): throw fault("to", "is missing beside \"sent\": who is the message for?")
        case (let message?, let receivers?):
            let label = try text("label") ?? message
            return receivers.map { ProcessJournal.Sending(message: message, receiver: $0, label: label) }
        }
    }
}
