/// The settings that a cluster replicates, as text.
///
/// Each is stored as the promise of a vote to a reserved member ID, with its value in place of a client URL. Earlier
/// releases store such a row and ignore it, so their stores stay equal to ours and a downgrade remains possible. A change
/// takes no revision, passes all alarms, and survives a restore.
package struct ClusterSettings: Hashable, Sendable {
    /// The raw values are stored.
    package enum Key: UInt64, CaseIterable, Sendable {
        case apiQuotas = 0
        case prefixQuotas, rateLimits, clusterSize, leaderPriorities
        /// The number of voters that the cluster has had for a while. The leader maintains it.
        case establishedSize
        /// The members that would bootstrap a cluster alone if they lost their data. Each maintains its own entry.
        case soleBootstrappers
        /// The sessions that an administrator has ended, until they have expired. The leader maintains it.
        case endingSessions
        /// The command versions that the members are known to understand; see `VersionRecord`. Unlike the others, it
        /// does not survive a restore.
        case commandVersions
        /// While it is set, commands carry no preconditions, so that a member can go back to release 0.5 under load.
        case downgradeTarget

        /// What an operator calls the setting; nil if only the members change it.
        package var name: String? {
            switch self {
            case .apiQuotas: "api-quota-bytes"
            case .prefixQuotas: "prefix-quota-bytes"
            case .rateLimits: "client-rate-limits"
            case .clusterSize: "cluster-size"
            case .leaderPriorities: "leader-priorities"
            case .downgradeTarget: "downgrade-target"
            case .establishedSize, .soleBootstrappers, .endingSessions, .commandVersions: nil
            }
        }

        fileprivate var rowID: UInt64 { 0x5345_5454_494E_4700 + rawValue }
    }

    private let values: [String?]

    package init(from reader: any OrderedReader) throws {
        values = try Key.allCases.map { (key: Key) -> String? in
            let row: [UInt8]? = try reader.value(of: MetaKey.member.bytes(of: key.rowID), in: .meta)
            return try row?.withUnsafeBytes { try ServiceMember(tableValue: $0) }.clientURLs.first
        }
    }

    package subscript(key: Key) -> String? { values[Int(key.rawValue)] }

    /// Removes a setting outside the log, from a store with which a new cluster begins.
    static func remove(_ key: Key, in transaction: any OrderedTransaction) throws {
        try transaction.remove(MetaKey.member.bytes(of: key.rowID), in: .meta)
    }

    /// A write that changes no setting and no data.
    package static var emptyCommand: LedgerCommand { .promiseVote(to: ~(Key.apiQuotas.rowID - 1)) }

    /// - Parameter value: Nil removes the setting.
    package static func command(setting key: Key, to value: String?) -> LedgerCommand {
        .publishMember(
            id: key.rowID, name: ServiceMember.votePromise, peerURLs: [], clientURLs: value.map { [$0] } ?? []
        )
    }
}
