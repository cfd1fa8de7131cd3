import Automata
import Paxos

/// Continues Paxos with a rule switched off, one request at a time, until two values are chosen.
struct PaxosViolations: Continuations {
    let future: PaxosFuture
    private let values: [Payload]

    init(_ future: PaxosFuture) {
        self.future = future
        values = future.ballots.map(\.own) + future.solver.values.map { Payload($0) }
    }

    var start: PaxosFuture.State { future.start }

    func outcome(of state: PaxosFuture.State) -> String? {
        state.paxos.chosen.count < 2
            ? nil
            : "both \(state.paxos.chosen.prefix(2).map(\.vote.value.description).sorted().joined(separator: " and ")) are chosen"
    }

    /// The run of a counterexample. Independent steps are sorted by ballot, which is easier to read.
    func written(_ found: PaxosFuture.State) -> String {
        func rank(_ step: (request: PaxosFuture.Request, acceptor: Int)) -> (Int, Int, Int) {
            switch step.request {
            case .reboot: (-1, 0, step.acceptor)
            case .prepare(let ballot): (ballot, 0, step.acceptor)
            case .accept(let ballot, _): (ballot, 1, step.acceptor)
            }
        }
        var (rest, sorted): ([(request: PaxosFuture.Request, acceptor: Int)], PaxosFuture.State?) = (
            found.steps, start
        )
        while !rest.isEmpty {
            let ranks: [(ballot: Int, phase: Int, acceptor: Int)] = rest.map(rank)
            let ready: [Int] = ranks.indices.filter { index in
                !ranks[..<index].contains {
                    $0.acceptor == ranks[index].acceptor
                        || $0.ballot == ranks[index].ballot && $0.phase != ranks[index].phase
                }
            }
            let (request, acceptor) = rest.remove(at: ready.min { ranks[$0] < ranks[$1] } ?? 0)
            sorted = sorted.flatMap { future.state(after: request, at: acceptor, in: $0) }
        }
        return future.written(sorted.flatMap { outcome(of: $0) == nil ? nil : $0 } ?? found)
    }

    private func number(_ value: Payload?) -> Int { value.flatMap(values.firstIndex) ?? -1 }

    /// Acceptors are interchangeable, so their parts of the key are sorted. A vote is identified by its ballot.
    func key(of state: PaxosFuture.State) -> [Int] {
        var key: [Int] = [state.paxos.chosen.count, number(state.paxos.chosen.first?.vote.value)]
        var parts: [StableHash] = state.paxos.acceptors.map { acceptor in
            var part = StableHash()
            part.combine(acceptor.promised.round << 32 | (acceptor.vote?.ballot.round ?? 0))
            return part
        }
        for open in future.ballots {
            let attempt: PaxosState.Attempt = state.paxos[open.ballot]
            key.append(number(attempt.value))
            for voter in attempt.voters { parts[voter].combine(open.ballot.round) }
            guard attempt.value == nil else { continue }
            for promise in attempt.promises {
                parts[promise.acceptor.index].combine(
                    open.ballot.round << 32 | (promise.vote?.ballot.round ?? 0))
            }
        }
        return key + future.alive.map { Int(truncatingIfNeeded: parts[$0].value.low) }.sorted()
    }

    func successors(of state: PaxosFuture.State) -> [PaxosFuture.State] {
        var next: [PaxosFuture.State] = []
        func add(_ request: PaxosFuture.Request, where matters: (Int) -> Bool) {
            for acceptor in future.alive where matters(acceptor) {
                if let state = future.state(after: request, at: acceptor, in: state) { next.append(state) }
            }
        }
        for (index, open) in future.ballots.enumerated() {
            let attempt: PaxosState.Attempt = state.paxos[open.ballot]
            // A shortest run has no prepare beyond the quorum that the proposer uses, except to lower a promise.
            let needsPromises: Bool =
                attempt.value == nil
                && attempt.promises.count < start.paxos[open.ballot].promises.count
                    + future.rules.quorums.phase1
            add(.prepare(index)) { acceptor in
                needsPromises && !attempt.promises.contains { $0.acceptor.index == acceptor }
                    || future.rules.without == .prepareCheck
                        && state.paxos.acceptors[acceptor].promised > open.ballot
            }
            for value in attempt.value.map({ [$0] })
                ?? future.rules.choices(from: attempt.promises, own: open.own).map(\.value)
            {
                add(.accept(index, value)) { state.paxos.acceptors[$0].vote?.ballot != open.ballot }
            }
        }
        add(.reboot) { _ in true }
        return next
    }
}
