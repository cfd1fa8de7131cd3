import TextForms

/// The events of a history, each with its key and its value apart.
struct KeyedEvents {
    private let events: [WrittenEvent]
    private let hasKeys: Bool
    private let hasVersions: Bool
    private let doubtfulPair: String?

    /// Throws `HistoryError` where it cannot be told whether the operations have keys.
    init(_ events: [WrittenEvent], _ keys: HistoryReader.Keys) throws {
        self.events = events
        let evidence = keys == .recognized ? KeyEvidence(events) : nil
        let hasKeys = try evidence?.hasKeys() ?? (keys == .always)
        self.hasKeys = hasKeys
        hasVersions =
            keys != .never
            && events.contains {
                $0.kind == .invoke && $0.role == .asks
                    && (hasKeys ? $0.keyAndValue.value : $0.values.first)?.isUnknownVersion == true
            }
        doubtfulPair = evidence?.doubtfulPair?.values.first?.text
    }

    /// What a process has begun.
    private struct Begun {
        let key: String?
        /// Under a name of its own, so that the values beside it are values.
        let isNamed: Bool
    }

    /// Throws `HistoryError` where a process does what it cannot, and where an operation has no key while others have.
    func history() throws -> History {
        var begun: [Int: Begun] = [:]
        var history = try History(
            try events.map { event in
                let begunBefore = event.kind == .invoke ? nil : begun[event.process]
                let isSplit = hasKeys && begunBefore?.isNamed != true
                let (key, value) = isSplit ? event.keyAndValue : (nil, event.values.first)
                try check(event, key, begunBefore)
                if event.kind == .invoke {
                    begun[event.process] = Begun(key: key, isNamed: event.key != nil)
                }
                return (
                    event.line,
                    HistoryEvent(
                        process: event.process, kind: event.kind, function: event.function, key: key,
                        value: (hasVersions ? value?.pair?.second ?? value : value)?.text)
                )
            })
        try history.leaveOutReadsWithoutKey()
        history.doubtfulPair = doubtfulPair
        return history
    }

    private func check(_ event: WrittenEvent, _ key: String?, _ begun: Begun?) throws {
        // Behind the value of what failed, or has no known end, a log says why.
        guard event.kind == .invoke || event.kind == .ok else { return }
        let wanted = hasKeys ? 2 : 1
        guard event.values.count <= wanted else {
            throw HistoryError(
                line: event.line, "\"\(event.values[wanted].text ?? "nil")\" is one part too many")
        }
        if let key, let other = begun?.key, other != key {
            throw HistoryError(
                line: event.line,
                "process \(event.process) ends \(event.function) of key \(key) but began that of key \(other)"
            )
        }
    }
}
