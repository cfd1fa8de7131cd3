import Automata

/// What a member of a running cluster says when it connects to an address at which it expects another member.
///
/// A server that has lost its disk learns of its former cluster only in this way. Before it bootstraps, a contact
/// makes it rejoin (`BootstrapGuard`).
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
}
