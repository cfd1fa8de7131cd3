/// Writes a run down while it happens.
public struct SpaceTimeRecorder: Sendable {
    public struct Sending: Sendable {
        let to: Int
        let kind: SpaceTimeRun.Message.Kind
        let label: String

        public init(to: Int, _ kind: SpaceTimeRun.Message.Kind, _ label: String) {
            self.to = to
            self.kind = kind
            self.label = label
        }
    }

    public private(set) var run: SpaceTimeRun
    private var clocks: [[Int]]

    public init(title: String, processes: [String]) {
        run = SpaceTimeRun(title: title, processes: processes)
        clocks = processes.map { _ in processes.map { _ in 0 } }
    }

    /// Notes an event of a process; returns the numbers of the messages that it sent, in the order given.
    @discardableResult
    public mutating func note(
        _ process: Int, _ kind: SpaceTimeRun.Event.Kind = .step, _ sentence: String, receiving: Int? = nil,
        sending: [Sending] = [], state: String = "", details: [SpaceTimeRun.Detail] = [],
        outlook: SpaceTimeRun.Event.Outlook? = nil
    ) -> [Int] {
        note(
            process, kind, sentence, receiving: receiving.map { [$0] } ?? [], sending: sending, state: state,
            details: details, outlook: outlook)
    }

    /// The same for an event that takes several messages. One that was received before is drawn once more.
    @discardableResult
    public mutating func note(
        _ process: Int, _ kind: SpaceTimeRun.Event.Kind, _ sentence: String, receiving: [Int],
        sending: [Sending] = [], state: String = "", details: [SpaceTimeRun.Detail] = [],
        outlook: SpaceTimeRun.Event.Outlook? = nil
    ) -> [Int] {
        let index = run.events.count
        let received = receiving.map { place(of: $0) }
        for number in received {
            run.messages[number].receivedBy = index
            let sender = run.events[run.messages[number].sentBy].clock
            clocks[process] = zip(clocks[process], sender).map(max)
        }
        clocks[process][process] += 1
        let numbers = sending.indices.map { run.messages.count + $0 }
        for message in sending {
            run.messages.append(
                SpaceTimeRun.Message(
                    from: process, to: message.to, kind: message.kind, label: message.label, sentBy: index,
                    receivedBy: nil))
        }
        run.events.append(
            SpaceTimeRun.Event(
                process: process, kind: kind, sentence: sentence, state: state, details: details,
                outlook: outlook, received: received, sent: numbers, clock: clocks[process]))
        return numbers
    }

    /// Of a message that may be received now: its own, or where it was received before, that of a copy.
    private mutating func place(of number: Int) -> Int {
        guard run.messages[number].receivedBy != nil else { return number }
        var copy = run.messages[number]
        copy.receivedBy = nil
        run.messages.append(copy)
        return run.messages.count - 1
    }

    /// Writes a few characters at the event that was noted last.
    public mutating func mark(_ text: String) {
        guard let last = run.events.indices.last else { return }
        run.notes.marks.append(RunNotes.Mark(event: last, text: text))
    }

    /// How many events the process has had.
    public func count(of process: Int) -> Int { clocks[process][process] }

    /// A cut by the number of events of each process that lie before it, in the run as it is by now.
    ///
    /// - Parameters:
    ///   - name: the name of the cut in the diagram.
    ///   - events: for each process, how many of its events lie before the cut.
    ///   - note: a sentence about the cut, for the reader.
    ///   - isOrdered: channels keep their order, so a message that a later one overtook counts as lost.
    ///   - kinds: the messages that are the state of a channel.
    public mutating func cut(
        _ name: String, _ events: [Int], note: String, isOrdered: Bool = false,
        of kinds: [SpaceTimeRun.Message.Kind] = [.application, .control]
    ) {
        /// By sender and receiver, the event that sent what was received last before the cut.
        var last = run.processes.map { _ in run.processes.map { _ in -1 } }
        if isOrdered {
            for message in run.messages {
                guard let event = message.receivedBy,
                    run.events[event].clock[message.to] <= events[message.to]
                else { continue }
                last[message.from][message.to] = max(last[message.from][message.to], message.sentBy)
            }
        }
        var underWay: [Int] = []
        var uncaused: [Int] = []
        for (number, message) in run.messages.enumerated() {
            let isSent = run.events[message.sentBy].clock[message.from] <= events[message.from]
            let isReceived =
                message.receivedBy.map { run.events[$0].clock[message.to] <= events[message.to] } ?? false
            let isLost = message.receivedBy == nil && message.sentBy < last[message.from][message.to]
            if isSent, !isReceived, !isLost, kinds.contains(message.kind) { underWay.append(number) }
            if isReceived, !isSent { uncaused.append(number) }
        }
        run.cuts.append(
            SpaceTimeRun.Cut(
                name: name, events: events, note: note, underWay: underWay, uncaused: uncaused))
    }

    /// The cut of a snapshot. Markers are not events of the application, so they cannot make it inconsistent.
    package mutating func snapshotCut(_ events: [Int]) {
        cut("snapshot", events, note: "where each process recorded its state")
        let cut: SpaceTimeRun.Cut = run.cuts.removeLast()
        let uncaused: [Int] = cut.uncaused.filter { run.messages[$0].kind != .marker }
        run.cuts.append(
            SpaceTimeRun.Cut(
                name: cut.name, events: events, note: cut.note, underWay: cut.underWay, uncaused: uncaused))
    }

    /// A cut that does not reveal whether it is consistent, for an exercise.
    package mutating func uncheckedCut(_ name: String, _ events: [Int]) {
        run.cuts.append(SpaceTimeRun.Cut(name: name, events: events, note: "", underWay: [], uncaused: []))
    }

    public mutating func say(_ line: String) { run.summary.append(line) }
}
