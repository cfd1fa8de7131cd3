import Automata
import Paxos
import Replica

/// What a member has gathered in this turn. The replica gets all of it at once at the end of the turn.
struct OutgoingProposals: Sendable {
    /// They are in the `ProposalTable` already.
    var proposals: [Proposal] = []
    /// Commands of etcd users that wait for their origin list; see `OriginEnvelope`. They have no number yet.
    private(set) var unlisted: [(wrapped: Payload, command: Payload, client: ClientToken)] = []
    private(set) var unlistedBytes: Int = 0

    mutating func addUnlisted(_ command: Payload, wrappedIn wrapped: Payload, of client: ClientToken) {
        unlisted.append((wrapped, command, client))
        unlistedBytes += wrapped.count
    }

    mutating func removeUnlisted() {
        unlisted.removeAll(keepingCapacity: true)
        unlistedBytes = 0
    }
}
