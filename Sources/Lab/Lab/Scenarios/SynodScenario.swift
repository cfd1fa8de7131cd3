import Automata
import Paxos
import SpaceTime

/// Single-decree Paxos with proposers that outbid each other.
enum SynodScenario {
    static let duel = Scenario(
        "paxos-duel", "Proposers outbid each other until one is left alone for long enough.",
        [
            ScenarioParameter("processes", .number(3, 2...9), "how many accept"),
            ScenarioParameter("proposers", .processes([1, 2]), "who proposes, each its own name"),
            ScenarioParameter("loss", .number(0, 0...50), "of a hundred messages, how many are lost"),
            ScenarioParameter("deliveries", .number(200, 10...4000), "after which the run is broken off"),
        ]
    ) { setting in
        let proposers = setting.list("proposers").map { $0 - 1 }
        let count = setting.number("processes")
        var duel = Duel(
            group: WatchedProcesses(
                count, titled: "Paxos with \(proposers.count) proposers at \(count) acceptors",
                random: setting.random
            ) { SynodProcess(process: $0, configuration: Configuration(voters: $1)) },
            loss: setting.number("loss"))
        for proposer in proposers {
            let name = duel.group.names[proposer]
            duel.step(
                proposer, .requested(.propose(Payload("\(name)"))), "\(name) proposes and begins ballot 1")
        }
        while !duel.undecided.isEmpty, duel.deliveries < setting.number("deliveries") {
            if duel.deliver() { continue }
            // Everything was lost: whoever proposes and does not know the outcome tries again.
            let waiting = proposers.filter { duel.undecided.contains($0) }
            if waiting.isEmpty { break }
            for proposer in waiting { duel.retry(proposer) }
        }
        let decided = Set(duel.group.processes.compactMap { $0.decision?.description })
        let open = duel.undecided.count
        duel.group.recorder.say(
            decided.isEmpty
                ? "nobody has decided in \(duel.deliveries) deliveries"
                : "decided: \(decided.sorted().joined(separator: ", "))\(open > 0 ? "; \(open) do not know it yet" : "")"
        )
        return Scenario.Outcome(run: duel.group.recorder.run, isKept: decided.count <= 1)
    }

    private struct Duel {
        var group: WatchedProcesses<SynodProcess>
        /// Of a hundred messages.
        let loss: Int
        private(set) var deliveries = 0

        init(group: WatchedProcesses<SynodProcess>, loss: Int) {
            self.group = group
            self.loss = loss
        }

        var undecided: [Int] {
            group.names.indices.filter { group.processes[$0].decision == nil }
        }

        /// False when nothing is on its way.
        mutating func deliver() -> Bool {
            guard let letter = group.nextLetter() else { return false }
            deliveries += 1
            guard group.random.index(100) >= loss else { return true }
            let (sender, receiver) = (group.names[letter.from], group.names[letter.to])
            tell(group.step(receiving: letter), "\(receiver) receives \(letter.message) from \(sender)")
            return true
        }

        mutating func retry(_ index: Int) {
            let name = group.names[index]
            step(index, .requested(.lead(false)), "\(name) gives up waiting")
            guard let ballot = group.processes[index].proposer?.ballot else { return }
            step(
                index, .received(.nack(ballot, promised: ballot), from: name),
                "\(name) gives its ballot \(ballot) up")
            step(index, .requested(.lead(true)), "\(name) begins a new ballot")
        }

        mutating func step(_ index: Int, _ input: SynodProcess.Input, _ sentence: String) {
            tell(group.step(index, input), sentence)
        }

        private mutating func tell(_ step: WatchedProcesses<SynodProcess>.Step, _ sentence: String) {
            let process = group.processes[step.index]
            var meaning = step.sent.first.map { Self.meaning(of: $0.message) } ?? ""
            if case .decided(let value)? = step.reports.first {
                meaning = "; \(value) is chosen, and it decides"
            }
            group.note(
                step, step.reports.isEmpty ? .step : .milestone, sentence + meaning,
                state: Self.state(of: process), details: Self.details(of: process)
            ) { (.control, $0.description) }
        }

        private static func meaning(of message: SynodMessage) -> String {
            switch message {
            case .prepare(let ballot): "; it begins ballot \(ballot) and asks all for a promise"
            case .promise(let ballot, let vote):
                "; it promises to accept nothing below \(ballot)"
                    + (vote.map { ", and says that it accepted \($0)" } ?? "")
            case .accept(let vote): "; a quorum has promised, so it asks all to accept \(vote)"
            case .accepted(let vote): "; it accepts \(vote)"
            case .nack(_, let promised): "; it refuses, having promised \(promised)"
            case .chosen: ""
            }
        }

        private static func state(of process: SynodProcess) -> String {
            if let decision = process.decision { return "decided \(decision)" }
            let acceptor = process.acceptor
            let promise = acceptor.promised == .none ? "promised nothing" : "promised \(acceptor.promised)"
            return promise + (acceptor.vote.map { ", accepted \($0)" } ?? "")
        }

        private static func details(of process: SynodProcess) -> [SpaceTimeRun.Detail] {
            guard let proposer = process.proposer else { return [] }
            let line =
                switch proposer.phase {
                case .idle: "no ballot under way"
                case .preparing(let promises):
                    "promises: \(promises.map(\.acceptor.description).joined(separator: " ")) "
                        + "(\(promises.count) of \(process.configuration.voters.count))"
                case .proposing(let value): "asks all to accept \(value)"
                }
            return [SpaceTimeRun.Detail("ballot \(proposer.ballot) of \(process.process)", [line])]
        }
    }
}
