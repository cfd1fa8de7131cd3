import Coordination

/// The conditions for adding a server and for leaving a cluster. The server and the simulator both apply them.
package enum MembershipRules {
    /// The parts of a peer URL that decide whether the members can use it.
    package struct Address: Hashable, Sendable {
        let host: String
        let isSecure: Bool

        package init(host: String, isSecure: Bool) {
            self.host = host
            self.isSecure = isSecure
        }

        package var isLoopback: Bool { ["localhost", "::1"].contains(host) || host.hasPrefix("127.") }
    }

    /// Why a leader at the addresses `ours` does not add a member at `theirs`; nil if it does.
    package static func objection(toAdding theirs: [Address], by ours: [Address]) -> String? {
        if ours.allSatisfy(\.isSecure), !theirs.allSatisfy(\.isSecure) {
            return "the cluster uses TLS between members, so the peer URLs must use https"
        }
        if !ours.contains(where: \.isLoopback), theirs.allSatisfy(\.isLoopback) {
            return "the other members cannot reach a loopback address; set --listen-peer-urls and "
                + "--initial-advertise-peer-urls"
        }
        return nil
    }

    /// Why the member with this status must stay, as far as it can tell. The leader checks the quorum again.
    package static func objection(toLeaving status: ServiceStatus) -> String? {
        let voters: [ServiceMember] = status.members.filter { !$0.isLearner }
        guard voters.contains(where: { $0.id == status.memberID }) else { return nil }
        let others: [ServiceMember] = voters.filter { $0.id != status.memberID }
        guard !others.isEmpty else { return "it is the last voting member of the cluster" }
        let missing: [ServiceMember] = others.filter {
            !status.hasVote($0) || !status.reachedMembers.contains($0.id)
        }
        guard others.count - missing.count <= others.count / 2 else { return nil }
        return "the remaining members would have no quorum. Start or remove these members first: "
            + missing.map(\.name).joined(separator: ", ")
    }
}
