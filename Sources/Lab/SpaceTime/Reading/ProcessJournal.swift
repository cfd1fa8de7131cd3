/// What one process has written down of a run, in the order in which it happened there.
struct ProcessJournal {
    struct Sending {
        /// By which whoever receives it names it too.
        let message: String
        let receiver: String
        let label: String
    }

    struct Event {
        let kind: SpaceTimeRun.Event.Kind
        let sentence: String
        /// By the process's own clock, which nobody else need share.
        let at: Int
        let origin: Origin
        /// What else is written of it.
        var details: [SpaceTimeRun.Detail] = []
        var sent: [Sending] = []
        var received: [String] = []
        /// The snapshot for which the process has recorded its state here.
        var cut: String?
        /// The snapshot that is complete.
        var completed: String?
    }

    let name: String
    /// Under which others send to it; a process that starts anew has another.
    var aliases: [String]
    var events: [Event] = []
}

/// Why texts are no run.
public struct RunFault: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }

    init(at origin: Origin, _ reason: String) { description = "\(origin): \(reason)" }
}

extension SpaceTimeRun {
    /// One run out of what its processes have written down: in an order in which nothing is received before it was sent, and
    /// in that of their clocks where that leaves a choice.
    init(_ title: String, merging journals: [ProcessJournal]) throws(RunFault) {
        var merger = try AccountMerger(title, journals)
        while let lane = try merger.next() { merger.note(lane) }
        merger.draw()
        merger.summarize()
        self = merger.recorder.run
        if !cuts.isEmpty { isKept = cuts.allSatisfy(\.isConsistent) }
    }
}

private struct AccountMerger {
    /// A message on its way to one process.
    private struct Arrow: Hashable {
        let message: String
        let receiver: Int
    }

    /// The arrows of an event, by their numbers.
    private struct Links {
        var sent: [(arrow: Int, to: Int, label: String)] = []
        var received: [Int] = []
    }

    private let journals: [ProcessJournal]
    private var links: [[Links]]
    /// As what the recorder knows each arrow; nil until it is sent.
    private var messages: [Int?] = []
    /// The events of each process that have been noted, by their places in the run.
    private var noted: [[Int]]
    private(set) var recorder: SpaceTimeRecorder

    init(_ title: String, _ journals: [ProcessJournal]) throws(RunFault) {
        self.journals = journals
        recorder = SpaceTimeRecorder(title: title, processes: journals.map(\.name))
        noted = journals.map { _ in [] }
        links = journals.map { $0.events.map { _ in Links() } }
        let lanes = Dictionary(
            journals.enumerated().flatMap { lane, journal in journal.aliases.map { ($0, lane) } }
        ) {
            first, _ in first
        }
        var arrows: [Arrow: Int] = [:]
        var origins: [Origin] = []
        for (lane, journal) in journals.enumerated() {
            for (place, event) in journal.events.enumerated() {
                for sending in event.sent {
                    guard let receiver = lanes[sending.receiver] else { continue }
                    let arrow = Arrow(message: sending.message, receiver: receiver)
                    if let first = arrows.updateValue(arrows.count, forKey: arrow) {
                        throw RunFault(
                            at: event.origin,
                            "the message \(sending.message) is sent to \(journals[receiver].name) again, "
                                + event.origin.repeating(origins[first]))
                    }
                    origins.append(event.origin)
                    links[lane][place].sent.append((arrows.count - 1, receiver, sending.label))
                }
            }
        }
        messages = arrows.map { _ in nil }
        // What nobody says to have sent is not waited for.
        for (lane, journal) in journals.enumerated() {
            for (place, event) in journal.events.enumerated() {
                links[lane][place].received = event.received.compactMap {
                    arrows[Arrow(message: $0, receiver: lane)]
                }
            }
        }
    }

    /// The process whose next event comes next; nil at the end.
    func next() throws(RunFault) -> Int? {
        let open = journals.indices.filter { noted[$0].count < journals[$0].events.count }
        guard !open.isEmpty else { return nil }
        let ready = open.filter { links[$0][noted[$0].count].received.allSatisfy { messages[$0] != nil } }
        func time(_ lane: Int) -> Int { journals[lane].events[noted[lane].count].at }
        guard let first = ready.min(by: { time($0) < time($1) }) else {
            let names = open.map { "\(journals[$0].name) (\(journals[$0].events[noted[$0].count].origin))" }
            throw RunFault(
                "\(names.joined(separator: ", ")): each receives there what is sent only later; these are not of one run"
            )
        }
        return first
    }

    mutating func note(_ lane: Int) {
        let place = noted[lane].count
        let (event, links) = (journals[lane].events[place], links[lane][place])
        noted[lane].append(recorder.run.events.count)
        let numbers = recorder.note(
            lane, event.kind, event.sentence, receiving: links.received.compactMap { messages[$0] },
            sending: links.sent.map { .init(to: $0.to, .application, $0.label) }, details: event.details)
        for (sending, number) in zip(links.sent, numbers) { messages[sending.arrow] = number }
    }

    /// The cuts of snapshots that are complete, behind the events at which states were recorded. A process that has none there, as it
    /// came later or was killed before it had written that down, is cut behind what the others knew of it.
    mutating func draw() {
        var recorded: [String: [(lane: Int, event: Int)]] = [:]
        var completed: [(cut: String, by: String, event: Int)] = []
        for (lane, journal) in journals.enumerated() {
            for (event, place) in zip(journal.events, noted[lane]) {
                if let cut = event.cut { recorded[cut, default: []].append((lane, place)) }
                if let cut = event.completed { completed.append((cut, journal.name, place)) }
            }
        }
        for (cut, asker, _) in completed.sorted(by: { $0.event < $1.event }) {
            let own = recorded[cut] ?? []
            let clocks = own.map { recorder.run.events[$0.event].clock }
            let places = journals.indices.map { lane in
                own.firstIndex { $0.lane == lane }.map { clocks[$0][lane] } ?? clocks.map { $0[lane] }.max()
                    ?? 0
            }
            let names = own.map { journals[$0.lane].name }.joined(separator: ", ")
            recorder.cut(
                cut, places,
                note: "where \(names) recorded their states, as \(asker) wanted", isOrdered: true)
        }
    }

    mutating func summarize() {
        let run = recorder.run
        recorder.say("\(run.events.count) events, \(run.messages.count) messages")
        let wrong = run.cuts.count { !$0.isConsistent }
        if !run.cuts.isEmpty {
            recorder.say(
                "\(run.cuts.count) snapshots, \(wrong == 0 ? "all" : "\(wrong) of them NOT") consistent")
        }
        let links = run.messages.filter { $0.from != $0.to && $0.receivedBy != nil }
        let linked = Set(links.flatMap { [$0.from, $0.to] })
        let alone = journals.indices.filter { !linked.contains($0) }.map { journals[$0].name }
        guard journals.count > 1, !alone.isEmpty else { return }
        let names =
            alone.prefix(3).joined(separator: ", ") + (alone.count > 3 ? " and \(alone.count - 3) more" : "")
        recorder.say(
            "nothing links \(names) to the others: \(alone.count == 1 ? "it" : "they") may be of another run")
    }
}
