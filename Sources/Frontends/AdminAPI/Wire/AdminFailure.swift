import Coordination
import TextForms

/// Why a request of the admin API failed, with its HTTP status.
package struct AdminFailure: Error, Equatable, Sendable {
    package let status: Int
    package let message: String

    package init(status: Int, _ message: String) { (self.status, self.message) = (status, message) }

    static func invalid(_ message: String) -> AdminFailure { AdminFailure(status: 400, message) }
    static func conflict(_ message: String) -> AdminFailure { AdminFailure(status: 409, message) }
    static func unavailable(_ message: String) -> AdminFailure { AdminFailure(status: 503, message) }

    package init(_ error: any Error) {
        if let failure = error as? AdminFailure {
            self = failure
        } else if let error = error as? ServiceError {
            self = .unavailable(Self.reason(error))
        } else {
            self.init(status: 500, "\(error)")
        }
    }

    /// Nil unless the response describes a failure.
    package init?(response: JSONValue) {
        guard let message: String = response[field: "error"].text,
            let status: Int = response[field: "status"].integer
        else {
            return nil
        }
        self.init(status: (400...599).contains(status) ? status : 500, message)
    }

    var response: JSONValue { ["error": message, "status": status] }

    private static func reason(_ error: ServiceError) -> String {
        switch error {
        case .noLeader:
            "the member knows no leader, so the cluster may have no quorum; run synod admin status"
        case .leaderChanged, .notLeader:
            "the leader changed during the request; check the result and try again"
        case .timedOut, .timedOutLeaderFailure, .timedOutConnectionLost:
            "the request timed out and may still take effect; the cluster may have no quorum"
        case .tooManyRequests: "the member is overloaded; try again"
        case .unsuitableTransferee: "that member cannot become the leader now"
        case .unsuitableChange: "the leader refused the membership change"
        case .changeInProgress: "another membership change is in progress; try again"
        case .stopped: "the member is stopping"
        case .corrupt: "the CORRUPT alarm is raised; see docs/operations/disaster.md"
        case .readOnly: LedgerRefusal.readOnlyReason
        case .unsupportedForLearner: "this member is a learner; use a voting member"
        case .notUnderstoodByAll:
            "a member runs an older release that does not support the request, or is down"
        case .commandTooLarge: "the request is too large"
        case .internalFailure(let reason): reason
        }
    }
}
