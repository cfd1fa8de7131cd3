import Automata
import Paxos

/// The decisions of acceptors and proposers. To switch a rule off, it withholds state from the unchanged cores.
struct PaxosRules: Sendable {
    let quorums: (phase1: Int, phase2: Int)
    let without: ProtocolRule?

    func prepare(_ ballot: Ballot, at acceptor: inout SynodAcceptor) -> SynodMessage {
        if without == .prepareCheck { acceptor = SynodAcceptor(vote: acceptor.vote) }
        return acceptor.onPrepare(ballot)
    }

    func accept(_ vote: SynodVote, at acceptor: inout SynodAcceptor) -> SynodMessage {
        let promised: Ballot = acceptor.promised
        if without == .acceptCheck { acceptor = SynodAcceptor(vote: acceptor.vote) }
        let reply: SynodMessage = acceptor.onAccept(vote)
        if without == .promiseOnAccept || acceptor.promised < promised {
            acceptor = SynodAcceptor(promised: promised, vote: acceptor.vote)
        }
        return reply
    }

    func restarted(_ acceptor: SynodAcceptor) -> SynodAcceptor {
        switch without {
        case .durablePromise: SynodAcceptor(vote: acceptor.vote)
        case .durableValue: SynodAcceptor(promised: acceptor.promised)
        case .durableState: SynodAcceptor()
        default: acceptor
        }
    }

    /// The value that a proposer picks from all of these promises. Nil if they are fewer than a quorum.
    func value(from promises: [SynodProposer.Promise], own: Payload) -> Payload? {
        guard promises.count >= quorums.phase1,
            let all = try? Configuration(
                voters: promises.map(\.acceptor), quorums: .flexible(phase1: promises.count, phase2: 1))
        else { return nil }
        var core = SynodProposer(process: PaxosScript.owner, value: own)
        _ = core.begin()
        let lowest: Ballot? = without == .highestBallot ? promises.compactMap(\.vote?.ballot).min() : nil
        for promise in promises {
            let isHidden: Bool = without == .valueAdoption || lowest != nil && promise.vote?.ballot != lowest
            _ = core.onPromise(core.ballot, isHidden ? nil : promise.vote, from: promise.acceptor, in: all)
        }
        guard case .proposing(let value) = core.phase else { return nil }
        return value
    }

    /// Each value that some quorum of these promises allows, with such a quorum.
    func choices(from promises: [SynodProposer.Promise], own: Payload) -> [(value: Payload, quorum: [Int])] {
        guard promises.count >= quorums.phase1 else { return [] }
        // A quorum's value depends only on its highest vote, so the others can be the lowest ones.
        let sorted: [SynodProposer.Promise] = promises.sorted {
            $0.vote?.ballot ?? .none < $1.vote?.ballot ?? .none
        }
        var choices: [(value: Payload, quorum: [Int])] = []
        for highest in sorted[(quorums.phase1 - 1)...] {
            let quorum: [SynodProposer.Promise] = sorted.prefix(quorums.phase1 - 1) + [highest]
            let reported: [Payload?] = without == .highestBallot ? quorum.map(\.vote?.value) : []
            for case let value? in [value(from: quorum, own: own)] + reported
            where !choices.contains(where: { $0.value == value }) {
                choices.append((value, quorum.map(\.acceptor.index).sorted()))
            }
        }
        return choices
    }
}
