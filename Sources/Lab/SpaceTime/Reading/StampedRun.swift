/// Events with vector timestamps, and the messages that these imply: where an event knows something new of
/// another process, it has heard of it. The order of lines says nothing, as threads of one process write in
/// any order.
struct StampedRun {
    private struct Entry {
        let logged: LoggedEvent
        /// By process, in the order of `names`.
        let clock: [Int]
    }

    /// Those that have events, as they come, and then those that are only spoken of.
    private let names: [String]
    /// By process, in the order of its own count.
    private var entries: [[Entry]]

    /// Throws for a count that no process can have had.
    init(_ events: [LoggedEvent]) throws(RunFault) {
        var places: [String: Int] = [:]
        for name in events.map(\.process) + events.flatMap({ $0.clock.entries.map(\.process) })
        where places[name] == nil {
            places[name] = places.count
        }
        names = places.sorted { $0.value < $1.value }.map(\.key)
        entries = names.map { _ in [] }
        for event in events {
            var clock = [Int](repeating: 0, count: names.count)
            for (name, count) in event.clock.entries { clock[places[name, default: 0]] = count }
            let process = places[event.process, default: 0]
            guard clock[process] > 0 else {
                let reason =
                    event.clock.names(event.process)
                    ? "counts its events from 1, not 0" : "is missing from its own timestamp"
                throw RunFault(
                    at: event.origin, "\(event.process.isEmpty ? "\"\"" : event.process) \(reason)")
            }
            entries[process].append(Entry(logged: event, clock: clock))
        }
        for process in names.indices {
            entries[process].sort { $0.clock[process] < $1.clock[process] }
            for (first, next) in zip(entries[process], entries[process].dropFirst()) {
                let origin = next.logged.origin
                guard first.clock[process] < next.clock[process] else {
                    throw RunFault(
                        at: origin,
                        "\(names[process]) counts to \(next.clock[process]) again, \(origin.repeating(first.logged.origin))"
                    )
                }
                try check(next, knowsAllOf: first)
            }
        }
    }

    /// An event knows all that one knows which happened before it.
    private func check(_ later: Entry, knowsAllOf earlier: Entry) throws(RunFault) {
        guard let other = names.indices.first(where: { earlier.clock[$0] > later.clock[$0] }) else { return }
        let origin = later.logged.origin
        throw RunFault(
            at: origin,
            "this timestamp has \(later.clock[other]) for \(names[other]), and that of "
                + "\(earlier.logged.origin.named(from: origin)), which happened before it, has \(earlier.clock[other])"
        )
    }

    /// Throws for timestamps that no run gives.
    func journals(_ remarks: inout Remarks) throws(RunFault) -> [ProcessJournal] {
        var journals = zip(names, entries).map { name, entries in
            ProcessJournal(name: name, aliases: [name], events: entries.map { Self.event($0.logged) })
        }
        for receiver in names.indices {
            for place in entries[receiver].indices {
                for cause in try causes(of: place, at: receiver) {
                    let message = "\(cause.sender).\(cause.place).\(receiver).\(place)"
                    journals[cause.sender].events[cause.place].sent.append(
                        .init(message: message, receiver: names[receiver], label: "a message"))
                    journals[receiver].events[place].received.append(message)
                }
            }
            remarkOnMissingEvents(of: receiver, &remarks)
        }
        return journals.filter { !$0.events.isEmpty }
    }

    private static func event(_ logged: LoggedEvent) -> ProcessJournal.Event {
        ProcessJournal.Event(
            kind: .step, sentence: logged.text, at: logged.origin.line, origin: logged.origin,
            details: [SpaceTimeRun.Detail("in the log", ["\(logged.origin)"] + logged.fields)])
    }

    /// The last events of others that it has heard of and the event before it had not, without those of which it has heard by
    /// another of them.
    private func causes(of place: Int, at process: Int) throws(RunFault) -> [(sender: Int, place: Int)] {
        let entry = entries[process][place]
        var heard: [(sender: Int, place: Int)] = []
        for sender in names.indices where sender != process {
            let known = place > 0 ? entries[process][place - 1].clock[sender] : 0
            // A log may leave out events.
            guard entry.clock[sender] > known, let last = lastEvent(of: sender, upTo: entry.clock[sender]),
                entries[sender][last].clock[sender] > known
            else { continue }
            let cause = entries[sender][last]
            guard cause.clock[process] < entry.clock[process] else {
                let origin = entry.logged.origin
                throw RunFault(
                    at: origin,
                    "by their timestamps this event and that of \(cause.logged.origin.named(from: origin)) each happened before the other"
                )
            }
            try check(entry, knowsAllOf: cause)
            heard.append((sender, last))
        }
        return heard.filter { cause in
            let count = entries[cause.sender][cause.place].clock[cause.sender]
            return !heard.contains {
                $0.sender != cause.sender && entries[$0.sender][$0.place].clock[cause.sender] >= count
            }
        }
    }

    private func lastEvent(of process: Int, upTo count: Int) -> Int? {
        var (low, high) = (0, entries[process].count)
        while low < high {
            let middle = (low + high) / 2
            if entries[process][middle].clock[process] <= count { low = middle + 1 } else { high = middle }
        }
        return low > 0 ? low - 1 : nil
    }

    private func remarkOnMissingEvents(of process: Int, _ remarks: inout Remarks) {
        func remark(_ last: Int, _ next: Int, at entry: Entry) {
            let which =
                next == last + 1
                ? "event \(next) of \(names[process]) is"
                : "events \(last + 1) to \(next) of \(names[process]) are"
            remarks.add(.missingEvents, at: entry.logged.origin, "\(which) known here, and in no log")
        }
        var last = 0
        for entry in entries[process] {
            if entry.clock[process] - 1 > last { remark(last, entry.clock[process] - 1, at: entry) }
            last = entry.clock[process]
        }
        if let furthest = entries.joined().max(by: { $0.clock[process] < $1.clock[process] }),
            furthest.clock[process] > last
        {
            remark(last, furthest.clock[process], at: furthest)
        }
    }
}
