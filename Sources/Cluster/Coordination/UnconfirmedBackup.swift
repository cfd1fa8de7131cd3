/// Why a member refuses a backup that could lack an acknowledged write.
///
/// Every backup begins with a linearizable read, unless the user has asked for a stale one. The view that is opened after
/// that read has every write that was acknowledged before the backup began.
package struct UnconfirmedBackup: Error, CustomStringConvertible {
    private let cause: ServiceError

    /// - Parameter cause: why the linearizable read has failed.
    package init(_ cause: ServiceError) { self.cause = cause }

    package var description: String {
        "the member cannot confirm with a quorum that it has every acknowledged write, because \(reason). Use another "
            + "member, or save the data that this one has with synod backup --stale or synod admin backup --stale"
    }

    private var reason: String {
        switch cause {
        case .noLeader, .leaderChanged, .notLeader: "it follows no leader"
        case .timedOut, .timedOutLeaderFailure, .timedOutConnectionLost: "no quorum responded in time"
        case .readOnly: "its cluster has handed over to a standby"
        case .corrupt: "its log differs from that of the other members"
        case .stopped: "it is shutting down"
        default: "the read failed (\(cause))"
        }
    }
}
