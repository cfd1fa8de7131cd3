/// What clients of the tree want ordered.
public enum TreeCommand: SpaceCommand {
    /// A new session, which ends when it is not heard for this many milliseconds. Whoever has the password may go on with
    /// it over another connection; it is drawn by the process that the client came to.
    case openSession(milliseconds: Int64, password: [UInt8])
    /// The session goes on over another connection, and no longer over an earlier one.
    case resumeSession(SessionID, milliseconds: Int64, password: [UInt8])
    case closeSession(SessionID, attachment: Int64)
    case change(TreeChangeRequest)
    /// Containers and timed nodes go that were found to be due at this time, in milliseconds since 1970: each by itself,
    /// and what is not due any more stays. No session asks for it but whoever looks after them.
    case collect([[UInt8]], at: Int64)
    /// From now on the tree stands in the key-value space as well, behind this prefix; nowhere where it is empty.
    case mirror([UInt8])
    /// What the node of the cluster's configuration holds, at this time in milliseconds since 1970. Whoever has changed the
    /// members says it, or who leads.
    case configure([UInt8], at: Int64)

    public static var space: SpaceID { .tree }
    public static var currentVersion: UInt8 { 1 }

    public var takesRoom: Bool {
        switch self {
        case .openSession, .mirror: true
        // Who has a session is not to lose it for want of room.
        case .resumeSession, .closeSession, .collect, .configure: false
        case .change(let request):
            request.operations.contains {
                switch $0 {
                case .create, .setData, .setAccess: true
                case .delete, .check, .collect: false
                }
            }
        }
    }
}

/// Operations that all take effect, in order and at one revision, or not at all.
public struct TreeChangeRequest: Hashable, Sendable {
    public var operations: [TreeOperation]
    public var actor: TreeActor
    /// The time at the process that asks, in milliseconds since 1970.
    public var time: Int64
    /// Whether a hard limit of a quota refuses what goes beyond it.
    public var enforcesQuotas = false

    public init(_ operations: [TreeOperation], by actor: TreeActor, at time: Int64) {
        self.operations = operations
        self.actor = actor
        self.time = time
    }
}

/// What a command has done to the tree, or why it did nothing. `revision` is that of the last change of the tree: who
/// watches has heard of it before a client reads what it made.
public enum TreeOutcome: SpaceOutcome, Hashable {
    case attached(SessionID, attachment: Int64, milliseconds: Int64, revision: Int64)
    case closed(revision: Int64)
    /// One answer for each operation of a `change`.
    case changed([TreeAnswer], revision: Int64)
    /// By the operation at this index, where it was one.
    case refused(TreeRefusal, operation: Int, revision: Int64)

    public init(refused refusal: LedgerRefusal, revision: Int64) {
        self = .refused(.ledger(refusal), operation: 0, revision: revision)
    }

    public var operation: String? {
        switch self {
        case .changed: "tree_changes_total"
        case .attached: "tree_attachments_total"
        case .closed, .refused: nil
        }
    }
}
