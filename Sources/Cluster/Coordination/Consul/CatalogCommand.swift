import Automata

/// One thing to be done with keys, as a request by itself or as a part of a transaction.
public enum KeyOperation: Hashable, Sendable {
    /// On what a write depends.
    public enum Condition: Hashable, Sendable {
        case none
        /// The key was changed last at this index; 0 for a key that is not there.
        case index(UInt64)
        /// Nobody else holds the key, and the session does from now on.
        case acquired(by: UniqueID)
        /// The session holds the key, and does no longer.
        case released(by: UniqueID)
    }

    case put([UInt8], value: [UInt8], flags: UInt64, Condition)
    /// With an index only where the key was changed last there.
    case delete([UInt8], index: UInt64?)
    case deleteTree([UInt8])
    case get([UInt8], orEmpty: Bool)
    case getTree([UInt8])
    case checkIndex([UInt8], UInt64)
    case checkSession([UInt8], UniqueID)
    case checkAbsence([UInt8])

    public var changesNothing: Bool {
        switch self {
        case .put, .delete, .deleteTree: false
        case .get, .getTree, .checkIndex, .checkSession, .checkAbsence: true
        }
    }
}

public enum CatalogCommand: SpaceCommand {
    /// `fence`: a put is refused once the key was acquired more often than that. Other operations ignore it.
    case key(KeyOperation, fence: UInt64?)
    /// All of them take effect, or none.
    case transaction([TransactionOperation])
    case createSession(UniqueID, CatalogSession)
    case renewSession(UniqueID)
    case endSession(UniqueID)
    case register(CatalogRegistration)
    /// Without a service and a check the whole node.
    case deregister(node: String, service: String?, check: String?)
    /// Whoever knows how well something is says so. A check with a span is well for that long.
    case updateCheck(node: String, check: String, status: String, output: String)
    case fire(CatalogEvent)
    case setQuery(CatalogQuery, isNew: Bool)
    case removeQuery(UniqueID)
    /// All of them take effect, or none.
    case changeDocuments([DocumentChange])
    case restore(SnapshotPart)
    /// The cluster's clock goes on; see `CatalogClock`. `seen`: up to which revision the teller knew of what was to be counted.
    case tellTime(from: UInt64, to: UInt64, seen: Int64)

    public static var space: SpaceID { .catalog }
    public static var currentVersion: UInt8 { 1 }

    public var takesRoom: Bool {
        switch self {
        case .key(let operation, _): Self.takesRoom(operation)
        case .transaction(let operations): operations.contains(where: Self.takesRoom)
        case .changeDocuments(let changes):
            changes.contains { if case .put = $0 { true } else { false } }
        case .createSession, .register, .fire, .setQuery, .restore: true
        case .renewSession, .endSession, .deregister, .updateCheck, .removeQuery, .tellTime: false
        }
    }

    private static func takesRoom(_ operation: TransactionOperation) -> Bool {
        switch operation {
        case .key(let operation): takesRoom(operation)
        case .place(let operation): [.set, .setAtIndex].contains(operation.verb)
        }
    }

    private static func takesRoom(_ operation: KeyOperation) -> Bool {
        switch operation {
        case .put(_, _, _, .released): false
        case .put: true
        default: false
        }
    }
}

/// Why an operation on a key has failed.
public enum KeyRefusal: Error, Hashable, Sendable {
    /// The key was changed at another index.
    case staleIndex
    /// Somebody else holds it.
    case held
    /// Its last holder went without letting go, a moment ago.
    case delayed
    /// The session does not hold it.
    case notHeld
    case noSession(UniqueID)
    case absent
    case present
    case otherIndex(Int64)
    case otherSession(UniqueID?)
    /// Somebody has acquired it since.
    case fenced
    /// The key's `lockIndex` cannot be incremented. Only a restored snapshot can have set it that high.
    case lockIndexExhausted
}

/// Why a session cannot begin.
public enum SessionRefusal: Hashable, Sendable {
    case noNode
    case noCheck(String)
    case criticalCheck(String)
}

/// A key with what stands under it, as an operation has found or left it.
public struct KeyResult: Hashable, Sendable {
    public var key: [UInt8]
    public var record: CatalogKey
    /// Whether the operation asked for the value.
    public var showsValue: Bool
}

public enum CatalogOutcome: SpaceOutcome, Hashable {
    /// `index` is that of the key's last change.
    case done(index: Int64)
    case refusedKey(KeyRefusal, index: Int64)
    case transaction([TransactionResult])
    /// The transaction took effect, but its results exceed the `ResponseBudget`.
    case responseTooLarge
    /// A row of the snapshot cannot be decoded. Nothing was restored.
    case unreadableSnapshot
    /// Which of the operations failed.
    case failedTransaction([Failure])
    case session(CatalogSession)
    case noSuchSession
    case refusedSession(SessionRefusal)
    case event(CatalogEvent)
    case refusedQuery(QueryRefusal)
    case refusedDocuments(DocumentRefusal)
    /// A check is about a service that its node does not have; or there is no such check.
    case noSuchPlace
    case refused(LedgerRefusal, revision: Int64)

    public struct Failure: Hashable, Sendable {
        public var operation: Int
        public var refusal: OperationRefusal
    }

    public init(refused refusal: LedgerRefusal, revision: Int64) {
        self = .refused(refusal, revision: revision)
    }

    public var operation: String? { nil }

    public var withoutReadResults: CatalogOutcome {
        switch self {
        case .transaction, .responseTooLarge: .transaction([])
        default: self
        }
    }
}
