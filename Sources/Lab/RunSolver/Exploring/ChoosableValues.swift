import Automata
import Paxos

/// The values that correct Paxos can still choose.
///
/// Two reductions keep the search small. An acceptor grants requests in ascending order of ballots, so the ballots can run
/// one after the other. And a ballot matters only if a quorum accepts it, or if one acceptor reports it to a later ballot.
struct ChoosableValues: Continuations {
    typealias State = (run: PaxosFuture.State, ballot: Int)

    let future: PaxosFuture
    var start: State { (future.start, 0) }

    func outcome(of state: State) -> String? {
        state.run.paxos.chosen.first.map {
            future.solver.values.contains("\($0.vote.value)") ? "\($0.vote.value)" : "any other value"
        }
    }

    func key(of state: State) -> [Int] {
        [state.ballot, state.run.paxos.chosen.count]
            + state.run.paxos.acceptors.flatMap { acceptor -> [Int] in
                [-1, Int(acceptor.vote?.ballot.round ?? 0)] + (acceptor.vote?.value.bytes.map(Int.init) ?? [])
            }
    }

    func successors(of state: State) -> [State] {
        guard state.ballot < future.ballots.count else { return [] }
        var next: [PaxosFuture.State] = [state.run]
        for (value, prepared) in proposals(in: state) {
            let request: PaxosFuture.Request = .accept(state.ballot, value)
            let others: [Int] = future.alive.filter {
                !prepared.paxos[future.ballots[state.ballot].ballot].voters.contains($0)
            }
            let accepted: PaxosFuture.State = send(request, to: others, in: prepared)
            // Passing the value on to a later ballot is of interest only if this one cannot choose it.
            next +=
                accepted.paxos.chosen.isEmpty
                ? others.compactMap { future.state(after: request, at: $0, in: prepared) } : [accepted]
        }
        return next.map { ($0, state.ballot + 1) }
    }

    private func send(_ request: PaxosFuture.Request, to acceptors: [Int], in state: PaxosFuture.State)
        -> PaxosFuture.State
    {
        acceptors.reduce(state) {
            $0.paxos.chosen.isEmpty ? future.state(after: request, at: $1, in: $0) ?? $0 : $0
        }
    }

    /// Each value that the ballot can get, with the state after the first phase that allows it.
    private func proposals(in state: State) -> [(Payload, PaxosFuture.State)] {
        let open: PaxosFuture.OpenBallot = future.ballots[state.ballot]
        let attempt: PaxosState.Attempt = state.run.paxos[open.ballot]
        if let value = attempt.value { return [(value, state.run)] }
        let unasked: [Int] = future.alive.filter { !attempt.promises.map(\.acceptor.index).contains($0) }
        let promises: [SynodProposer.Promise] = send(.prepare(state.ballot), to: unasked, in: state.run)
            .paxos[open.ballot].promises
        return future.rules.choices(from: promises, own: open.own).map {
            ($0.value, send(.prepare(state.ballot), to: $0.quorum.filter(unasked.contains), in: state.run))
        }
    }
}
