import TextForms

/// An event of a log for ShiViz.
struct LoggedEvent {
    let process: String
    let clock: WrittenClock
    let text: String
    /// Of its timestamp.
    let origin: Origin
    /// What else the log says of it, as `name: value`.
    var fields: [String] = []
}

/// The events that a piece of a log holds, and its lines that are of none.
struct LoggedEvents {
    var events: [LoggedEvent] = []
    var passedOver: [SavedText.Line] = []
}

/// A vector timestamp as a log has it: `{"anna":2, "bob":1}`.
struct WrittenClock {
    let entries: [(process: String, count: Int)]

    /// Nil for any other text. TLC writes it within a string, with `\"`, and Python's `print` with `'`.
    init?(_ text: String) {
        let start = text.utf8.lazy.filter { !$0.isBlank }.prefix(2)
        let json =
            start.elementsEqual("{\\".utf8)
            ? text.replacing("\\\"", with: "\"")
            : start.elementsEqual("{'".utf8) ? text.replacing("'", with: "\"") : text
        var reader = FormReader(json)
        guard case .map(let parts)? = try? reader.form(), !parts.isEmpty else { return nil }
        reader.skipBlanks()
        guard reader.isAtEnd else { return nil }
        var entries: [(process: String, count: Int)] = []
        for place in stride(from: 0, to: parts.count, by: 2) {
            guard case .quoted(let process) = parts[place], let count = parts[place + 1].number, count >= 0
            else { return nil }
            entries.append((process, count))
        }
        self.entries = entries
    }

    func names(_ process: String) -> Bool { entries.contains { $0.process == process } }

    /// For a message.
    static func refusal(_ text: String) -> String {
        "\(text.prefix(60)) is no vector timestamp, such as {\"anna\":2, \"bob\":1}"
    }
}
