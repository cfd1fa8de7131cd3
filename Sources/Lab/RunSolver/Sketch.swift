import SpaceTime

/// A diagram that keeps the given run apart from the answers, so that an exercise can leave the answers out.
struct Sketch: Sendable {
    struct Step {
        let process: Int
        let sentence: String
        var given: [String] = []
        var answers: [String] = []
        var kind: SpaceTimeRun.Event.Kind = .step
        /// The address of the message that arrives in this step.
        var arrival: String?
    }

    struct Arrow {
        var start: Int
        let receiver: Int
        /// Nil if the message does not arrive.
        var end: Int?
        var kind: SpaceTimeRun.Message.Kind = .application
        let given: String
        var solved: String?
        var message: Int?
        /// The words with which a `drop` or `delay` line names it.
        var address: String?
    }

    var processes: [String]
    var title: String?
    var steps: [Step] = []
    /// The steps that are drawn, each after its causes.
    var order: [Int] = []
    var arrows: [Arrow] = []
    /// Each cut has the number of drawn steps that it includes of each process.
    var cuts: [(name: String, counts: [Int], isAnswer: Bool)] = []
    var phases: [RunNotes.Phase] = []
    /// Lines below the solved diagram.
    var conclusions: [String] = []
    /// The names of the multicasts, by message.
    var multicasts: [Int: String] = [:]
    /// Whether the order of all steps matters, not only the order within each process.
    var isSequential: Bool = false
    /// Whether this is the typed run, so that `drop` and `delay` lines can name its arrows.
    var isTyped: Bool = true

    @discardableResult mutating func add(_ step: Step) -> Int {
        order.append(steps.count)
        steps.append(step)
        return steps.count - 1
    }

    /// Adds an answer, such as a timestamp, to every arrow of a message.
    mutating func annotate(message: Int, with text: String) {
        for index in arrows.indices where arrows[index].message == message {
            arrows[index].solved = "\(arrows[index].given) \(text)"
        }
    }

    func run(title: String, showsAnswers: Bool) -> SpaceTimeRun {
        var recorder = SpaceTimeRecorder(title: title, processes: processes)
        let (leaving, entering) = (
            Dictionary(grouping: arrows.indices) { arrows[$0].start },
            Dictionary(grouping: arrows.indices) { arrows[$0].end }
        )
        var numbers: [Int: Int] = [:]
        for index in order {
            let (step, sent): (Step, [Int]) = (steps[index], leaving[index] ?? [])
            let sendings: [SpaceTimeRecorder.Sending] = sent.map { arrows[$0] }.map {
                SpaceTimeRecorder.Sending(
                    to: $0.receiver, $0.kind, (showsAnswers ? $0.solved : nil) ?? $0.given)
            }
            let made: [Int] = recorder.note(
                step.process, showsAnswers || step.kind == .crash ? step.kind : .step, step.sentence,
                receiving: (entering[index] ?? []).compactMap { numbers[$0] }, sending: sendings)
            for (arrow, number) in zip(sent, made) { numbers[arrow] = number }
            for mark in step.given + (showsAnswers ? step.answers : []) { recorder.mark(mark) }
        }
        for cut in cuts {
            if showsAnswers {
                recorder.cut(cut.name, cut.counts, note: "", of: [.application])
            } else if !cut.isAnswer {
                recorder.uncheckedCut(cut.name, cut.counts)
            }
        }
        for line in conclusions where showsAnswers { recorder.say(line) }
        var run: SpaceTimeRun = recorder.run
        run.notes.phases = phases
        run.notes.isSequential = isSequential
        run.notes.multicasts = run.messages.map { _ in nil }
        run.notes.addresses = run.messages.map { _ in nil }
        for (index, number) in numbers {
            run.notes.multicasts[number] = arrows[index].message.flatMap { multicasts[$0] }
            guard isTyped else { continue }
            run.notes.addresses[number] = arrows[index].end.flatMap {
                arrows[index].address ?? steps[$0].arrival
            }
        }
        return run
    }
}

extension Sketch {
    /// The application's events and messages, and the other events that `includes` selects. Steps have the indexes of their events.
    init(_ run: TypedRun, namesAll: Bool = false, includes: (TypedRun.Action) -> Bool = { $0 == .crash }) {
        self.init(processes: run.processes)
        for message in run.multicasts { multicasts[message] = run.messages[message].name }
        order = run.schedule.filter { run.events[$0].isCounted || includes(run.events[$0].action) }
        for (index, event) in run.events.enumerated() {
            var step = Step(process: event.process, sentence: run.sentence(index))
            if let name = namesAll && event.isCounted ? event.name : event.statement.name {
                step.given = [name]
            }
            step.arrival = run.address(of: event)?.text(run.processes)
            step.given += [event.statement.time.map { "t=\($0.timeText)" }, event.state].compactMap { $0 }
            switch event.action {
            case .crash: (step.kind, step.given) = (.crash, step.given + ["crash"])
            case .view(let view):
                (step.kind, step.given) = (.milestone, step.given + ["view \(run.views[view].name)"])
            case .deliver(let message): step.given.append("deliver \(run.messages[message].name)")
            case .receive(let message):
                arrows.append(
                    Arrow(
                        start: event.causes[0], receiver: event.process, end: index,
                        given: run.messages[message].label, message: message))
            case .send(let message):
                for receiver in run.messages[message].receivers
                where run.arrival(of: message, at: receiver) == nil {
                    arrows.append(
                        Arrow(
                            start: index, receiver: receiver, given: run.messages[message].label,
                            message: message))
                }
            default: break
            }
            steps.append(step)
        }
    }
}
