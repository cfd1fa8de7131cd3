import ModelChecking
import SpaceTime

/// A steered run as a diagram. Steps that the model gives to none of its actors have a line of their own.
struct SteeredDiagram {
    private let lanes: [String]
    /// The line of steps without an actor.
    private let nobody: String
    private var recorder: SpaceTimeRecorder
    /// For each event, how many steps have been taken then.
    private(set) var steps: [Int] = []
    /// The names of the properties that the run has broken.
    private(set) var broken: [String] = []
    /// The state after the last event.
    private var before: [StatePart]
    /// Messages under way, and those that were received and may come again.
    private var sent: [(message: TracedMessage, number: Int, isUnderWay: Bool)] = []

    var run: SpaceTimeRun { recorder.run }

    init(_ run: any Steering, title: String) {
        var rest = run.steps[...]
        nobody = run.actors.isEmpty ? "everybody" : "environment"
        let starting = run.actors.isEmpty ? [nobody] : run.actors
        var lanes = starting
        for step in rest.dropFirst() where !lanes.contains(step.actor ?? nobody) {
            lanes.append(step.actor ?? nobody)
        }
        self.lanes = lanes
        recorder = SpaceTimeRecorder(title: title, processes: lanes)
        before = rest.first?.parts ?? []
        if let first = rest.popFirst() {
            // Everybody starts, and may send something at once.
            for actor in starting { note([first], at: actor, "\(actor) starts", taken: 0) }
        }
        let annotations: [(mark: String?, cut: Int?, reply: String?)] =
            (run as? any Annotating)?.annotations ?? []
        var cut: [Int?] = lanes.map { _ in nil }
        while let step = rest.popFirst() {
            // What follows of itself is part of it.
            let isWhole = rest.first?.nature == .consequence && rest.first?.actor == step.actor
            let parts = isWhole ? [step, rest.removeFirst()] : [step]
            let (taken, lane): (Int, Int) = (steps.last ?? 0, place(of: step.actor ?? nobody))
            let reply: String? = annotations.dropFirst(taken).first?.reply
            note(parts, at: step.actor ?? nobody, step.sentence, taken: taken + parts.count, reply: reply)
            guard taken < annotations.count else { continue }
            if let mark = annotations[taken].mark { recorder.mark(mark) }
            if let offset = annotations[taken].cut { cut[lane] = recorder.count(of: lane) + offset }
        }
        if !cut.contains(nil) {
            recorder.snapshotCut(cut.compactMap { $0 })
        }
    }

    private func place(of actor: String) -> Int { lanes.firstIndex(of: actor) ?? 0 }

    private mutating func note(
        _ parts: [SteeredStep], at actor: String, _ sentence: String, taken: Int, reply: String? = nil
    ) {
        let received = parts.flatMap(\.taken).compactMap { take($0) }
        for message in parts.flatMap(\.lost) { _ = take(message) }
        var sending = parts.flatMap(\.sent).filter { $0.from == actor && lanes.contains($0.to) }
        if let reply, let request = parts[0].taken.first {
            sending.append(TracedMessage(from: actor, to: request.from, text: reply))
        }
        let now = parts.last?.parts ?? []
        let state = now.first { $0.name == actor || $0.name == StatePart.whole }
        // Beside the states of the lines: what is nobody's, and what the step has changed at others.
        let shared = now.filter { part in
            part != state && !part.isOfNetwork && (!lanes.contains(part.name) || !before.contains(part))
        }
        before = now
        let (broken, reached) = (parts.flatMap(\.broken), parts.flatMap(\.reached))
        self.broken += broken.filter { !self.broken.contains($0) }
        let kind: SpaceTimeRun.Event.Kind =
            !broken.isEmpty
            ? .violation : parts[0].nature == .fault ? .crash : reached.isEmpty ? .step : .milestone
        let numbers = recorder.note(
            place(of: actor), kind,
            ([sentence] + broken.map { "\($0): broken" } + reached).joined(separator: "; "),
            receiving: received,
            sending: sending.map { .init(to: place(of: $0.to), $0.isMarker ? .marker : .control, $0.text) },
            state: state?.text ?? "",
            details: shared.isEmpty ? [] : [SpaceTimeRun.Detail("the state", shared.map(\.line))])
        for (message, number) in zip(sending, numbers) { sent.append((message, number, true)) }
        steps.append(taken)
    }

    private mutating func take(_ message: TracedMessage) -> Int? {
        let known = sent.indices.filter { sent[$0].message == message }
        guard let place = known.first(where: { sent[$0].isUnderWay }) ?? known.last else { return nil }
        sent[place].isUnderWay = false
        return sent[place].number
    }
}

extension TracedMessage {
    fileprivate var isMarker: Bool { ["the marker", "marker", "the colour"].contains(text) }
}
