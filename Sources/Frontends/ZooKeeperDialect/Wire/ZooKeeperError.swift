import Coordination

/// The codes that clients know. The one in Java fails on any other, so there are none of our own.
enum ZooKeeperError: Int32, Error, CaseIterable {
    case systemError = -1
    /// Also of an operation that was not tried because an earlier one of the same `multi` was refused.
    case runtimeInconsistency = -2
    case dataInconsistency = -3
    case connectionLoss = -4
    case marshallingError = -5
    case unimplemented = -6
    case operationTimeout = -7
    case badArguments = -8
    case unknownSession = -12
    case newConfigurationWithoutQuorum = -13
    case reconfigurationInProgress = -14
    case apiError = -100
    case noNode = -101
    case noAuthority = -102
    case badVersion = -103
    case noChildrenForEphemerals = -108
    case nodeExists = -110
    case notEmpty = -111
    case sessionExpired = -112
    case invalidCallback = -113
    case invalidAccess = -114
    case authenticationFailed = -115
    case sessionMoved = -118
    case notReadOnly = -119
    case ephemeralOnLocalSession = -120
    case noWatcher = -121
    case requestTimeout = -122
    case reconfigurationDisabled = -123
    case sessionClosedForWantOfSASL = -124
    case quotaExceeded = -125
    case throttled = -127
}

extension ZooKeeperError {
    /// Why an ACL change or a reconfiguration failed, for the audit log.
    var auditReason: String {
        switch self {
        case .noAuthority: "permission denied"
        case .noNode: "the znode does not exist"
        case .badVersion: "the version does not match"
        case .badArguments: "invalid arguments"
        case .invalidAccess: "invalid ACL"
        case .quotaExceeded: "quota exceeded"
        case .sessionExpired: "the session has expired"
        case .connectionLoss: "connection lost"
        case .newConfigurationWithoutQuorum: "the new configuration has no quorum"
        case .reconfigurationInProgress: "another reconfiguration is in progress"
        case .reconfigurationDisabled: "reconfiguration is disabled"
        default: "ZooKeeper error code \(rawValue)"
        }
    }

    init(_ refusal: TreeRefusal) {
        switch refusal {
        case .badArguments: self = .badArguments
        case .noNode: self = .noNode
        case .noAuthority: self = .noAuthority
        case .badVersion: self = .badVersion
        case .noChildrenForEphemerals: self = .noChildrenForEphemerals
        case .nodeExists: self = .nodeExists
        case .notEmpty: self = .notEmpty
        case .invalidAccess: self = .invalidAccess
        case .quotaExceeded: self = .quotaExceeded
        case .sessionExpired: self = .sessionExpired
        case .sessionMoved: self = .sessionMoved
        // What the connection lacks nobody can give it any more.
        case .outOfOrder: self = .connectionLoss
        case .ledger(let refusal): self.init(refusal)
        }
    }

    /// A session is a lease of the ledger's.
    private init(_ refusal: LedgerRefusal) {
        switch refusal {
        case .leaseNotFound: self = .sessionExpired
        case .leaseExists, .preconditionFailed, .responseTooLarge: self = .systemError
        case .leaseTooLong: self = .badArguments
        case .noSpace: self = .quotaExceeded
        case .corrupt: self = .dataInconsistency
        case .readOnly: self = .notReadOnly
        // etcd's users do not bind ZooKeeper's clients; were they to, this is what it would be.
        case .userMissing, .rulesChanged, .permissionDenied: self = .noAuthority
        }
    }
}
