// The responses to a `MemberRequest` that only other members see.

/// The response to `MemberRequest.report`.
struct MemberSummary: AdminMessage {
    let release: String
    let chosenSlot, appliedSlot, storeBytes, storeBytesInUse: Int
    let quotaBytes: Int?
    let dataDirectory: String
    let backupIntervalSeconds, lastBackupUnixSeconds: Int
    let findings: [Finding]
    let notes: [String]
    /// The hexadecimal IDs of the members to which this one is connected.
    let connectedMembers: [String]
    /// Whether this member counts itself as a voter without a vote.
    let lacksVote: Bool
    var chubby: ChubbyReport
}

/// How one member serves Chubby's clients.
struct ChubbyReport: AdminMessage {
    let hasListener: Bool
    /// Whether a listener has an address other than loopback.
    let acceptsRemoteClients: Bool
    /// Whether a client has ever used the cell.
    let hasData: Bool
}

/// The response to `MemberRequest.cellWaits`.
struct LeaderWaits: AdminMessage {
    struct Waiter: AdminMessage {
        let name, owner: String
        let shared: Bool
    }

    struct Lease: AdminMessage {
        let session: String
        let seconds: Int
    }

    var waiters: [Waiter] = []
    var blockers: [AdminLocks.Blocker] = []
    var leases: [Lease] = []
}

/// The response to `MemberRequest.tally`.
struct MemberTally: AdminMessage {
    let requests: Int
    let exact: Bool
    let clients: [AdminTop.Client]
    let keys: [AdminTop.Key]
}
