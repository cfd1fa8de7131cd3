import Impossibility
import TextForms

/// `synod lab flp …`: why consensus is impossible in an asynchronous system, and what helps.
///
/// Exit codes: 0 the run shows the claim, 1 it does not, 2 wrong command line, 3 there were more
/// configurations than allowed, 130 the user interrupted the run.
struct ImpossibilityProgram {
    static let usage = """
        usage: lab flp valence [--protocol NAME] [--processes N] [--ballots N,N]
                               [--rounds N] [--max-configurations N]
               lab flp adversary [--processes N] [--deliveries N] [--seed N] [--omega]
               lab flp ben-or [--processes N] [--crashes N] [--seeds N] [--from N]

        Explore the FLP impossibility result and two ways around it.

        commands:
          valence    Enumerate the configurations of a small protocol, and find the
                     decisions that are reachable from each.
          adversary  Run a scheduler that keeps Paxos undecided although it delivers
                     every message.
          ben-or     Run Ben-Or's randomized protocol with crashes and an adversarial
                     scheduler.

        options:
          --processes N           Number of processes (default 3, or 5 for ben-or).
          --json                  Print the result as one line of JSON.

        options of valence:
          --protocol NAME         Protocol to analyze: wait-for-all,
                                  wait-for-all-but-one, paxos (the default) or ben-or.
          --ballots N,N           Number of ballots that each process may start, for
                                  paxos (default 1,1).
          --rounds N              Number of rounds, for ben-or (default 1).
          --max-configurations N  Stop after N configurations (default 2000000).

        options of adversary:
          --deliveries N          Number of messages to deliver (default 100000).
          --seed N                Seed of the run (default 1).
          --omega                 Afterwards, let the failure detector Ω name a leader.

        options of ben-or:
          --crashes N             Number of processes that crash (default: the largest
                                  minority).
          --seeds N               Number of seeds to run (default 1000).
          --from N                First seed to run (default 1).

        Exit codes: 0 the run shows the expected result, 1 it does not, 2 invalid
        command line, 3 the limit on configurations was reached, 130 interrupted (the
        results so far are printed).
        """

    private let say: (String) -> Void
    private let complain: (String) -> Void

    private let isInterrupted: () -> Bool

    /// `isInterrupted` is asked while a search goes on: once it says yes, what was found so far is said.
    init(
        say: @escaping (String) -> Void, complain: @escaping (String) -> Void,
        isInterrupted: @escaping () -> Bool = { false }
    ) {
        self.say = say
        self.complain = complain
        self.isInterrupted = isInterrupted
    }

    func run(_ arguments: [String]) -> Int32 {
        do {
            if arguments.asksForHelp {
                say(Self.usage)
                return 0
            }
            guard let name = arguments.first else {
                throw OptionError("expected a command: valence, adversary or ben-or")
            }
            let task = try OptionValue.choice(of: ImpossibilityArguments.Task.self).value(
                name, of: "the command")
            let options = try ImpossibilityArguments(task, arguments.dropFirst())
            switch task {
            case .valence: return try valence(options)
            case .adversary: return adversary(options)
            case .benOr: return try benOr(options)
            }
        } catch {
            return OptionError.refuse(error, command: "lab flp", complain: complain)
        }
    }

    private func valence(_ options: ImpossibilityArguments) throws(OptionError) -> Int32 {
        let ballots = options.ballots ?? [1, 1]
        guard options.ballots == nil || options.studied == .paxos else {
            throw OptionError("--ballots requires --protocol paxos")
        }
        guard options.rounds == nil || options.studied == .benOr else {
            throw OptionError("--rounds requires --protocol ben-or")
        }
        guard ballots.count <= options.processes else {
            throw OptionError("--ballots has more entries than there are processes")
        }
        let progress = ProgressLine()
        let report = options.studied.valences(
            processes: options.processes, ballots: ballots, rounds: options.rounds ?? 1,
            limit: options.configurations
        ) { inputs, configurations in
            progress.show(count: configurations) {
                "inputs \(inputs): \(configurations) configurations, \($0) more a second"
            }
            return !isInterrupted()
        }
        progress.clear()
        if options.printsJSON {
            say(report.json(name: options.studied.rawValue))
        } else {
            report.lines.forEach(say)
        }
        if report.disagrees { return 1 }
        return report.isInterrupted ? Interrupt.exitCode : report.isCut ? 3 : 0
    }

    private func adversary(_ options: ImpossibilityArguments) -> Int32 {
        let (seed, omega) = (options.firstSeed, options.namesLeader)
        let report = AdversaryReport(
            processes: options.processes, deliveries: options.deliveries, seed: UInt64(seed), omega: omega)
        if options.printsJSON { say(report.json(seed: seed)) } else { report.lines.forEach(say) }
        return report.stayedUndecided && report.isSafe && (!omega || report.decidedAt != nil) ? 0 : 1
    }

    private func benOr(_ options: ImpossibilityArguments) throws(OptionError) -> Int32 {
        let (processes, first, wanted) = (options.processes, options.firstSeed, options.seeds)
        let most = (processes - 1) / 2
        let crashes = try OptionValue<Int>.number(0...most).value(
            options.crashes ?? "\(most)", of: "--crashes")
        var decided = 0
        var rounds: [UInt32] = []
        var failed: [Int] = []
        let progress = ProgressLine()
        for seed in first..<first + wanted {
            if isInterrupted() { break }
            progress.show(count: rounds.count) { "\(rounds.count) of \(wanted) seeds, \($0) a second" }
            let run = BenOrRun(processes: processes, crashes: crashes, seed: UInt64(seed))
            if run.isDecided { decided += 1 }
            if !run.isSafe || !run.isDecided { failed.append(seed) }
            rounds.append(run.rounds)
        }
        progress.clear()
        let isCut = rounds.count < wanted
        guard !rounds.isEmpty else { return Interrupt.exitCode }
        let seeds = rounds.count
        rounds.sort()
        if options.printsJSON {
            say(
                "{\"processes\":\(processes),\"crashes\":\(crashes),\"seeds\":\(seeds),\"decided\":\(decided),"
                    + "\"medianRounds\":\(rounds[rounds.count / 2]),\"mostRounds\":\(rounds[rounds.count - 1]),"
                    + "\"failed\":[\(failed.map(String.init).joined(separator: ","))]}")
        } else {
            say(
                "Ben-Or with \(processes) processes, \(crashes) of which crash: in \(decided) of \(seeds) seeds everybody "
                    + "left has decided, in \(rounds[rounds.count / 2]) rounds half of the time and "
                    + "\(rounds[rounds.count - 1]) at most; \(failed.isEmpty ? "agreement and validity always" : "")"
            )
            if isCut { say("interrupted after \(seeds) seeds") }
            for seed in failed.prefix(10) { say("seed \(seed) fails: flp ben-or --from \(seed) --seeds 1") }
        }
        return !failed.isEmpty ? 1 : isCut ? Interrupt.exitCode : 0
    }
}
