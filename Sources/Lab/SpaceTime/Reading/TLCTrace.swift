/// Reads a trace of the model checker TLC whose states have the variables `Host` and `Clock`:
///
///     State 2: <SendMsg line 118, col 3 to line 128, col 32 of module EWD998>
///     /\ Host = n6
///     /\ Clock = "{\"n1\":0,\"n6\":1}"
///
/// The action is the event. All else that TLC prints is expected, and not remarked on.
enum TLCTrace {
    private static let host = "/\\ Host = "
    private static let clock = "/\\ Clock = "

    static func isOne(_ lines: ArraySlice<SavedText.Line>) -> Bool {
        lines.contains { $0.text.utf8.starts(with: clock.utf8) }
    }

    static func events(in lines: ArraySlice<SavedText.Line>) throws(RunFault) -> LoggedEvents {
        var found = LoggedEvents()
        for start in lines.indices where lines[start].text.hasPrefix("State ") {
            let variables = lines[(start + 1)...].prefix { !$0.isBlank && !$0.text.hasPrefix("State ") }
            guard let stamp = variables.first(where: { $0.text.hasPrefix(clock) }) else { continue }
            guard let process = variables.first(where: { $0.text.hasPrefix(host) }) else {
                throw RunFault(at: lines[start].origin, "this state has a Clock and no Host")
            }
            let text = value(stamp, behind: clock)
            guard let clock = WrittenClock(text) else {
                throw RunFault(at: stamp.origin, WrittenClock.refusal(text))
            }
            // Nobody has taken a step to the first state.
            guard clock.entries.contains(where: { $0.count > 0 }) else { continue }
            let action = lines[start].text.drop { $0 != "<" }.dropFirst().prefix { $0 != " " && $0 != ">" }
            found.events.append(
                LoggedEvent(
                    process: value(process, behind: host), clock: clock, text: String(action),
                    origin: stamp.origin,
                    fields: variables.filter { $0.origin != stamp.origin && $0.origin != process.origin }
                        .map { $0.text.hasPrefix("/\\ ") ? String($0.text.dropFirst(3)) : $0.trimmed }))
        }
        return found
    }

    /// Without the quotes of a string.
    private static func value(_ line: SavedText.Line, behind name: String) -> String {
        let text = String(trimming: line.text.utf8.dropFirst(name.utf8.count))
        return text.count > 1 && text.hasPrefix("\"") && text.hasSuffix("\"")
            ? String(text.dropFirst().dropLast()) : text
    }
}
