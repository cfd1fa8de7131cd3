import Automata
import Replica

/// What a member of a running cluster says when it connects to an address at which it expects another member.
///
/// A server that has lost its disk learns of its former cluster only in this way. Before it bootstraps, a contact
/// makes it rejoin (`BootstrapGuard`). Afterward, a contact makes the second cluster stop (`supersedes`).
package struct ClusterContact: Hashable, Sendable {
    /// What a server's settings say about its place in a cluster.
    package struct Settings: Hashable, Sendable {
        /// A hash of the cluster token.
        package var token: UInt64
        package var member: JoinCandidate?
        /// The entries of `--join`, sorted. Empty without `--bootstrap-expect`.
        package var bootstrapList: [String]

        package init(token: UInt64, member: JoinCandidate?, bootstrapList: [String]) {
            (self.token, self.member, self.bootstrapList) = (token, member, bootstrapList)
        }
    }

    /// The server that is contacted. While it is empty, its IDs are those that a bootstrap would give it.
    package struct Recipient: Hashable, Sendable {
        package var clusterID: UInt64
        package var memberID: ProcessID
        package var settings: Settings

        package init(clusterID: UInt64, memberID: ProcessID, settings: Settings) {
            (self.clusterID, self.memberID, self.settings) = (clusterID, memberID, settings)
        }
    }

    /// A stamp that is further in the future is a random nonce of an earlier release.
    private static let clockToleranceMilliseconds: Int64 = 24 * 3_600_000
    /// A peer's stamp that is further in the future shows that one of the two clocks was or is wrong.
    private static let clockSkewMilliseconds: Int64 = 60_000

    package var clusterID: UInt64
    /// The nonce of the sender's formation.
    package var formation: UInt64
    package var sender: ProcessID
    package var receiver: ProcessID
    /// The settings that the sender expects at the address. Only a join request carries them.
    package var expected: Settings?

    package init(
        clusterID: UInt64, formation: UInt64, sender: ProcessID, receiver: ProcessID,
        expected: Settings? = nil
    ) {
        (self.clusterID, self.formation) = (clusterID, formation)
        (self.sender, self.receiver, self.expected) = (sender, receiver, expected)
    }

    /// Whether the recipient's settings describe the sender's cluster. The address alone does not show that, because
    /// it may have passed to a server of an unrelated cluster.
    package func concerns(_ recipient: Recipient) -> Bool {
        // Both IDs are derived from peer URLs and the token.
        if clusterID == recipient.clusterID || receiver == recipient.memberID { return true }
        let own: Settings = recipient.settings
        guard let expected, expected.token == own.token else { return false }
        return expected.member != nil && expected.member == own.member
            || !expected.bootstrapList.isEmpty && expected.bootstrapList == own.bootstrapList
    }

    /// Whether the recipient belongs to a second cluster that was bootstrapped by accident, and must stop.
    ///
    /// Of two formations, only the later one can be superseded, and only if it began with empty directories. If the
    /// clocks are evidently wrong, a cluster of one counts as the later one, because that is what a wiped server forms.
    ///
    /// - Parameters:
    ///   - nonce: of the recipient's formation.
    ///   - members: the current and the initial members of the recipient's cluster. One that runs on an older directory
    ///     cannot learn that it was removed.
    package func supersedes(
        _ recipient: Recipient, formation nonce: UInt64, members: [ProcessID], unixMilliseconds now: Int64
    ) -> Bool {
        guard concerns(recipient), let own = FormationStamp(nonce: nonce), !own.isDeliberate,
            own.unixMilliseconds <= now + Self.clockToleranceMilliseconds
        else { return false }
        // One of this cluster's own members has started on a directory from before the bootstrap. It is refused,
        // and costs the cluster one vote, but one old disk must not stop the others.
        guard !members.contains(sender) else { return false }
        if let other = FormationStamp(nonce: formation), formation != nonce,
            other.unixMilliseconds > now + Self.clockSkewMilliseconds,
            members.allSatisfy({ $0 == recipient.memberID })
        {
            return true
        }
        return FormationStamp(nonce: formation)?.isEarlier(than: own) ?? true
    }
}
