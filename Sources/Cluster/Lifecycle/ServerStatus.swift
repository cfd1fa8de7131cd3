import Member

/// What a server says about itself and its cluster to a server that may belong to another one.
package struct ServerStatus: Hashable, Sendable {
    package var cluster: ClusterIdentity
    package var server: Roster.Entry
    package var members: [Roster.Entry]
    /// A hash of the cluster token.
    package var token: UInt64 = 0
    /// The entries of `--join`, sorted.
    package var joinList: [String] = []
    /// Whether the server knows a leader.
    package var hasQuorum: Bool = false
    /// Identifies the standby that is attached to the cluster, as far as the server knows.
    package var standby: UInt64?

    // `Lifecycle.status` sets the remaining fields.

    package var servesClients: Bool = false
    /// The formations of other clusters. The server's quorum has proved to be alive since it first heard of them.
    package var confirmedAgainst: [UInt64] = []
    /// Set while the server stops, because its cluster has been replaced.
    package var replacement: Replacement?

    package init(cluster: ClusterIdentity, server: Roster.Entry, members: [Roster.Entry]) {
        (self.cluster, self.server, self.members) = (cluster, server, members)
    }

    /// The server's name or ID for messages. Any process can send a name, so it is shortened and has no control characters.
    package var label: String {
        let name = String(
            String.UnicodeScalarView(server.name.unicodeScalars.filter { $0.value >= 0x20 }.prefix(64)))
        return name.isEmpty ? String(server.id.rawValue, radix: 16) : "\"\(name)\""
    }

    /// Whether clients could take the two clusters for one. A common address does not show that, because it may have
    /// passed to a server of an unrelated cluster.
    package func isRelated(to other: ServerStatus) -> Bool {
        if cluster.clusterID == other.cluster.clusterID { return true }
        if members.contains(where: { other.lists($0, of: self) }) { return true }
        guard token == other.token, !joinList.isEmpty else { return false }
        return joinList == other.joinList
            || joinList.contains(where: other.server.peerURLs.contains)
                && other.joinList.contains(where: server.peerURLs.contains)
    }

    /// Whether this cluster was evidently bootstrapped by wiped members of the other one: it began empty, and has no voter
    /// of its own. This never holds in both directions. A restored or forced cluster may be a copy of this one,
    /// so it is no evidence.
    package func isAccident(beside other: ServerStatus) -> Bool {
        cluster.isBootstrapped && !other.cluster.mayBeCopy && hasOnlyVoters(of: other)
            && !other.hasOnlyVoters(of: self)
    }

    /// Whether this status could stop the receiver's cluster, so that it matters whether it is authentic.
    package func canStop(_ receiver: ServerStatus) -> Bool {
        replacement != nil || cluster.succeeds(receiver.cluster)
            || confirmedAgainst.contains(receiver.cluster.formation) && receiver.isAccident(beside: self)
    }

    /// A forced copy keeps the ID of the member that it was copied from, so the address must be the same too.
    private func hasOnlyVoters(of other: ServerStatus) -> Bool {
        members.allSatisfy { (voter: Roster.Entry) in
            voter.isLearner
                || other.lists(voter, of: self)
                    && other.members.contains { AddressChange.haveSameAddresses($0.peerURLs, voter.peerURLs) }
        }
    }

    /// The ID of an initial member is derived from its peer URLs and the token. A member that has joined later has another.
    private func lists(_ entry: Roster.Entry, of owner: ServerStatus) -> Bool {
        members.contains { (member: Roster.Entry) in
            member.id == entry.id
                || token == owner.token && !entry.name.isEmpty && member.name == entry.name
                    && AddressChange.haveSameAddresses(member.peerURLs, entry.peerURLs)
        }
    }
}
