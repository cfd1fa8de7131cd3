import TextForms

/// Reads histories in the forms in which they are found:
///
///     0 invoke write 3                                   a line an event: process, kind, function, [key,] value
///     INFO  jepsen.util - 0	:invoke	:write	3          Jepsen's log
///     {:process 0, :type :invoke, :f :put, :key "k", :value "3"}
///     #jepsen.history.Op{:index 0, :process 0, :type :invoke, :f :put, :value ["k" "3"]}
///     {"process": 0, "type": "invoke", "f": "put", "key": "k", "value": "3"}
///     [0 :invoke :write 3]                               a vector, with the parts of a line
///     [{…} {…}]   [{…}, {…}]                             all events in one vector or array
///
/// What begins with a bracket may take several lines. Empty lines and those that begin with `#` or `;` are passed
/// over, and so is what Jepsen's `:nemesis` did, which is no process of the history. `nil` is the absence of a value; a
/// value in brackets, such as `[1 2]`, is one value, or a key and a value: see `Keys`.
public struct HistoryReader {
    /// Whether operations have keys: by name, before the value in lines without names for their parts, or as the first of a
    /// value of two.
    public enum Keys: Hashable, Sendable {
        /// As the operations themselves show it.
        case recognized
        case always
        case never
    }

    private let keys: Keys

    public init(keys: Keys) { self.keys = keys }

    /// With `false`, as the operations themselves show it.
    public init(hasKeys: Bool) { self.init(keys: hasKeys ? .always : .recognized) }

    /// Throws `HistoryError` with the number of the line that is no event, or when there is no operation at all.
    public func read(_ text: String) throws -> History {
        do { return try history(in: text) } catch let error as FormError {
            throw HistoryError(line: error.line, error.message)
        }
    }

    private func history(in text: String) throws -> History {
        var reader = FormReader(text)
        var events: [WrittenEvent] = []
        while true {
            reader.skipBlanks()
            if reader.isAtEnd { break }
            let line = reader.line
            switch reader.first {
            case "[", "(": try add(reader.parts(), line, to: &events)
            case "{": try add(reader.form(), line, to: &events)
            case "#" where reader.isAtTag(of: "[({"): try add(reader.form(), line, to: &events)
            case "#", ";": _ = reader.restOfLine()
            default: try add(plain: reader.restOfLine(), line, to: &events)
            }
        }
        guard !events.isEmpty else { throw HistoryError(line: nil, "there is no operation in it") }
        return try KeyedEvents(events, keys).history()
    }

    private func add(plain text: String, _ line: Int, to events: inout [WrittenEvent]) throws {
        try atLine(line) {
            var reader = FormReader(Self.withoutLog(text))
            var tokens: [Form] = []
            while let token = try reader.form() { tokens.append(token) }
            guard reader.isAtEnd else {
                throw HistoryError(line: nil, "\"\(reader.restOfLine())\" begins no event")
            }
            if let event = try event(tokens, line) { events.append(event) }
        }
    }

    /// A log puts words of its own, such as a time and a thread, before an event, which begins with a process and a kind.
    private static func withoutLog(_ line: String) -> String {
        func isProcess(_ word: Substring) -> Bool {
            Int(word) != nil || word == ":nemesis" || word == "nemesis"
        }
        let words = line.split(whereSeparator: \.isWhitespace)
        guard let first = words.first, !isProcess(first) else { return line }
        for (word, next) in zip(words, words.dropFirst())
        where isProcess(word) && HistoryEvent.Kind(rawValue: String(next.drop { $0 == ":" })) != nil {
            return String(line[word.startIndex...])
        }
        return line
    }

    /// A vector of events, or one event as a vector.
    private func add(
        _ parts: [(line: Int, form: Form)], _ line: Int, to events: inout [WrittenEvent]
    ) throws {
        let isEvent = parts.contains { part in
            switch part.form {
            case .list, .map: false
            default: true
            }
        }
        if isEvent {
            try atLine(line) {
                if let event = try event(parts.map(\.form), line) { events.append(event) }
            }
        } else {
            for part in parts { try add(part.form, part.line, to: &events) }
        }
    }

    private func add(_ form: Form?, _ line: Int, to events: inout [WrittenEvent]) throws {
        try atLine(line) {
            let event: WrittenEvent?
            switch form {
            case .map(let fields)?: event = try named(fields, line)
            case .list(let parts)?: event = try self.event(parts, line)
            default: throw HistoryError(line: nil, "an event is a map or a vector")
            }
            if let event { events.append(event) }
        }
    }

    /// What is thrown names that line.
    private func atLine(_ line: Int, _ body: () throws -> Void) throws {
        do { try body() } catch let error as HistoryError {
            throw HistoryError(line: line, error.message)
        } catch let error as FormError { throw HistoryError(line: line, error.message) }
    }

    private func event(_ parts: [Form], _ line: Int) throws -> WrittenEvent? {
        if parts.first == .word("nemesis") { return nil }
        guard parts.count >= 3 else {
            throw HistoryError(line: nil, "an event is a process, a kind and a function")
        }
        var event = WrittenEvent(
            line: line, process: try process(parts[0]), kind: try kind(parts[1]),
            function: parts[2].text ?? "nil", isMap: false, key: nil, values: Array(parts.dropFirst(3)))
        event.bracketComparedValues()
        return event
    }

    private func named(_ parts: [Form], _ line: Int) throws -> WrittenEvent? {
        var fields: [String: Form] = [:]
        for index in stride(from: 0, to: parts.count, by: 2) {
            let name = parts[index].text ?? "nil"
            guard fields.updateValue(parts[index + 1], forKey: name) == nil else {
                throw HistoryError(line: nil, "\"\(name)\" stands twice")
            }
        }
        func field(_ name: String) throws -> Form {
            guard let form = fields[name] else { throw HistoryError(line: nil, "no \"\(name)\"") }
            return form
        }
        if try field("process").text == "nemesis" { return nil }
        return WrittenEvent(
            line: line, process: try process(field("process")), kind: try kind(field("type")),
            function: try field("f").text ?? "nil", isMap: true, key: fields["key"]?.text,
            values: fields["value"].map { [$0] } ?? [])
    }

    private func process(_ form: Form) throws -> Int {
        guard let text = form.text, let process = Int(text), process >= 0 else {
            throw HistoryError(line: nil, "\"\(form.text ?? "nil")\" is no process: a number from 0")
        }
        return process
    }

    private func kind(_ form: Form) throws -> HistoryEvent.Kind {
        guard let kind = form.text.flatMap({ HistoryEvent.Kind(rawValue: $0.lowercased()) }) else {
            throw HistoryError(line: nil, "\"\(form.text ?? "nil")\" is not invoke, ok, fail or info")
        }
        return kind
    }
}
