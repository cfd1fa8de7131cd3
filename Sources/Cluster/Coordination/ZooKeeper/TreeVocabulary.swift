/// Whoever asks for something, as one scheme of authentication knows them. (ZooKeeper's `Id`.) Both are texts in UTF-8;
/// as they are compared and never read, they stay bytes.
public struct ClientIdentity: Hashable, Sendable {
    public var scheme: [UInt8]
    public var id: [UInt8]

    public init(scheme: [UInt8], id: [UInt8]) {
        self.scheme = scheme
        self.id = id
    }

    public init(_ scheme: String, _ id: String) { self.init(scheme: Array(scheme.utf8), id: Array(id.utf8)) }

    /// Everybody.
    public static let anyone = ClientIdentity("world", "anyone")
}

/// What one may do with a node, in ZooKeeper's numbers; others are kept as they are and mean nothing.
public struct Permissions: OptionSet, Hashable, Sendable {
    public let rawValue: Int32
    public init(rawValue: Int32) { self.rawValue = rawValue }

    public static let read = Permissions(rawValue: 1)
    public static let write = Permissions(rawValue: 2)
    /// To make children of the node, and to delete them.
    public static let create = Permissions(rawValue: 4)
    public static let delete = Permissions(rawValue: 8)
    public static let administer = Permissions(rawValue: 16)
    public static let all = Permissions(rawValue: 31)
}

/// Who may do what with a node. (ZooKeeper's `ACL`.)
public struct AccessEntry: Hashable, Sendable {
    public var permissions: Permissions
    public var identity: ClientIdentity

    public init(_ permissions: Permissions, _ identity: ClientIdentity) {
        self.permissions = permissions
        self.identity = identity
    }

    /// Anybody may do anything, as with most nodes. (ZooKeeper's `OPEN_ACL_UNSAFE`.)
    public static let open = [AccessEntry(.all, .anyone)]
}

/// What is known of a node beside its data and its access. (ZooKeeper's `Stat`.) Times are milliseconds since 1970.
public struct NodeStat: Hashable, Sendable {
    /// Of the change that made the node, of the last one of its data, and of the last one of who its children are.
    public var createRevision: Int64 = 0
    public var modRevision: Int64 = 0
    public var childRevision: Int64 = 0
    public var createTime: Int64 = 0
    public var modTime: Int64 = 0
    /// How often the data has changed, the access, and who the children are: twice the children that were ever made less
    /// those that there are.
    public var version: Int64 = 0
    public var accessVersion: Int64 = 0
    public var childVersion: Int64 = 0
    /// The session whose end is the node's; nil for one that stays.
    public var owner: SessionID?
    public var dataCount = 0
    public var childCount: Int64 = 0

    public init() {}
}

/// A client's stay, which outlives its connections. It is a lease of the tree space.
public struct SessionID: Hashable, Comparable, Sendable {
    public let rawValue: Int64
    public init(_ rawValue: Int64) { self.rawValue = rawValue }
    public static func < (a: SessionID, b: SessionID) -> Bool { a.rawValue < b.rawValue }

    /// As clients write it in their logs.
    package var hexadecimal: String { "0x" + String(UInt64(bitPattern: rawValue), radix: 16) }
}

/// When a node goes without being deleted.
public enum NodeKind: Hashable, Sendable {
    case persistent
    /// With the session that made it; it has no children.
    case ephemeral
    /// Some time after the last of its children has gone.
    case container
    /// When it has had no children and no change for this many milliseconds.
    case timed(Int64)
}

/// One change that a client wants of the tree. A version is that which the node is to have, nil for any.
public enum TreeOperation: Hashable, Sendable {
    public struct Create: Hashable, Sendable {
        public var path: [UInt8]
        /// Nil is kept apart from no bytes.
        public var data: [UInt8]?
        public var access: [AccessEntry]
        public var kind: NodeKind
        /// The parent's number of children ever made is appended to the path, in ten digits.
        public var isSequential: Bool

        public init(
            path: [UInt8], data: [UInt8]? = [], access: [AccessEntry] = AccessEntry.open,
            kind: NodeKind = .persistent, isSequential: Bool = false
        ) {
            self.path = path
            self.data = data
            self.access = access
            self.kind = kind
            self.isSequential = isSequential
        }
    }

    case create(Create)
    case delete([UInt8], version: Int64?)
    case setData([UInt8], [UInt8]?, version: Int64?)
    case setAccess([UInt8], [AccessEntry], version: Int64?)
    /// Changes nothing; refused where the node has another version.
    case check([UInt8], version: Int64?)
    /// Deletes a container or a timed node, if it is due.
    case collect([UInt8])
}

/// Who wants a change, as the process knows them to which they are connected.
public struct TreeActor: Hashable, Sendable {
    public var session: SessionID
    /// Which connection of the session this is: the latest alone may change anything.
    public var attachment: Int64
    /// As whom they are known, beside being anyone.
    public var identities: [ClientIdentity]
    /// Whether no list of access binds them.
    public var isSuperuser = false
    /// The place of the change in the order of its connection, from 1 on; 0 where nobody cares.
    public var number: Int64 = 0
    /// That of the last one before it which was asked for and not known to be refused. What was asked for later never takes
    /// effect without it, whatever was lost on the way to a leader.
    public var predecessor: Int64 = 0

    public init(session: SessionID, attachment: Int64, identities: [ClientIdentity] = []) {
        self.session = session
        self.attachment = attachment
        self.identities = identities
    }

    /// Whoever changes the tree without being a client.
    static let nobody = TreeActor(session: SessionID(0), attachment: 0)
}

/// What one operation has come to.
public enum TreeAnswer: Hashable, Sendable {
    /// The path as it has become.
    case created([UInt8], NodeStat)
    case changed(NodeStat)
    case done
}

/// Why the tree does not change.
public enum TreeRefusal: Error, Hashable, Sendable {
    case badArguments, noNode, noAuthority, badVersion, noChildrenForEphemerals, nodeExists, notEmpty
    case invalidAccess, quotaExceeded
    case sessionExpired, sessionMoved
    /// One that was asked for earlier on the same connection is missing, or a later one has taken effect.
    case outOfOrder
    /// Of the ledger.
    case ledger(LedgerRefusal)
}
