import ProtobufWire

/// The cluster that a migration follows. Credentials are paths, which each member reads when it is the leader.
package struct MigrationSource: CodedMessage {
    /// The name of the product, as `--from` takes it.
    package var kind: String = ""
    /// Separated by commas.
    package var endpoints: String = ""
    package var caFile: String = ""
    package var certificateFile: String = ""
    package var keyFile: String = ""
    package var user: String = ""
    /// Holds a password or a token.
    package var passwordFile: String = ""
    /// Identifies a standby to its primary.
    package var secret: String = ""

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "kind", &kind)
        coder.code(2, "endpoints", &endpoints)
        coder.code(3, "caFile", &caFile)
        coder.code(4, "certificateFile", &certificateFile)
        coder.code(5, "keyFile", &keyFile)
        coder.code(6, "user", &user)
        coder.code(7, "passwordFile", &passwordFile)
        coder.code(8, "secret", &secret)
    }
}

/// What the follower has seen last. It is replicated, so that every member can report it.
package struct MigrationReport: CodedMessage {
    /// How many changes the target lacked.
    package var behind: Int64 = 0
    /// The target has every change that the source made before this time; 0 while it loads.
    package var currentUnixMilliseconds: Int64 = 0
    /// Empty unless the follower has failed or waits for the operator.
    package var problem: String = ""

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "behind", &behind)
        coder.code(2, "currentUnixMilliseconds", &currentUnixMilliseconds)
        coder.code(3, "problem", &problem)
    }
}

/// An operator's latest request for a verification or a cutover.
package struct MigrationRequest: CodedMessage {
    package var number: UInt64 = 0
    package var isCutover: Bool = false
    /// The cutover skips the verification, and finishes even if the source cannot be fenced.
    package var isForced: Bool = false
    package var timeoutSeconds: UInt64 = 0
    /// A forced cutover makes no `RevisionJump`.
    package var keepsRevisions: Bool = false
    /// The names of the servers that the operator declares gone for good, separated by commas.
    package var dead: String = ""

    package init() {}

    package var deadNames: [String] { dead.split(separator: ",").map(String.init) }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "number", &number)
        coder.code(2, "isCutover", &isCutover)
        coder.code(3, "isForced", &isForced)
        coder.code(4, "timeoutSeconds", &timeoutSeconds)
        coder.code(5, "keepsRevisions", &keepsRevisions)
        coder.code(6, "dead", &dead)
    }
}

/// How a request has ended.
package struct MigrationResult: CodedMessage {
    package var request: UInt64 = 0
    package var isSuccess: Bool = false
    /// One line, followed by one line for each difference or notice.
    package var text: String = ""

    package init() {}

    package init(isSuccess: Bool, _ text: String) { (self.isSuccess, self.text) = (isSuccess, text) }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "request", &request)
        coder.code(2, "isSuccess", &isSuccess)
        coder.code(3, "text", &text)
    }
}

/// The replicated state of a migration into this cluster. In every phase but `finished`, the cluster is read-only, or
/// its `importedSpace` is.
///
///     loading ─► following ─► verifying ─► fencing ─► finished
///                    ▲────────────┴───────────┘        every earlier phase ─► aborted
package struct MigrationRecord: CodedMessage {
    package enum Phase: UInt64, CodedEnumeration {
        case loading, following, verifying, fencing, finished, aborted
    }

    /// Random. It tells the fences of this migration from those of another.
    package var id: UInt64 = 0
    package var source = MigrationSource()
    package var phase: Phase = .loading
    /// The random number of the latest claim. Commands of earlier followers are refused.
    package var follower: UInt64 = 0
    /// The last change of the source that this cluster has, in the source's own numbering.
    package var position: Int64 = 0
    /// Counts the fences. A fence may be lifted once the phase has left `fencing` for anything but `finished`.
    package var attempt: UInt64 = 0
    /// An aborted migration has cleaned up at the source.
    package var isReleased: Bool = false
    /// The store was just filled for a new standby, so the restore keeps this record.
    package var isSeed: Bool = false
    /// Clients see it in place of this cluster's own ID; 0 if the source has none.
    package var sourceClusterID: UInt64 = 0
    /// Changes whenever the source's users or ACLs do. A standby has its `keptSecret` here.
    package var accessVersion: String = ""
    package var report = MigrationReport()
    package var request = MigrationRequest()
    package var result = MigrationResult()

    // Only a command of the later version sets the following fields.

    /// Whether such a command has been applied.
    package internal(set) var hasLaterVersion: Bool = false
    private var space: UInt64 = 0
    package var ensemble = SourceEnsemble()
    /// The migration has finished, but the source may still renew leases and change users.
    package var awaitsSourceEnd: Bool = false
    /// The auth revision after the last copy of the source's users.
    var usersRevision: Int64 = 0
    /// The encoded record of the migration before this one, for an abort that has copied nothing.
    var predecessor: [UInt8] = []

    package init() {}

    /// The one state machine that the source replaces; nil if it determines the revisions of all.
    package var importedSpace: SpaceID? {
        get { space == 0 ? nil : SpaceID(rawValue: UInt8(truncatingIfNeeded: space)) }
        set { space = UInt64(newValue?.rawValue ?? 0) }
    }

    package var needsFollower: Bool { phase == .finished ? awaitsSourceEnd : !isReleased }

    /// Nil if the cluster has never been the target of a migration.
    package static func read(from reader: any OrderedReader) throws -> MigrationRecord? {
        try MetaKey.migration.bytes.withUnsafeBytes { try reader.value(of: $0, in: .meta) }
            .map { try MigrationRecord(stored: $0) }
    }

    package func write(to transaction: any OrderedTransaction) throws {
        try transaction.put(encoded, for: MetaKey.migration.bytes, in: .meta)
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "id", &id)
        coder.code(2, "source", &source)
        coder.code(3, "phase", &phase)
        coder.code(4, "follower", &follower)
        coder.code(5, "position", &position)
        coder.code(6, "attempt", &attempt)
        coder.code(7, "isReleased", &isReleased)
        coder.code(8, "isSeed", &isSeed)
        coder.code(9, "sourceClusterID", &sourceClusterID)
        coder.code(10, "accessVersion", &accessVersion)
        coder.code(11, "report", &report)
        coder.code(12, "request", &request)
        coder.code(13, "result", &result)
        coder.code(14, "hasLaterVersion", &hasLaterVersion)
        coder.code(15, "space", &space)
        coder.code(16, "ensemble", &ensemble)
        coder.code(17, "awaitsSourceEnd", &awaitsSourceEnd)
        coder.code(18, "usersRevision", &usersRevision)
        coder.code(19, "predecessor", &predecessor)
    }
}
