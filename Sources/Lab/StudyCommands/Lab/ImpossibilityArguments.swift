import Impossibility
import TextForms

/// The options of `lab flp`. Each task has its own table.
struct ImpossibilityArguments {
    enum Task: String, CaseIterable {
        case valence, adversary
        case benOr = "ben-or"
    }

    private(set) var printsJSON = false
    private(set) var namesLeader = false
    private(set) var processes: Int
    private(set) var studied = StudiedProtocol.paxos
    private(set) var ballots: [Int]?
    private(set) var rounds: Int?
    private(set) var configurations = 2_000_000
    private(set) var deliveries = 100_000
    /// As typed, because its range depends on the number of processes.
    private(set) var crashes: String?
    private(set) var firstSeed = 1
    private(set) var seeds = 1000

    init(_ task: Task, _ arguments: ArraySlice<String>) throws(OptionError) {
        processes = task == .benOr ? 5 : 3
        let common: [OptionRow<Self>] = [
            .flag("--json") { $0.printsJSON = true }, .flag("--omega") { $0.namesLeader = true },
        ]
        try OptionTable(Self.rows(of: task) + common).parse(arguments, into: &self)
    }

    private static func rows(of task: Task) -> [OptionRow<Self>] {
        switch task {
        case .valence:
            [
                .value("--protocol", .choice(of: StudiedProtocol.self)) { $0.studied = $1 },
                .value("--processes", .number(2...5)) { $0.processes = $1 },
                .value("--ballots", .numbers(0...8)) { $0.ballots = $1 },
                .value("--rounds", .number(1...8)) { $0.rounds = $1 },
                .value("--max-configurations", .number(1...100_000_000)) { $0.configurations = $1 },
            ]
        case .adversary:
            [
                .value("--processes", .number(2...7)) { $0.processes = $1 },
                .value("--deliveries", .number(1...100_000_000)) { $0.deliveries = $1 },
                .value("--seed", .number(from: 0)) { $0.firstSeed = $1 },
            ]
        case .benOr:
            [
                .value("--processes", .number(2...15)) { $0.processes = $1 },
                .value("--crashes", .text("N")) { $0.crashes = $1 },
                .value("--seeds", .number(1...1_000_000)) { $0.seeds = $1 },
                .value("--from", .number(0...Int.max / 2)) { $0.firstSeed = $1 },
            ]
        }
    }
}
