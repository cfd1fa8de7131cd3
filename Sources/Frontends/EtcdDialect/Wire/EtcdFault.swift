import Coordination
import GRPC

/// An answer that is an error. Clients of etcd match on the text first and on the code second, so both are
/// etcd's to the letter.
struct EtcdFault: Error, Hashable {
    let code: GRPCStatus.Code
    let message: String

    init(_ code: GRPCStatus.Code, _ message: String) {
        self.code = code
        self.message = message
    }

    private static func etcd(_ code: GRPCStatus.Code, _ text: String) -> EtcdFault {
        EtcdFault(code, "etcdserver: " + text)
    }

    var status: GRPCStatus { GRPCStatus(code, message) }

    // Key-value
    static let keyNotProvided = etcd(.invalidArgument, "key is not provided")
    static let keyNotFound = etcd(.invalidArgument, "key not found")
    static let valueProvided = etcd(.invalidArgument, "value is provided")
    static let leaseProvided = etcd(.invalidArgument, "lease is provided")
    static let tooManyOperations = etcd(.invalidArgument, "too many operations in txn request")
    static let duplicateKey = etcd(.invalidArgument, "duplicate key given in txn request")
    static let invalidSortOption = etcd(.invalidArgument, "invalid sort option")
    static let requestTooLarge = etcd(.invalidArgument, "request is too large")
    static let compacted = etcd(.outOfRange, "mvcc: required revision has been compacted")
    static let futureRevision = etcd(.outOfRange, "mvcc: required revision is a future revision")
    static let noSpace = etcd(.resourceExhausted, "mvcc: database space exceeded")

    // Leases
    static let leaseNotFound = etcd(.notFound, "requested lease not found")
    static let leaseExists = etcd(.failedPrecondition, "lease already exists")
    static let leaseTooLong = etcd(.outOfRange, "too large lease TTL")

    // Cluster
    static let memberNotFound = etcd(.notFound, "member not found")
    static let memberURLsInvalid = etcd(.invalidArgument, "given member URLs are invalid")
    static let memberNotLearner = etcd(.failedPrecondition, "can only promote a learner member")
    static let peerURLsExist = etcd(.failedPrecondition, "Peer URLs already exists")
    static let learnerNotReady = etcd(
        .failedPrecondition, "can only promote a learner member which is in sync with leader")
    static let notEnoughStarted = etcd(
        .failedPrecondition, "re-configuration failed due to not enough started members")

    // Availability
    static let noLeader = etcd(.unavailable, "no leader")
    static let leaderChanged = etcd(.unavailable, "leader changed")
    static let notLeader = etcd(.failedPrecondition, "not leader")
    static let badTransferee = etcd(.failedPrecondition, "bad leader transferee")
    static let unhealthy = etcd(.unavailable, "unhealthy cluster")
    static let stopped = etcd(.unavailable, "server stopped")
    static let timedOut = etcd(.unavailable, "request timed out")
    static let timedOutLeaderFailure = etcd(
        .unavailable, "request timed out, possibly due to previous leader failure")
    static let timedOutConnectionLost = etcd(
        .unavailable, "request timed out, possibly due to connection lost")
    static let tooManyRequests = etcd(.resourceExhausted, "too many requests")
    static let unsupportedForLearner = etcd(.unavailable, "rpc not supported for learner")
    static let notUnderstoodByAll = etcd(
        .unavailable,
        "not all members understand this request yet, the cluster is being upgraded or a member is down")
    static let corrupt = etcd(.dataLoss, "corrupt cluster")

    // Auth
    static let authNotEnabled = etcd(.failedPrecondition, "authentication is not enabled")
    static let rootUserMissing = etcd(.failedPrecondition, "root user does not exist")
    static let userNameEmpty = etcd(.invalidArgument, "user name is empty")
    static let userExists = etcd(.failedPrecondition, "user name already exists")
    static let userNotFound = etcd(.failedPrecondition, "user name not found")
    static let roleNameEmpty = etcd(.invalidArgument, "role name is empty")
    static let roleExists = etcd(.failedPrecondition, "role name already exists")
    static let roleNotFound = etcd(.failedPrecondition, "role name not found")
    static let permissionNotGiven = etcd(.invalidArgument, "permission not given")
    static let rootRoleMissing = etcd(.failedPrecondition, "root user does not have root role")
    static let roleNotGranted = etcd(.failedPrecondition, "role is not granted to the user")
    static let permissionNotGranted = etcd(.failedPrecondition, "permission is not granted to the role")
    static let authManagementInvalid = etcd(.invalidArgument, "invalid auth management")
    static let authFailed = etcd(.invalidArgument, "authentication failed, invalid user ID or password")
    static let passwordNotWanted = EtcdFault(
        .unknown, "auth: authentication failed, password was given for no password user")
    static let tokenInvalid = etcd(.unauthenticated, "invalid auth token")
    static let authRevisionOld = etcd(.invalidArgument, "revision of auth store is old")
    static let permissionDenied = etcd(.permissionDenied, "permission denied")

    // Maintenance
    static let wrongDowngradeVersionFormat = etcd(
        .invalidArgument, "wrong downgrade target version format")
    static let invalidDowngradeVersion = etcd(.invalidArgument, "invalid downgrade target version")
    static let unknownMethod = etcd(.unknown, "unknown method")

    static func malformed(_ error: MalformedMessage) -> EtcdFault {
        EtcdFault(.internalError, "grpc: error unmarshalling request: " + error.reason)
    }
}

extension EtcdFault {
    /// Nil for an answer that a message can hold.
    init?(answerBytes: Int) {
        guard answerBytes > Int(Int32.max) else { return nil }
        self.init(
            .resourceExhausted,
            "grpc: trying to send message larger than max (\(answerBytes) vs. \(Int32.max))")
    }

    init(_ error: ServiceError) {
        switch error {
        case .noLeader: self = .noLeader
        case .leaderChanged: self = .leaderChanged
        case .timedOut: self = .timedOut
        case .timedOutLeaderFailure: self = .timedOutLeaderFailure
        case .timedOutConnectionLost: self = .timedOutConnectionLost
        case .tooManyRequests: self = .tooManyRequests
        case .notLeader: self = .notLeader
        case .unsuitableTransferee: self = .badTransferee
        case .unsuitableChange, .changeInProgress: self = .unhealthy
        case .stopped: self = .stopped
        case .corrupt: self = .corrupt
        case .readOnly: self = .etcd(.unavailable, LedgerRefusal.readOnlyReason)
        case .unsupportedForLearner: self = .unsupportedForLearner
        case .notUnderstoodByAll: self = .notUnderstoodByAll
        case .commandTooLarge: self = .requestTooLarge
        case .internalFailure(let message): self.init(.unknown, message)
        }
    }

    init(_ refusal: KeyValueRefusal) {
        switch refusal {
        case .compacted: self = .compacted
        case .futureRevision: self = .futureRevision
        case .keyNotFound: self = .keyNotFound
        case .valueProvided: self = .valueProvided
        case .leaseProvided: self = .leaseProvided
        case .duplicateKey: self = .duplicateKey
        case .tooManyOperations: self = .tooManyOperations
        case .emptyKey: self = .keyNotProvided
        case .responseTooLarge: self = .readResponseTooLarge
        case .ledger(let refusal): self.init(refusal)
        case .unknownCommand:
            self.init(.unimplemented, "etcdserver: the command requires a newer server version")
        }
    }

    init(_ refusal: LedgerRefusal) {
        switch refusal {
        case .leaseNotFound: self = .leaseNotFound
        case .leaseExists: self = .leaseExists
        case .leaseTooLong: self = .leaseTooLong
        case .noSpace: self = .noSpace
        case .corrupt: self = .corrupt
        case .readOnly: self = .etcd(.failedPrecondition, LedgerRefusal.readOnlyReason)
        case .userMissing: self = .userNameEmpty
        case .rulesChanged, .preconditionFailed: self = .authRevisionOld
        case .responseTooLarge: self = .writeResponseTooLarge
        case .permissionDenied: self = .permissionDenied
        }
    }

    init(_ refusal: UserRefusal) {
        switch refusal {
        case .rootMissing: self = .rootUserMissing
        case .rootWithoutRole: self = .rootRoleMissing
        case .userExists: self = .userExists
        case .userNotFound: self = .userNotFound
        case .roleExists: self = .roleExists
        case .roleNotFound: self = .roleNotFound
        case .roleNotGranted: self = .roleNotGranted
        case .permissionNotGranted: self = .permissionNotGranted
        case .rootNeeded: self = .authManagementInvalid
        case .ledger(let refusal): self.init(refusal)
        }
    }

    /// What a local read threw.
    init(reading error: any Error) {
        switch error {
        case let fault as EtcdFault: self = fault
        case let refusal as KeyValueRefusal: self.init(refusal)
        case let refusal as ServiceError: self.init(refusal)
        case let error as StoreError where error.code == .full: self = .noSpace
        case let error as StoreError: self.init(.unknown, error.message)
        default: self.init(.unknown, String(describing: error))
        }
    }
}
