import Automata
import Paxos

/// What clients want to be chosen while a leader can propose nothing, in order.
struct HeldProposals: Hashable, Sendable {
    struct Held: Hashable, Sendable {
        let proposal: Proposal
        let origin: Origin
    }

    private var held: [Held] = []
    private(set) var bytes = 0

    var count: Int { held.count }
    var isEmpty: Bool { held.isEmpty }

    mutating func append(_ proposal: Proposal, from origin: Origin, bytes: Int) {
        held.append(Held(proposal: proposal, origin: origin))
        self.bytes += bytes
    }

    /// Takes the proposals up to the first that must wait until all slots before its own are chosen.
    mutating func takeProposable(isLogChosen: Bool) -> [Entry] {
        let end: Int =
            held.dropFirst(isLogChosen ? 1 : 0).firstIndex(where: \.proposal.isBoundToLeader) ?? count
        let entries: [Entry] = held[..<end].map { Entry.payload($0.proposal.id, $0.proposal.payload) }
        held.removeFirst(end)
        bytes -= entries.reduce(0) { $0 + $1.sizeHint }
        return entries
    }

    mutating func takeAll() -> [Held] {
        defer { self = HeldProposals() }
        return held
    }
}
