import Automata
import Consensus
import SpaceTime

/// Ben-Or's consensus with coins.
enum BenOrScenario {
    static let coins = Scenario(
        "ben-or", "Processes that disagree toss coins until they agree, one of them crashing.",
        [
            ScenarioParameter(
                "processes", .number(3, 2...9), "how many take part; fewer than half may crash"),
            ScenarioParameter("crash", .flag, "the last process crashes early"),
        ]
    ) { setting in
        let count = setting.number("processes")
        let crashes = (count - 1) / 2
        var group = WatchedProcesses(
            count, titled: "Ben-Or's consensus at \(count) processes", disorder: 6, random: setting.random
        ) { BenOr(process: $0, processes: $1, crashes: crashes) }
        let names = group.names

        func tell(_ step: WatchedProcesses<BenOr>.Step, _ sentence: String) {
            var (step, said) = (step, sentence)
            while group.processes[step.index].needsCoin {
                let coin = group.random.coin()
                said += "; nobody has a value, so it tosses a coin: \(coin ? 1 : 0)"
                group.goOn(&step, .requested(.coin(coin)))
            }
            let process = group.processes[step.index]
            let decision = process.decision.map { $0 ? 1 : 0 }
            let decides = !step.reports.isEmpty
            if decides, let decision { said += "; it decides \(decision)" }
            group.note(
                step, decides ? .milestone : .step, said,
                state: decision.map { "decided \($0)" } ?? "round \(process.round)"
            ) { (.control, $0.description) }
        }

        for index in names.indices {
            let input = index % 2 == 0
            tell(
                group.step(index, .requested(.propose(input))),
                "\(names[index]) begins with \(input ? 1 : 0)")
        }
        var deliveries = 0
        while deliveries < 4000, !group.letters.isEmpty {
            if setting.has("crash"), deliveries == count, group.crashed == nil {
                group.crash(count - 1, losing: false, "\(names[count - 1]) crashes")
            }
            guard let letter = group.nextLetter() else { break }
            deliveries += 1
            guard letter.to != group.crashed, group.processes[letter.to].decision == nil else { continue }
            tell(
                group.step(receiving: letter),
                "\(names[letter.to]) receives \(letter.message) from \(names[letter.from])")
        }
        let left = group.staying.map { group.processes[$0].decision }
        let decided = Set(left.compactMap { $0 })
        let values =
            decided.isEmpty ? "nothing" : decided.map { $0 ? "1" : "0" }.sorted().joined(separator: ", ")
        group.recorder.say("decided: \(values), in \(group.processes.map(\.round).max() ?? 0) round(s)")
        if group.crashed != nil, crashes == 0, left.contains(nil) {
            group.recorder.say(
                "\(names[0]) waits for ever: Ben-Or's consensus ends only where fewer than half crash, and one of two is half"
            )
        }
        return Scenario.Outcome(
            run: group.recorder.run, isKept: decided.count == 1 && !left.contains(nil))
    }
}
