import Automata
import Multicast
import SpaceTime

/// A sender that crashes while it multicasts, and what the others do about it.
enum CrashScenario {
    static let crash = Scenario(
        "multicast-crash",
        "A sender crashes in the midst of its multicasts; those that stay agree on what it said.",
        [
            ScenarioParameter("processes", .number(4, 2...8), "how many are in the group"),
            ScenarioParameter("multicasts", .number(3, 1...20), "how many the first process begins"),
            ScenarioParameter(
                "kind", .choice("reliable", ["best-effort", "flooding", "reliable"]),
                "numbers and requests for what is missing, or passing on; best effort does neither"),
        ]
    ) { setting in
        switch setting.text("kind") {
        case "reliable": return run(setting) { ReliableMulticast(process: $0, group: $1) }
        case "flooding":
            return run(setting) { FloodingMulticast(process: $0, group: $1, guarantee: .reliable) }
        default: return run(setting) { FloodingMulticast(process: $0, group: $1, guarantee: .bestEffort) }
        }
    }

    private static func run<Member: MulticastMember>(
        _ setting: Scenario.Setting, _ make: (ProcessID, [ProcessID]) -> Member
    ) -> Scenario.Outcome {
        let count = setting.number("processes")
        let title = "A sender among \(count) that crashes, \(setting.text("kind")) multicast"
        var watch = CrashWatch(
            group: WatchedProcesses(count, titled: title, random: setting.random, make),
            multicasts: setting.number("multicasts"))
        return watch.run()
    }
}

private struct CrashWatch<Member: MulticastMember> {
    private var group: WatchedProcesses<Member>
    private let multicasts: Int
    private var heard: [[String]]
    private var names: [ProcessID] { group.names }

    init(group: WatchedProcesses<Member>, multicasts: Int) {
        self.group = group
        self.multicasts = multicasts
        heard = group.names.map { _ in [] }
    }

    mutating func run() -> Scenario.Outcome {
        for number in 1...multicasts {
            give(
                .requested(.multicast(Payload("word \(number)"))), to: 0,
                "\(names[0]) multicasts \"word \(number)\"")
            if number < multicasts { for _ in names.indices where group.random.coin() { receive() } }
        }
        group.crash(0, losing: true, "\(names[0]) crashes; of what it had just sent, some is lost")
        while !group.letters.isEmpty { receive() }
        for index in group.staying {
            give(
                .requested(.departed(names[0])), to: index,
                "\(names[index]) is told that \(names[0]) has crashed")
        }
        // Time passes; whoever has more than another is asked for it.
        for _ in 0..<6 where !isSettled {
            for index in group.staying {
                give(.timerFired(.interval), to: index, "\(names[index]) tells how far it has come")
            }
            while !group.letters.isEmpty { receive() }
        }
        return judge()
    }

    private var isSettled: Bool { heard.dropFirst().allSatisfy { $0.count == heard[1].count } }

    private mutating func receive() {
        guard let letter = group.nextLetter(), letter.to != group.crashed else { return }
        tell(
            group.step(receiving: letter),
            "\(names[letter.to]) receives \(letter.message) from \(names[letter.from])")
    }

    private mutating func give(_ input: Member.Input, to index: Int, _ sentence: String) {
        tell(group.step(index, input), sentence)
    }

    private mutating func tell(_ step: WatchedProcesses<Member>.Step, _ sentence: String) {
        var delivered: [String] = []
        for case .delivered(_, let payload) in step.reports { delivered.append(payload.description) }
        heard[step.index] += delivered
        let consequence = delivered.isEmpty ? "" : "; it delivers " + delivered.joined(separator: ", ")
        group.note(
            step, delivered.isEmpty ? .step : .milestone, sentence + consequence,
            state: "delivered \(heard[step.index].count), holds \(group.processes[step.index].heldCount)",
            details: [SpaceTimeRun.Detail("what \(names[step.index]) delivered", heard[step.index])]
        ) { (.application, $0.description) }
    }

    private mutating func judge() -> Scenario.Outcome {
        let isSame = group.staying.allSatisfy { heard[$0] == heard[1] }
        if isSame {
            group.recorder.say("those that stay delivered the same: \(heard[1].joined(separator: ", "))")
        } else {
            for index in group.staying {
                group.recorder.say("\(names[index]) delivered \(heard[index].joined(separator: ", "))")
            }
        }
        return Scenario.Outcome(run: group.recorder.run, isKept: isSame)
    }
}
