import ChubbyProtocol

/// What is known of a file or directory beside its contents. All four numbers are revisions of the cluster, and only ever rise.
public struct Stat: Hashable, Sendable {
    let stored: CellStat

    /// Higher than that of any earlier node of the same name.
    public var instance: Int64 { stored.instance }
    /// Rises when a file is written.
    public var contentGeneration: Int64 { stored.contentGeneration }
    /// Rises when the lock goes from free to held.
    public var lockGeneration: Int64 { stored.lockGeneration }
    /// Rises when the names of the access lists are set.
    public var accessGeneration: Int64 { stored.accessGeneration }
    /// FNV-1a of the contents, or 0 if this client may not read the file.
    public var checksum: UInt64 { stored.checksum }
    /// The size of the contents in bytes, or 0 if this client may not read the file.
    public var length: Int { Int(clamping: stored.length) }
    public var isDirectory: Bool { stored.isDirectory }
    public var isEphemeral: Bool { stored.isEphemeral }
    /// Whether the master has withheld `length` and `checksum`. The checksum of an empty file is not 0.
    package var isConcealed: Bool { !isDirectory && length == 0 && checksum == 0 }
    public var access: AccessLists {
        AccessLists(read: stored.access.read, write: stored.access.write, change: stored.access.change)
    }
}

/// The contents of a file, with the stat that it had with them.
public struct File: Hashable, Sendable {
    public let contents: [UInt8]
    public let stat: Stat

    /// The contents as UTF-8.
    public var text: String { String(decoding: contents, as: UTF8.self) }
}

/// A node in a directory.
public struct Child: Hashable, Sendable {
    public let name: String
    public let stat: Stat
}

/// The names of three files in `/ls/CELL/acl`, each with a principal on every line. An empty name lets everybody.
public struct AccessLists: Hashable, Sendable {
    public var read: String
    public var write: String
    /// Who may set these three names.
    public var change: String

    public init(read: String = "", write: String = "", change: String = "") {
        (self.read, self.write, self.change) = (read, write, change)
    }

    var names: AccessNames { AccessNames(read: read, write: write, change: change) }
}

/// Proof of having held a lock, which a holder passes to the resources that the lock guards.
///
/// A resource asks ``Cell/isValid(_:)``, or refuses a ``generation`` that is lower than the highest it has seen.
public struct Sequencer: Hashable, Sendable, LosslessStringConvertible {
    private let stored: LockSequencer
    /// Keeps the handle that has acquired the lock open.
    var lifetime: HandleLifetime?

    /// Nil for a text that is no sequencer's `description`.
    public init?(_ description: String) {
        guard let stored = try? LockSequencer(description) else { return nil }
        self.stored = stored
    }

    /// The revision at which the lock went from free to held. It compares with ``FencingToken/revision`` of the same cluster.
    public var generation: Int64 { stored.generation }
    public var isShared: Bool { stored.isShared }
    public var path: String { stored.path.name(in: stored.cell) }
    public var description: String { stored.description }

    public static func == (a: Sequencer, b: Sequencer) -> Bool { a.stored == b.stored }
    public func hash(into hasher: inout Hasher) { hasher.combine(stored) }
}

/// What a handle is for.
public struct Rights: OptionSet, Hashable, Sendable {
    public let rawValue: Int

    public init(rawValue: Int) { self.rawValue = rawValue }

    public static let read = Rights(rawValue: 1)
    /// Also for locks of either mode, and for deleting the node.
    public static let write = Rights(rawValue: 2)
    public static let changeAccess = Rights(rawValue: 4)
}

/// A node that ``Cell/open(_:for:creating:events:lockDelay:)`` creates if it is not there.
public struct NewNode: Hashable, Sendable {
    public var isDirectory: Bool
    public var contents: [UInt8]
    /// The node is deleted when no client has it open and it has no children.
    public var isEphemeral: Bool
    /// Nil for those of its directory.
    public var access: AccessLists?
    /// Opening fails with ``ClientError/Code/alreadyExists`` where the node is there.
    public var mustBeNew: Bool

    public static func file(
        _ contents: some BytesConvertible = "", ephemeral: Bool = false, access: AccessLists? = nil,
        mustBeNew: Bool = false
    ) -> NewNode {
        NewNode(
            isDirectory: false, contents: contents.storedBytes, isEphemeral: ephemeral, access: access,
            mustBeNew: mustBeNew)
    }

    public static func directory(ephemeral: Bool = false, access: AccessLists? = nil, mustBeNew: Bool = false)
        -> NewNode
    {
        NewNode(isDirectory: true, contents: [], isEphemeral: ephemeral, access: access, mustBeNew: mustBeNew)
    }
}

/// Something that has happened to a handle's node. A read that follows it shows the change, or a later one.
public struct NodeEvent: Hashable, Sendable {
    public struct Kinds: OptionSet, Hashable, Sendable {
        public let rawValue: Int

        public init(rawValue: Int) { self.rawValue = rawValue }

        public static let contentsModified = Kinds(rawValue: 1)
        public static let childAdded = Kinds(rawValue: 2)
        public static let childRemoved = Kinds(rawValue: 4)
        public static let childModified = Kinds(rawValue: 8)
        public static let lockAcquired = Kinds(rawValue: 16)
        /// Another client wants the lock that this handle holds.
        public static let lockConflict = Kinds(rawValue: 32)
        /// The cell has another master, and events may have been lost: read again. It comes unasked.
        public static let failedOver = Kinds(rawValue: 64)
        /// The node was deleted or the session has expired, and a lock is lost with it. It comes unasked, and last.
        public static let handleInvalid = Kinds(rawValue: 128)

        public static let children: Kinds = [.childAdded, .childRemoved, .childModified]
    }

    package let told: Notice.Kind

    /// One of them.
    public var kind: Kinds {
        switch told {
        case .contentsModified: .contentsModified
        case .childAdded: .childAdded
        case .childRemoved: .childRemoved
        case .childModified: .childModified
        case .lockAcquired: .lockAcquired
        case .lockConflict: .lockConflict
        case .failOver: .failedOver
        case .handleInvalid: .handleInvalid
        case .invalidateNode, .invalidateListing: []
        }
    }

    /// Of the node, or of the child that the event is about.
    public let path: String
}

/// How sure a client can be of its session.
public enum SessionState: Hashable, Sendable {
    case safe
    /// The lease has run out unrenewed. The cache is off, calls wait, and the session's locks may be another's by now.
    case jeopardy
    /// The session is over. Every call fails from now on.
    case expired
}

extension ClientError {
    private static let codes: [(kind: CellRefusal.Kind, code: Code)] = [
        (.invalid, .invalid), (.notFound, .notFound), (.alreadyExists, .alreadyExists), (.denied, .denied),
        (.overLimit, .overLimit),
        (.conflict, .conflict), (.staleSequencer, .superseded), (.invalidHandle, .invalidHandle),
        (.expired, .expired),
    ]

    init(_ refusal: CellRefusal) {
        self.init(Self.codes.first { $0.kind == refusal.kind }?.code ?? .unavailable, refusal.description)
    }

    /// As a proxy hands it on.
    package var refusal: CellRefusal {
        CellRefusal(Self.codes.first { $0.code == code }?.kind ?? .unavailable, message)
    }

    /// Nil where the call is to be made again, which every call of a cell bears.
    init?(ofCell failure: AttemptFailure) {
        switch failure {
        case .notSent, .unreachable, .lost, .cancelled, .closed: return nil
        case .answerTooLarge: self.init(.overLimit, failure.reason)
        case .status(let status) where status.code == .unimplemented:
            self.init(.invalid, "the server does not serve the Chubby API: \(status.message)")
        case .status(let status):
            guard let kind = CellRefusal.Kind(rawValue: UInt64(status.code.rawValue)), kind != .unavailable
            else { return nil }
            self.init(CellRefusal(kind, status.message))
        }
    }
}
