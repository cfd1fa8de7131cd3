import Automata
import Consensus
import ModelChecking

/// The production's `BenOr` at every process, with every order of messages and every coin, for a bounded number of
/// rounds. A process that crashes is one that takes no more steps, so crashes need no steps of their own, and what
/// was sent may come any number of times or never.
struct BenOrSystem: Sendable {
    /// What each process proposes.
    var inputs = [false, true, true]
    /// How many crashes the processes are prepared for.
    var crashes = 1
    var rounds = 1

    func model() -> ProcessSystem<CheckedParticipant<BenOr>> {
        let names = inputs.indices.map { ProcessID(UInt64($0) + 1) }
        var options = SystemOptions()
        options.network = .everSent
        options.durability = .withStep
        let inputs = inputs
        let processes = zip(names, inputs).map { name, input in
            let process = BenOr(
                process: name, processes: names, crashes: crashes, roundLimit: UInt32(rounds))
            // Whatever matters of its reports is in its state.
            let checked = CheckedParticipant(
                process, asked: [.propose(input)],
                wishes: { $0.process.needsCoin ? [.coin(false), .coin(true)] : [] }, remembers: { _ in false }
            )
            return (name, checked)
        }
        var words = SystemWords<CheckedParticipant<BenOr>>()
        words.request = { $0 == .coin(true) ? "tosses 1" : "tosses 0" }
        words.process = { checked in
            let decision = checked.process.decision.map { ", decided \($0 ? 1 : 0)" } ?? ""
            return "round \(checked.process.round)\(decision)"
        }
        return ProcessSystem(
            processes, options,
            properties: [
                .always("agreement") { view in
                    let decisions = Self.decisions(view)
                    return decisions.allSatisfy { $0 == decisions[0] }
                },
                .always("validity") { view in Self.decisions(view).allSatisfy(inputs.contains) },
                .sometimes("decided") { !Self.decisions($0).isEmpty },
            ],
            outcomes: [false, true].map { value in
                .sometimes("\(value ? 1 : 0) is decided") { Self.decisions($0).contains(value) }
            }, words: words)
    }

    private static func decisions(_ view: SystemView<CheckedParticipant<BenOr>>) -> [Bool] {
        view.processes.indices.compactMap { view.process(at: $0).process.decision }
    }
}
