/// A command of the ledger's own: what concerns all families.
public enum LedgerCommand: SpaceCommand {
    /// `id` is never 0 here: the dialect picks one where the client left it open. So does it raise `seconds`
    /// to the minimum of the server (`ServiceLimits.minimumLeaseSeconds`), which may differ between members.
    case grantLease(LeaseID, seconds: Int64)
    case revokeLease(LeaseID)
    /// Ends leases whose time is over; unknown ones are passed over. One revision each, as revoked.
    case expireLeases([LeaseID])
    case setAlarm(Alarm, raised: Bool)
    /// A member says how it can be reached; kept by the store so that everybody can list it.
    case publishMember(id: UInt64, name: String, peerURLs: [String], clientURLs: [String])

    public var takesRoom: Bool {
        if case .grantLease = self { return true }
        return false
    }

    /// Whether clients ask for it themselves, and only a user may where users are bound.
    var isOfClients: Bool {
        switch self {
        case .grantLease, .revokeLease: true
        case .expireLeases, .setAlarm, .publishMember: false
        }
    }

    /// Whether it is for the cluster itself, and executed whatever alarms are raised.
    var isExempt: Bool {
        switch self {
        case .setAlarm, .publishMember: true
        case .grantLease, .revokeLease, .expireLeases: false
        }
    }
}

extension LedgerCommand {
    /// Says that a member which follows without a vote was taken in for one: whoever leads gives it its vote as soon as it
    /// has what the others have. So no quorum waits for a process that is not there yet.
    ///
    /// It is a publication under the complement of the member's id, so that members of every version understand it. Those
    /// that know of no promises keep it and do nothing.
    public static func promiseVote(to member: UInt64) -> LedgerCommand {
        .publishMember(id: ~member, name: ServiceMember.votePromise, peerURLs: [], clientURLs: [])
    }
}

extension ServiceMember {
    static let votePromise = "a vote is promised"
    /// See `LedgerCommand.promiseVote`.
    var isVotePromise: Bool { name == Self.votePromise && peerURLs.isEmpty }
}

/// What a command of the ledger's own did, or why it did nothing.
public enum LedgerOutcome: SpaceOutcome, Hashable {
    case leaseGranted(LeaseID, seconds: Int64, revision: Int64)
    case leaseRevoked(revision: Int64)
    case done(revision: Int64)
    case refused(LedgerRefusal, revision: Int64)

    public init(refused refusal: LedgerRefusal, revision: Int64) {
        self = .refused(refusal, revision: revision)
    }

    public var operation: String? { nil }
}

/// Why the ledger does not execute a command.
public enum LedgerRefusal: Error, Hashable, Sendable {
    case leaseNotFound, leaseExists, leaseTooLong
    /// An alarm is raised that forbids it.
    case noSpace, corrupt
    /// The cluster follows another one, or has handed over to its standby.
    case readOnly
    /// Users are bound, and nobody knows whose command it is; the rules have changed since its user was recognised; the
    /// rules forbid it.
    case userMissing, rulesChanged, permissionDenied
    /// A row has changed since the proposer's check; the response would be too large. See `Precondition`.
    case preconditionFailed, responseTooLarge

    package static let readOnlyReason: String =
        "the cluster is read-only because of a migration; see synod migrate status"
}
