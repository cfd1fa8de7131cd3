/// Reads a log that comes without an expression, by the layout that most of its lines show:
///
///     anna {"anna":2}                                two lines for an event, the timestamp first or last
///     sends 5
///
///     [10:00] [/user/anna] {"anna":2} sends 5        one line
///
/// and traces of TLC.
struct LogLayout {
    /// None is blank.
    private let lines: [SavedText.Line]
    private let stamps: [StampedLine?]

    /// Throws for a line that is meant as a timestamp and is none.
    static func events(in lines: ArraySlice<SavedText.Line>) throws(RunFault) -> LoggedEvents {
        if TLCTrace.isOne(lines) { return try TLCTrace.events(in: lines) }
        let lines = lines.filter { !$0.isBlank }
        return try LogLayout(lines: lines, stamps: lines.map(StampedLine.init)).events()
    }

    private func events() throws(RunFault) -> LoggedEvents {
        let all = stamps.compactMap(\.self)
        // What happened may well quote a timestamp, so that only every second one is bare.
        if all.count(where: \.isBare) * 2 >= all.count { return try pairs(\.isBare) }
        if all.count(where: \.endsLine) * 2 >= all.count, all.count * 5 <= lines.count * 3 {
            return try pairs(\.endsLine)
        }
        return try singles()
    }

    private func pairs(_ isStamp: (StampedLine) -> Bool) throws(RunFault) -> LoggedEvents {
        let stamps = stamps.map { $0.flatMap { isStamp($0) ? $0 : nil } }
        var isUsed = stamps.map { $0 != nil }
        // A first line with a brace is a wrong timestamp, unless a right one follows it.
        let beginsWrong = !isUsed.prefix(2).contains(true) && lines.first.flatMap(Self.mistake) != nil
        let isStampFirst = isUsed.first == true || beginsWrong
        let step = isStampFirst ? 1 : -1
        var found = LoggedEvents()
        for (place, stamp) in stamps.enumerated() {
            guard let stamp else { continue }
            let hasText = lines.indices.contains(place + step) && !isUsed[place + step]
            if hasText { isUsed[place + step] = true }
            found.events.append(
                LoggedEvent(
                    process: stamp.process, clock: stamp.clock,
                    text: hasText ? lines[place + step].trimmed : "",
                    origin: lines[place].origin))
        }
        for place in lines.indices where !isUsed[place] {
            // Who was killed has left half a line.
            let breaksOff =
                place == lines.count - 1 && !found.events.isEmpty && !lines[place].text.contains("}")
            if !breaksOff, let mistake = Self.mistake(lines[place]) {
                throw RunFault(at: lines[place].origin, mistake)
            }
            found.passedOver.append(lines[place])
        }
        return found
    }

    /// What is wrong with a line that is one word and a brace; nil for any other line, and for a right one.
    private static func mistake(_ line: SavedText.Line) -> String? {
        let words = line.trimmed.split(maxSplits: 1, whereSeparator: \.isWhitespace)
        guard words.count == 2 else { return nil }
        let (process, rest) = (String(words[0]), String(trimming: words[1].utf8))
        guard rest.hasPrefix("{") else { return nil }
        guard let clock = WrittenClock(rest) else { return WrittenClock.refusal(rest) }
        return clock.names(process) ? nil : "\(process) is missing from its own timestamp"
    }

    private func singles() throws(RunFault) -> LoggedEvents {
        var found = LoggedEvents()
        let processes = Set(stamps.compactMap { $0?.process }).sorted()
        for (place, (line, stamp)) in zip(lines, stamps).enumerated() {
            guard let stamp else {
                let breaksOff = place == lines.count - 1 && !line.text.contains("}")
                if !breaksOff, processes.contains(where: { line.text.contains("{\"\($0)\"") }) {
                    throw RunFault(
                        at: line.origin,
                        "\(line.quoted) has no vector timestamp behind the name of its process")
                }
                found.passedOver.append(line)
                continue
            }
            let hasFields = !stamp.after.isEmpty && stamp.before != stamp.process
            found.events.append(
                LoggedEvent(
                    process: stamp.process, clock: stamp.clock,
                    text: stamp.after.isEmpty ? stamp.before : stamp.after,
                    origin: line.origin, fields: hasFields ? [stamp.before] : []))
        }
        return found
    }
}
