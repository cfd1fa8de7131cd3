import Automata
import Multicast
import SpaceTime

/// A chat in which nobody sees an answer before its question.
enum ChatScenario {
    static let chat = Scenario(
        "causal-chat",
        "Questions and answers with their timestamps and hold-back queues; in causal order nobody sees an answer first.",
        [
            ScenarioParameter("processes", .number(3, 2...8), "how many chat"),
            ScenarioParameter(
                "questions", .number(4, 1...40), "how many are asked, each by the next process"),
            ScenarioParameter(
                "fifo", .flag, "only the order of each sender is kept, and answers may come first"),
        ]
    ) { setting in
        var watch = ChatWatch(setting)
        return watch.run()
    }
}

private struct ChatWatch {
    /// Of either order, which speak of the same things.
    private enum Member: Participant {
        case causal(CausalMulticast)
        case fifo(ReliableMulticast)

        typealias Message = MulticastMessage
        typealias Timer = MulticastTimer
        typealias Request = MulticastRequest
        typealias Report = MulticastReport
        typealias Input = ReliableMulticast.Input
        typealias Output = ReliableMulticast.Output
        static var protocolVersion: UInt64 { ReliableMulticast.protocolVersion }

        mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
            switch self {
            case .causal(var core):
                core.step(input, at: now, into: &outputs)
                self = .causal(core)
            case .fifo(var core):
                core.step(input, at: now, into: &outputs)
                self = .fifo(core)
            }
        }
    }

    private let questions: Int
    private var group: WatchedProcesses<Member>
    /// By process, the lines that it saw.
    private var seen: [[String]]
    private var queues: HoldBackQueues
    private var isWrong = false
    private var names: [ProcessID] { group.names }

    init(_ setting: Scenario.Setting) {
        let (count, isFIFO) = (setting.number("processes"), setting.has("fifo"))
        questions = setting.number("questions")
        // The network delivers in any order.
        group = WatchedProcesses(
            count, titled: "A chat of \(count) in \(isFIFO ? "FIFO" : "causal") order", disorder: .max,
            random: setting.random
        ) {
            isFIFO
                ? .fifo(ReliableMulticast(process: $0, group: $1))
                : .causal(CausalMulticast(process: $0, group: $1))
        }
        seen = group.names.map { _ in [] }
        queues = HoldBackQueues(group.names, isCausal: !isFIFO)
    }

    mutating func run() -> Scenario.Outcome {
        var asked = 0
        while asked < questions || !group.letters.isEmpty {
            if asked < questions, group.letters.isEmpty || group.random.chance(100_000) {
                let asker = asked % names.count
                asked += 1
                say("question \(asked)", asker, "\(names[asker]) asks question \(asked)")
            } else if let letter = group.nextLetter() {
                receive(letter)
            }
        }
        if !isWrong { group.recorder.say("everybody saw each question before its answers") }
        var run = group.recorder.run
        run.notes.hasOwnTimestamps = true
        return Scenario.Outcome(run: run, isKept: !isWrong)
    }

    private mutating func receive(_ letter: WatchedProcesses<Member>.Letter) {
        let step = group.step(receiving: letter)
        let lines = Self.lines(step)
        let new = queues.receive(letter.message, at: letter.to)
        queues.deliver(step.reports, at: letter.to)
        let reason = new.flatMap { queues.whyHeld($0, at: letter.to) }
        let what =
            !lines.isEmpty
            ? "sees " + lines.joined(separator: " and then ")
            : reason.map { "holds it back, as \($0)" } ?? "nothing new"
        note(
            step, lines.isEmpty ? .step : .milestone,
            "\(names[letter.to]) receives \(queues.words(letter.message)) from \(names[letter.from]): \(what)"
        )
        if reason != nil { group.recorder.mark("buffered") }
        for line in lines where line.hasPrefix("question") && group.random.chance(700_000) {
            say("answer of \(names[letter.to]) to \(line)", letter.to, "\(names[letter.to]) answers \(line)")
        }
    }

    private mutating func say(_ line: String, _ index: Int, _ sentence: String) {
        let step = group.step(index, .requested(.multicast(Payload(line))))
        queues.deliver(step.reports, at: index)
        guard let stamp = step.sent.first.flatMap({ queues.send($0.message) }) else {
            return note(step, .step, "\(names[index]) must keep quiet: too much of it is on its way")
        }
        note(step, .step, "\(sentence), with the timestamp \(stamp)")
        group.recorder.mark(stamp)
    }

    private static func lines(_ step: WatchedProcesses<Member>.Step) -> [String] {
        step.reports.compactMap {
            if case .delivered(_, let payload) = $0 { payload.description } else { nil }
        }
    }

    private mutating func note(
        _ step: WatchedProcesses<Member>.Step, _ kind: SpaceTimeRun.Event.Kind, _ sentence: String
    ) {
        let index = step.index
        var isInOrder = true
        for line in Self.lines(step) { isInOrder = see(line, index) && isInOrder }
        let queues = queues
        group.note(
            step, isInOrder ? kind : .violation, sentence + (isInOrder ? "" : ", before the question"),
            state: queues.state(at: index),
            details: [
                SpaceTimeRun.Detail("hold-back queue of \(names[index])", queues.lines(at: index)),
                SpaceTimeRun.Detail("what \(names[index]) saw", seen[index]),
            ]
        ) { message in
            if case .data = message {
                (.application, queues.words(message))
            } else {
                (.control, "\(message)")
            }
        }
    }

    /// False for an answer whose question is not there.
    private mutating func see(_ line: String, _ index: Int) -> Bool {
        var isInOrder = true
        if let range = line.firstRange(of: "question"), line.hasPrefix("answer"),
            !seen[index].contains(String(line[range.lowerBound...]))
        {
            isInOrder = false
            isWrong = true
            group.recorder.say("\(names[index]) saw \"\(line)\" before the question")
        }
        seen[index].append(line)
        return isInOrder
    }
}
