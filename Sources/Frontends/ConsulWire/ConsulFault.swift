import Coordination
import NIOHTTP1

/// Why a request is refused, in the words that clients know.
package struct ConsulFault: Error {
    package let status: HTTPResponseStatus
    package let text: String
    /// Patroni looks for these words at the beginning, where servers from 1.10 on have others. So the whole answer is that of an
    /// earlier one, without the header that those lack.
    package var tellsNoPolicy = false
    /// Told with the headers of a read that has failed.
    package var isOfRead = false
    /// More than clients expect to read, for whoever wants to know.
    package var reason = ""

    package init(_ status: HTTPResponseStatus, _ text: String) { (self.status, self.text) = (status, text) }
    package init(_ text: String) { self.init(.internalServerError, text) }

    package static let noLeader = ConsulFault("No cluster leader")

    package init(_ error: ServiceError) {
        switch error {
        case .noLeader: self = .noLeader
        case .leaderChanged, .timedOut, .timedOutLeaderFailure, .timedOutConnectionLost:
            self.init("rpc error making call: no response in time; a write may have taken effect")
        case .tooManyRequests: self.init(.tooManyRequests, "rate limit exceeded, try again later")
        case .commandTooLarge: self.init(.payloadTooLarge, "Request body is too large")
        case .notUnderstoodByAll:
            self.init(
                "not all members understand this request yet, the cluster is being upgraded or a member is down"
            )
        case .corrupt: self.init("the members' stores differ (alarm CORRUPT)")
        case .readOnly: self.init(LedgerRefusal.readOnlyReason)
        case .stopped: self.init("the server is shutting down")
        case .notLeader: self.init("this server is not the leader; send the request to the leader")
        case .unsuitableTransferee: self.init("cannot transfer leadership: the target is not a voting member")
        case .unsuitableChange:
            self.init("the membership change is not possible in the cluster's current state")
        case .changeInProgress: self.init("another membership change is in progress; try again later")
        case .unsupportedForLearner:
            self.init("this server is a learner; send the request to a voting member")
        case .internalFailure(let message): self.init("internal error: \(message)")
        }
    }

    /// Consul also holds a request for 7 s before it reports that there is no leader.
    package init(ofRead error: ServiceError, hasLeader: Bool) {
        switch error {
        case .leaderChanged, .timedOut, .timedOutLeaderFailure, .timedOutConnectionLost:
            self = hasLeader ? ConsulFault("rpc error making call: no response in time") : .noLeader
        // A member that has reached no peer since its start does not know their releases.
        case .notUnderstoodByAll where !hasLeader: self = .noLeader
        default: self.init(error)
        }
    }

    package init(_ refusal: LedgerRefusal) {
        switch refusal {
        case .noSpace:
            self.init(
                "no space is left for this write: the store is full (alarm NOSPACE) or the write exceeds a "
                    + "storage quota (--api-quota-bytes, --prefix-quota-bytes); delete data or raise the quota"
            )
        case .corrupt: self.init(ServiceError.corrupt)
        case .readOnly: self.init(ServiceError.readOnly)
        case .leaseNotFound: self.init("the session's lease does not exist")
        case .leaseExists: self.init("the session's lease already exists")
        case .leaseTooLong: self.init("the session's TTL is too long")
        case .userMissing, .rulesChanged, .permissionDenied: self.init("the write was not authorized")
        case .preconditionFailed:
            self.init("the write was not applied, because other writes kept changing its object; try again")
        case .responseTooLarge:
            self.init(
                .payloadTooLarge,
                "The transaction was not applied, because its response exceeds the limit of "
                    + "\(ResponseBudget.defaultLimitBytes >> 20) MiB; read fewer keys at once")
        }
    }

    /// For an outcome that the submitted command cannot have.
    package init(unexpected outcome: CatalogOutcome) {
        self.init("internal error: unexpected result \(outcome)")
    }
}
