import Automata
import Paxos

/// The ballots that can continue a Paxos run, and the steps that they can take.
struct PaxosFuture: Sendable {
    struct OpenBallot {
        let ballot: Ballot
        let name: String
        let proposer: String
        let own: Payload
    }

    /// A ballot is an index into `ballots`.
    enum Request: Equatable {
        case prepare(Int)
        case accept(Int, Payload)
        case reboot
    }

    struct State {
        var paxos: PaxosState
        var steps: [(request: Request, acceptor: Int)] = []
    }

    let solver: PaxosSolver
    let rules: PaxosRules
    let start: State
    /// In ascending order.
    private(set) var ballots: [OpenBallot] = []
    let alive: [Int]

    /// Adds a higher ballot for each of `newBallots`. Nil stands for a proposer or a value that the run does not have.
    init(_ solver: PaxosSolver, from state: PaxosState, newBallots: [(proposer: Int?, value: String?)]) {
        let script: PaxosScript = solver.script
        (self.solver, rules, start) = (solver, script.rules, State(paxos: state))
        alive = script.acceptors.filter { !state.crashed.contains($0) }
        var values: [String] = script.values.unused(state.attempts.count + newBallots.count) { "new\($0)" }
        for (ballot, attempt) in state.attempts.sorted(by: { $0.key < $1.key }) {
            guard let proposer = attempt.proposer, !state.crashed.contains(proposer) else { continue }
            ballots.append(
                OpenBallot(
                    ballot: ballot, name: script.name(ballot), proposer: script.names[proposer],
                    own: attempt.value
                        ?? Payload(state.wishes[proposer] ?? solver.inputs[proposer] ?? values.removeFirst()))
            )
        }
        let proposers: [String] = script.names.unused(newBallots.count) { "N\($0)" }
        for (index, new) in newBallots.enumerated() {
            let (ballot, name): (Ballot, String) = script.ballot(above: index + 1)
            // An acceptor proposes if the run has no space for another process.
            let proposer: Int? =
                new.proposer ?? (script.names.count + index < RunLimits.processes ? nil : alive.first)
            ballots.append(
                OpenBallot(
                    ballot: ballot, name: name,
                    proposer: proposer.map { script.names[$0] } ?? proposers[index],
                    own: Payload(new.value ?? values.removeFirst())))
        }
    }

    /// Nil if the acceptor refuses the request, or if a reboot changes nothing.
    func state(after request: Request, at acceptor: Int, in state: State) -> State? {
        var (next, core): (State, SynodAcceptor) = (state, state.paxos.acceptors[acceptor])
        switch request {
        case .prepare(let index):
            guard case .promise(let ballot, let vote) = rules.prepare(ballots[index].ballot, at: &core) else {
                return nil
            }
            next.paxos.acceptors[acceptor] = core
            next.paxos.countPromise(ballot, reporting: vote, from: acceptor)
        case .accept(let index, let value):
            guard
                case .accepted(let vote) = rules.accept(
                    SynodVote(ballot: ballots[index].ballot, value: value), at: &core)
            else { return nil }
            next.paxos.acceptors[acceptor] = core
            next.paxos.count(vote, by: acceptor, under: rules)
        case .reboot:
            guard rules.restarted(core) != core else { return nil }
            next.paxos.acceptors[acceptor] = rules.restarted(core)
        }
        next.steps.append((request, acceptor))
        return next
    }

    /// The typed run, followed by the steps that lead to a state.
    func written(_ state: State) -> String {
        var lines: [String] = solver.script.written
        if !state.steps.isEmpty, !solver.script.lines.isEmpty {
            lines += ["---"] + solver.latePromises + (solver.latePromises.isEmpty ? [] : ["---"])
        }
        var previous: Request?
        for (request, acceptor) in state.steps {
            let name: String = solver.script.names[acceptor].quotedIfNeeded
            switch request {
            case .reboot: lines.append("\(name): reboot")
            case _ where request == previous: lines[lines.count - 1] += ", \(name)"
            case .prepare(let index):
                lines.append(
                    "\(ballots[index].proposer.quotedIfNeeded): prepare \(ballots[index].name) to \(name)")
            case .accept(let index, let value):
                lines.append(
                    "\(ballots[index].proposer.quotedIfNeeded): accept \(ballots[index].name) \(value.description.quotedIfNeeded) to \(name)"
                )
            }
            previous = request
        }
        return lines.joined(separator: "\n")
    }
}
