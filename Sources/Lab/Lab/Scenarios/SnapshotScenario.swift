import Automata
import GlobalSnapshot
import SnapshotSimulation
import SpaceTime

/// Snapshots of processes that pass something on, by the production core of Chandy and Lamport's algorithm.
enum SnapshotScenario {
    private static let shared = [
        ScenarioParameter("processes", .number(3, 2...16), "how many take part"),
        ScenarioParameter("topology", .choice("complete", ["complete", "ring"]), "which channels there are"),
        ScenarioParameter(
            "initiators", .processes([1]), "who asks for a snapshot; with several they make one together"),
        ScenarioParameter("steps", .number(30, 5...4000), "how much the application does"),
        ScenarioParameter(
            "naive", .flag,
            "without markers: each process looks at itself when it likes, and channels count as empty"),
        ScenarioParameter("collect", .flag, "also shows how the recorded pieces reach whoever asked"),
    ]

    static let tokens = Scenario(
        "snapshot-tokens", "Tokens travel while a snapshot is taken; none may be lost or counted twice.",
        shared + [ScenarioParameter("tokens", .number(2, 1...64), "how many there are")]
    ) { setting in
        let processes = setting.number("processes")
        let tokens = setting.number("tokens")
        let applications = (0..<processes).map { process in
            TokenApplication(tokens: (0..<tokens).filter { $0 % processes == process }.map { UInt64($0 + 1) })
        }
        var watch = SnapshotWatch(
            setting, applications, Words(noun: "token", state: "holds", unit: "token(s)"),
            titled: "A snapshot of \(tokens) tokens at \(processes) processes")
        return watch.outcome()
    }

    static let bank = Scenario(
        "snapshot-bank", "Money is sent back and forth while a snapshot is taken; the sum must be right.",
        shared
    ) { setting in
        let processes = setting.number("processes")
        let applications = (0..<processes).map { BankApplication(balance: UInt64(100 + 50 * $0)) }
        var watch = SnapshotWatch(
            setting, applications, Words(noun: "transfer of", state: "balance", unit: "in all"),
            titled: "A snapshot of a bank with \(processes) branches")
        return watch.outcome()
    }

    struct Words: Sendable {
        /// Of what a message carries.
        let noun: String
        /// Before what a process holds.
        let state: String
        /// Behind what is counted.
        let unit: String
    }
}

/// One such run: channels are FIFO, and what happens next is drawn.
private struct SnapshotWatch<Application: SnapshotApplication> {
    private typealias Process = RecordedProcess<ChandyLamport, PassingApplication<Application>>

    private let setting: Scenario.Setting
    private let words: SnapshotScenario.Words
    private let topology: SnapshotTopology
    private let before: [UInt64]
    private var group: WatchedProcesses<Process>
    private var recordedAfter: [Int?]
    private var naive: [Payload?]
    private var result: RecordedSnapshot?
    /// By message of the recorded run, what it carries for the application.
    private var contents: [Int: Payload] = [:]
    private let id = SnapshotID(initiator: ProcessID(1), sequence: 1)

    init(
        _ setting: Scenario.Setting, _ applications: [Application], _ words: SnapshotScenario.Words,
        titled title: String
    ) {
        self.setting = setting
        self.words = words
        let names = applications.indices.map { ProcessID(UInt64($0 + 1)) }
        let topology = setting.text("topology") == "ring" ? SnapshotTopology.ring(names) : .complete(names)
        self.topology = topology
        group = WatchedProcesses(names.count, titled: title, random: setting.random) { name, _ in
            Process(
                SnapshotSettings(process: name, topology: topology),
                PassingApplication(applications[Int(name.rawValue) - 1]))
        }
        before = Application.inventory(states: applications.map(\.state), contents: [])
        recordedAfter = names.map { _ in nil }
        naive = names.map { _ in nil }
    }

    mutating func outcome() -> Scenario.Outcome {
        run()
        return judge()
    }

    private mutating func run() {
        let steps = setting.number("steps")
        let start = steps / 3
        var taken = 0
        while true {
            if taken == start {
                if setting.has("naive") {
                    lookAtOne()
                } else {
                    for initiator in setting.list("initiators") { ask(initiator - 1) }
                }
            } else if setting.has("naive"), taken > start {
                lookAtOne()
            }
            let mayStart = taken < steps
            let carrying = Set(group.letters.map(\.channel))
            let busy = topology.channels.filter(carrying.contains)
            if mayStart, busy.isEmpty || group.random.coin() {
                sendSomething()
            } else if !busy.isEmpty {
                let channel = group.random.element(busy)
                if let letter = group.nextLetter(where: { $0.channel == channel }) { receive(letter) }
            } else if taken > start {
                return
            }
            taken += 1
        }
    }

    private func application(_ process: Int) -> Application {
        group.processes[process].application.application
    }

    private func details(_ process: Int) -> [SpaceTimeRun.Detail] {
        let (core, name) = (group.processes[process].core, group.names[process])
        guard core.recordedState(for: id) != nil else { return [] }
        return [
            SpaceTimeRun.Detail(
                "what \(name) is recording",
                topology.sources(of: name).map { source in
                    let channel = ChannelID(from: source, to: name)
                    let messages = core.recordedMessages(in: channel, for: id) ?? []
                    let content =
                        messages.isEmpty
                        ? "empty" : messages.map { "\(Transfer($0).content)" }.joined(separator: " ")
                    return "\(channel): \(content)\(core.isOpen(from: source, for: id) ? ", still open" : "")"
                })
        ]
    }

    private mutating func sendSomething() {
        let ready = group.names.indices.filter { index in
            var copy = application(index)
            return copy.take(0) != nil
        }
        guard let process = ready.isEmpty ? nil : group.random.element(ready) else { return }
        let draw = group.random.next()
        let receiver = group.random.element(topology.destinations(of: group.names[process]))
        let step = group.step(process, .requested(.application(.init(draw, to: receiver))))
        guard case .sent(let payload, _)? = step.reports.first else { return }
        note(
            step, .step,
            "\(group.names[process]) sends \(words.noun) \(Transfer(payload).content) to \(receiver)")
    }

    private mutating func ask(_ process: Int) {
        let step = group.step(process, .requested(.snapshot(id)))
        let sentence =
            step.hasRecorded()
            ? "asks for a snapshot: it records its state and sends markers"
            : "asks for the snapshot, which it has recorded already"
        note(step, step.hasRecorded() ? .milestone : .step, "\(group.names[process]) \(sentence)")
    }

    private mutating func receive(_ letter: WatchedProcesses<Process>.Letter) {
        let (process, sender) = (letter.to, group.names[letter.from])
        let name = group.names[process]
        let hadRecorded =
            group.processes[process].core.recordedState(for: id) != nil || recordedAfter[process] != nil
        let step = group.step(receiving: letter)
        if let snapshot = step.snapshot() { result = snapshot }
        let isComplete = step.snapshot() != nil && setting.has("collect")
        let end = isComplete ? "; with that it knows the whole snapshot" : ""
        switch letter.message {
        case .application(let payload):
            let isRecorded = hadRecorded && group.processes[process].core.isOpen(from: sender, for: id)
            note(
                step, .step,
                "\(name) receives \(words.noun) \(Transfer(payload).content) from \(sender)"
                    + (isRecorded ? "; it counts as on its way" : ""))
        case .marker:
            let text =
                hadRecorded
                ? "receives \(sender)'s marker: that channel is recorded"
                : "receives its first marker, from \(sender): it records its state, and that channel as empty"
            let core = group.processes[process].core
            let isDone = !topology.sources(of: name).contains { core.isOpen(from: $0, for: id) }
            note(
                step, hadRecorded && !isComplete && !isDone ? .step : .milestone,
                "\(name) \(text)\(isDone ? "; its part is done" : "")\(end)")
        case .report(let report):
            guard setting.has("collect") else { return group.skip(step) }
            note(
                step, isComplete ? .milestone : .step,
                "\(name) receives what \(Self.author(of: report)) recorded\(end)")
        }
    }

    private static func author(of report: SnapshotReport) -> String {
        if case .piece(let piece) = report.content { "\(piece.process)" } else { "another" }
    }

    /// A process that has not looked at itself yet does so.
    private mutating func lookAtOne() {
        guard group.random.chance(400_000) || naive.allSatisfy({ $0 == nil }),
            let process = naive.firstIndex(of: nil)
        else { return }
        naive[process] = application(process).state
        group.recorder.note(
            process, .milestone,
            "p\(process + 1) looks at itself and writes down what it has",
            state: stateText(process))
        recordedAfter[process] = group.recorder.count(of: process)
        markAmount(at: process, isRecorded: true)
    }

    private mutating func note(
        _ step: WatchedProcesses<Process>.Step, _ kind: SpaceTimeRun.Event.Kind, _ sentence: String
    ) {
        let (words, collects) = (words, setting.has("collect"))
        let numbers = group.note(
            step, kind, sentence, state: stateText(step.index), details: details(step.index)
        ) { message in
            switch message {
            case .application(let payload): (.application, "\(words.noun) \(Transfer(payload).content)")
            case .marker: (.marker, "marker")
            case .report: collects ? (.control, "piece of the snapshot") : nil
            }
        }
        for case (let sent, let number?) in zip(step.sent, numbers) {
            if case .application(let payload) = sent.message { contents[number] = Transfer(payload).content }
        }
        if let snapshot = step.snapshot() { result = snapshot }
        // What the event itself brought is before the cut, what it sends is a marker.
        if step.hasRecorded() { recordedAfter[step.index] = group.recorder.count(of: step.index) }
        markAmount(at: step.index, isRecorded: step.hasRecorded())
    }

    private mutating func markAmount(at process: Int, isRecorded: Bool) {
        let amount: String = "\(application(process).state)"
        if isRecorded {
            group.recorder.mark("records \(amount.isEmpty ? "none" : amount)")
        } else if Application.self == BankApplication.self {
            group.recorder.mark(amount)
        }
    }

    private func stateText(_ process: Int) -> String {
        let state = "\(application(process).state)"
        return state.isEmpty ? "no \(words.noun)" : "\(words.state) \(state)"
    }

    private func judge() -> Scenario.Outcome {
        var recorder = group.recorder
        let cut = recordedAfter.map { $0 ?? 0 }
        if setting.has("naive") {
            recorder.cut("looked at", cut, note: "each process when it liked")
            let states = zip(naive, group.processes).map { $0 ?? $1.application.state }
            let found = Application.inventory(states: states, contents: [])
            recorder.say("there were \(text(before)); written down were \(text(found))")
            if let cut = recorder.run.cuts.last {
                explain(cut.underWay, "on their way across the cut, where nobody looked", in: &recorder)
                explain(
                    cut.uncaused,
                    "received before the receiver looked and sent after the sender had, so counted twice",
                    in: &recorder)
            }
            return Scenario.Outcome(run: recorder.run, isKept: sum(before) == sum(found))
        }
        guard let result else {
            recorder.say("the snapshot did not become complete")
            return Scenario.Outcome(run: recorder.run, isKept: false)
        }
        recorder.cut("snapshot", cut, note: "where each process recorded its state", of: [.application])
        recorder.say(
            "recorded: "
                + result.states.map { "\($0.process) \($0.state.count == 0 ? "nothing" : "\($0.state)")" }
                .joined(separator: ", ")
                + (result.messages.isEmpty ? "" : "; on their way ")
                + result.messages.map { "\($0.channel) \(Transfer($0.payload).content)" }.joined(
                    separator: ", "))
        let found = Application.inventory(
            states: result.states.map(\.state), contents: result.messages.map { Transfer($0.payload).content }
        )
        recorder.say("there were \(text(before)); in the snapshot there are \(text(found))")
        return Scenario.Outcome(run: recorder.run, isKept: sum(before) == sum(found))
    }

    private func explain(_ messages: [Int], _ words: String, in recorder: inout SpaceTimeRecorder) {
        let carrying = messages.filter { contents[$0] != nil }
        guard !carrying.isEmpty else { return }
        let amount = Application.inventory(states: [], contents: carrying.compactMap { contents[$0] })
        let list = carrying.map { number in
            let message = recorder.run.messages[number]
            return "\(message.label) from p\(message.from + 1) to p\(message.to + 1)"
        }
        recorder.say("\(words): \(text(amount)) (\(list.joined(separator: ", ")))")
    }

    /// Tokens are counted, money is added up.
    private func sum(_ inventory: [UInt64]) -> [UInt64] {
        Application.self == BankApplication.self ? [inventory.reduce(0, +)] : inventory
    }

    private func text(_ inventory: [UInt64]) -> String {
        let isMoney = Application.self == BankApplication.self
        return "\(isMoney ? inventory.reduce(0, +) : UInt64(inventory.count)) \(words.unit)"
    }
}

extension WatchedProcesses.Letter {
    fileprivate var channel: ChannelID {
        ChannelID(from: ProcessID(UInt64(from) + 1), to: ProcessID(UInt64(to) + 1))
    }
}

extension WatchedProcesses.Step {
    /// Whether the process has recorded its state with that.
    fileprivate func hasRecorded<Core, Application>() -> Bool
    where Process == RecordedProcess<Core, Application> {
        reports.contains { if case .recorded = $0 { true } else { false } }
    }

    /// What it knows whole with that.
    fileprivate func snapshot<Core, Application>() -> RecordedSnapshot?
    where Process == RecordedProcess<Core, Application> {
        for case .completed(let snapshot) in reports { return snapshot }
        return nil
    }
}
