/// A regular expression with named groups, read as a browser reads it for ShiViz: `^` and `$` are the ends of
/// lines, and `\w` and `\d` are of ASCII.
struct LogExpression {
    private typealias Pattern = Regex<AnyRegexOutput>

    private let anywhere: Pattern
    /// For one that a file brings along, which is about whole lines.
    private let wholeLines: Pattern?

    static func isExpression(_ line: SavedText.Line) -> Bool {
        ["(?<host>", "(?<clock>", "(?<event>"].contains(where: line.text.contains)
    }

    /// `place` says in a fault where it stands.
    init(_ text: String, needing groups: [String] = [], isOfFile: Bool, place: String) throws(RunFault) {
        func pattern(_ text: String) throws(RunFault) -> Pattern {
            do {
                return try Pattern(text).anchorsMatchLineEndings().asciiOnlyWordCharacters().asciiOnlyDigits()
                    .wordBoundaryKind(.simple).matchingSemantics(.unicodeScalar)
            } catch { throw RunFault("\(place): this is no regular expression: \(error)") }
        }
        anywhere = try pattern(text)
        wholeLines = isOfFile ? try pattern("^(?:\(text))[ \\t]*$") : nil
        for group in groups where !anywhere.contains(captureNamed: group) {
            throw RunFault("\(place): the expression has no group (?<\(group)>…)")
        }
    }

    /// Nil where the line is no delimiter; otherwise what its group `trace` holds, if anything.
    func name(delimitedBy line: SavedText.Line) -> String? {
        guard !line.isBlank, let match = line.trimmed.firstMatch(of: wholeLines ?? anywhere) else {
            return nil
        }
        return String(trimming: (match["trace"]?.substring ?? "").utf8)
    }

    /// Whether an event begins in the first of these lines.
    func begins(_ lines: ArraySlice<SavedText.Line>) -> Bool {
        let text = lines.map(\.text).joined(separator: "\n")
        return text.firstMatch(of: anywhere).map { !text[..<$0.range.lowerBound].contains("\n") } ?? false
    }

    /// Throws where what is taken for a timestamp is none.
    func events(in lines: ArraySlice<SavedText.Line>) throws(RunFault) -> LoggedEvents {
        let text = lines.map(\.text).joined(separator: "\n")
        let found = try events(text.matches(of: wholeLines ?? anywhere), in: text, lines)
        guard wholeLines != nil, !found.passedOver.isEmpty else { return found }
        // Something else may have written into a line before the event.
        guard let more = try? events(text.matches(of: anywhere), in: text, lines) else { return found }
        return more.events.count > found.events.count ? more : found
    }

    private func events(_ matches: [Pattern.Match], in text: String, _ lines: ArraySlice<SavedText.Line>)
        throws(RunFault) -> LoggedEvents
    {
        var found = LoggedEvents()
        var counter = LineCounter(text, firstLine: lines.startIndex)
        var unseen = lines.startIndex
        for match in matches where !match.range.isEmpty {
            let first = counter.line(of: match.range.lowerBound)
            let stamped = match["clock"]?.range.map { counter.line(of: $0.lowerBound) } ?? first
            found.passedOver += lines[unseen..<max(unseen, first)].filter { !$0.isBlank }
            unseen = counter.line(of: text.utf8.index(before: match.range.upperBound)) + 1
            found.events.append(try event(match, at: lines[stamped].origin))
        }
        found.passedOver += lines[unseen...].filter { !$0.isBlank }
        return found
    }

    private func event(_ match: Pattern.Match, at origin: Origin) throws(RunFault) -> LoggedEvent {
        func group(_ name: String) -> String { String(trimming: (match[name]?.substring ?? "").utf8) }
        guard let clock = WrittenClock(group("clock")) else {
            throw RunFault(at: origin, WrittenClock.refusal("\"\(group("clock"))\""))
        }
        let others = match.output.compactMap(\.name).filter { !["host", "clock", "event"].contains($0) }
        return LoggedEvent(
            process: group("host"), clock: clock, text: group("event"), origin: origin,
            fields: others.map { "\($0): \(group($0))" })
    }
}

/// The lines of places in a text, found from the place that was asked for last.
private struct LineCounter {
    private let bytes: String.UTF8View
    private var place: String.Index
    private var line: Int

    init(_ text: String, firstLine: Int) { (bytes, place, line) = (text.utf8, text.startIndex, firstLine) }

    mutating func line(of next: String.Index) -> Int {
        let ends = bytes[min(place, next)..<max(place, next)].count { $0 == 0x0A }
        line += next < place ? -ends : ends
        place = next
        return line
    }
}
