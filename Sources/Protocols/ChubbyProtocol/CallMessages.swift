import ProtobufWire

// The calls on a cell's nodes. `proto/chubby.proto` has a message for each; as their fields have the same numbers, one type
// reads all requests and one all answers.

package enum CellMethod: String, CaseIterable, Sendable {
    case locate = "Locate"
    case open = "Open"
    case close = "Close"
    case getContentsAndStat = "GetContentsAndStat"
    case getStat = "GetStat"
    case readDirectory = "ReadDir"
    case setContents = "SetContents"
    case setAccess = "SetACL"
    case delete = "Delete"
    case acquire = "Acquire"
    case tryAcquire = "TryAcquire"
    case release = "Release"
    case getSequencer = "GetSequencer"
    case checkSequencer = "CheckSequencer"
    case listSessions = "ListSessions"

    package static let service = "synod.chubby.v1.Cell"
    package static let sessionPath = "/\(service)/Session"
    package static let keepAlivePath = "/\(service)/KeepAlive"
    package static let defaultPort = 2390

    package var path: String { "/\(Self.service)/\(rawValue)" }
}

package struct CellRequest: CodedMessage {
    package enum Creation: UInt64, CodedEnumeration { case never, ifAbsent, always }

    package static let mostContentBytes = 256 << 10
    package static let longestLockDelayMillis: UInt64 = 60_000

    package var caller = Caller()
    package var number: UInt64 = 0
    package var handle: [UInt8] = []
    package var sequencer = ""
    package var caches = false
    package var contents: [UInt8] = []
    package var generation: Int64 = 0
    package var access: AccessNames?
    package var isShared = false
    package var handleNumber: UInt64 = 0
    package var path = ""
    package var rights = HandleRights()
    package var events = HandleEvents()
    package var lockDelayMillis: UInt64 = 0
    package var creation = Creation.never
    package var isDirectory = false
    package var isEphemeral = false
    package var holderFailed = false

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "caller", &caller)
        coder.code(2, "number", &number)
        coder.code(3, "handle", &handle)
        coder.code(4, "sequencer", &sequencer)
        coder.code(5, "cache", &caches)
        coder.code(6, "contents", &contents)
        coder.code(7, "generation", &generation)
        coder.code(8, "acl", &access)
        coder.code(9, "shared", &isShared)
        coder.code(10, "handleNumber", &handleNumber)
        coder.code(11, "path", &path)
        coder.code(12, "rights", &rights)
        coder.code(13, "events", &events)
        coder.code(14, "lockDelayMillis", &lockDelayMillis)
        coder.code(15, "creation", &creation)
        coder.code(16, "directory", &isDirectory)
        coder.code(17, "ephemeral", &isEphemeral)
        coder.code(18, "holderFailed", &holderFailed)
    }
}

package struct CellAnswer: CodedMessage {
    package var stat: CellStat?
    package var contents: [UInt8] = []
    package var children: [NodeChild] = []
    package var isCacheable = false
    package var handle: [UInt8] = []
    package var handleNumber: UInt64 = 0
    package var isCreated = false
    package var sequencer = ""
    package var master = ""
    package var sessions: [SessionSummary] = []

    package init() {}
    package init(stat: CellStat? = nil, sequencer: LockSequencer? = nil) {
        self.stat = stat
        self.sequencer = sequencer?.description ?? ""
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "stat", &stat)
        coder.code(2, "contents", &contents)
        coder.code(3, "children", &children)
        coder.code(4, "cacheable", &isCacheable)
        coder.code(5, "handle", &handle)
        coder.code(6, "handleNumber", &handleNumber)
        coder.code(7, "created", &isCreated)
        coder.code(8, "sequencer", &sequencer)
        coder.code(9, "master", &master)
        coder.code(10, "sessions", &sessions)
    }
}

package struct SessionSummary: CodedMessage {
    package var session: UInt64 = 0
    package var principal = ""
    package var leaseMillis: UInt64 = 0
    package var handles: UInt64 = 0
    package var locks: UInt64 = 0
    package var cached: UInt64 = 0

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "session", &session)
        coder.code(2, "principal", &principal)
        coder.code(3, "leaseMillis", &leaseMillis)
        coder.code(4, "handles", &handles)
        coder.code(5, "locks", &locks)
        coder.code(6, "cached", &cached)
    }
}

package struct HandleRights: CodedMessage {
    package var reads = false
    package var writes = false
    package var changesAccess = false

    package init() {}
    package init(reads: Bool, writes: Bool, changesAccess: Bool = false) {
        (self.reads, self.writes, self.changesAccess) = (reads, writes, changesAccess)
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "read", &reads)
        coder.code(2, "write", &writes)
        coder.code(3, "changeAcl", &changesAccess)
    }
}

package struct HandleEvents: CodedMessage {
    package var contents = false
    package var children = false
    package var lockAcquired = false
    package var lockConflict = false

    package init() {}

    package func includes(_ kind: Notice.Kind) -> Bool {
        switch kind {
        case .contentsModified: contents
        case .childAdded, .childRemoved, .childModified: children
        case .lockAcquired: lockAcquired
        case .lockConflict: lockConflict
        case .failOver, .handleInvalid, .invalidateNode, .invalidateListing: true
        }
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "contents", &contents)
        coder.code(2, "children", &children)
        coder.code(3, "lockAcquired", &lockAcquired)
        coder.code(4, "lockConflict", &lockConflict)
    }
}
