import Automata
import Coordination

/// What a client may ask once it has a session. Paths are as they were sent: whether they are any is for the tree to say.
enum ZooKeeperRequest: Hashable {
    /// Create in its four forms, delete, setData, setACL, deleteContainer.
    case change(WantedChange)
    /// All of them or none. `check` stands only here.
    case multi([WantedChange])

    case exists([UInt8], watch: Bool)
    case getData([UInt8], watch: Bool)
    /// Also getChildren2, which wants the node's stat.
    case getChildren([UInt8], watch: Bool, wantsStat: Bool)
    case getACL([UInt8])
    /// Those of the client's own session whose path begins so.
    case getEphemerals(prefix: [UInt8])
    /// Of all that stands below the node.
    case getAllChildrenNumber([UInt8])
    /// Each has its own outcome.
    case multiRead([MultiReadOperation])

    case setWatches(RearmedWatches)
    case addWatch([UInt8], isRecursive: Bool)
    case checkWatches([UInt8], WatcherKind)
    case removeWatches([UInt8], WatcherKind)

    /// Without credentials nobody is known.
    case auth(scheme: [UInt8], credentials: [UInt8]?)
    case sasl(token: [UInt8])
    case whoAmI

    case sync([UInt8])
    case ping
    case closeSession
    case reconfig(Reconfiguration)
}

enum MultiReadOperation: Hashable {
    case getData([UInt8])
    case getChildren([UInt8])
}

/// Which of the watches that a client has on a path.
enum WatcherKind: Int32, CaseIterable {
    case children = 1
    case data = 2
    case any = 3
    case persistent = 4
    case persistentRecursive = 5
}

/// The watches that a client had on an earlier connection, and the last revision that it knows.
struct RearmedWatches: Hashable {
    var relativeZxid: Int64
    var data: [[UInt8]] = []
    var exist: [[UInt8]] = []
    var child: [[UInt8]] = []
    var persistent: [[UInt8]] = []
    var persistentRecursive: [[UInt8]] = []
}

/// A change of who the members are, in the words of Apache's configuration; nil where a text is null.
struct Reconfiguration: Hashable {
    var joining: [UInt8]?
    var leaving: [UInt8]?
    var members: [UInt8]?
    /// Which configuration is to be the current one; nil for any.
    var version: Int64?
}

extension ZooKeeperRequest {
    /// Bytes behind the record are passed over, as other servers do.
    init(opcode: Int32, reading reader: inout JuteReader) throws(RequestFault) {
        guard let opcode = Opcode(rawValue: opcode) else { throw .unknownOpcode }
        switch opcode {
        case .create, .create2, .createContainer, .createTTL, .delete, .setData, .setACL, .deleteContainer:
            self = .change(try reader.change(opcode))
        case .multi: self = .multi(try reader.changes())
        case .multiRead: self = .multiRead(try reader.reads())
        case .check: throw .unknownOpcode

        case .exists: self = .exists(try reader.path(), watch: try reader.boolean())
        case .getData: self = .getData(try reader.path(), watch: try reader.boolean())
        case .getChildren, .getChildren2:
            self = .getChildren(
                try reader.path(), watch: try reader.boolean(), wantsStat: opcode == .getChildren2)
        case .getACL: self = .getACL(try reader.path())
        case .getEphemerals: self = .getEphemerals(prefix: try reader.buffer() ?? [])
        case .getAllChildrenNumber: self = .getAllChildrenNumber(try reader.path())

        case .setWatches, .setWatches2:
            self = .setWatches(try reader.rearmedWatches(withPersistent: opcode == .setWatches2))
        case .addWatch:
            let path = try reader.path()
            let mode = try reader.int()
            guard (0...1).contains(mode) else { throw .malformed }
            self = .addWatch(path, isRecursive: mode == 1)
        case .checkWatches: self = .checkWatches(try reader.path(), try reader.watcherKind())
        case .removeWatches: self = .removeWatches(try reader.path(), try reader.watcherKind())

        case .auth, .sasl:
            guard let request = try? reader.credentials(opcode) else { throw .malformedCredentials }
            self = request
        case .whoAmI: self = .whoAmI

        case .sync: self = .sync(try reader.path())
        case .ping: self = .ping
        case .closeSession: self = .closeSession
        case .reconfig: self = .reconfig(try reader.reconfiguration())
        }
    }
}

extension JuteReader {
    fileprivate mutating func reads() throws(RequestFault) -> [MultiReadOperation] {
        var reads: [MultiReadOperation] = []
        while let opcode = try nextOperation() {
            switch opcode {
            case .getData: reads.append(.getData(try path()))
            case .getChildren: reads.append(.getChildren(try path()))
            case .create, .create2, .createContainer, .createTTL, .delete, .setData, .check:
                throw .mixedKinds
            default: throw .malformed
            }
            // Whether to watch, which no server does for a read among several.
            _ = try boolean()
        }
        return reads
    }

    fileprivate mutating func rearmedWatches(
        withPersistent: Bool
    ) throws(RequestFault) -> RearmedWatches {
        var watches = RearmedWatches(
            relativeZxid: try long(), data: try paths(), exist: try paths(), child: try paths())
        if withPersistent {
            watches.persistent = try paths()
            watches.persistentRecursive = try paths()
        }
        return watches
    }

    fileprivate mutating func watcherKind() throws(RequestFault) -> WatcherKind {
        guard let kind = WatcherKind(rawValue: try int()) else { throw .malformed }
        return kind
    }

    fileprivate mutating func credentials(_ opcode: Opcode) throws(RequestFault) -> ZooKeeperRequest {
        if opcode == .sasl {
            guard let token = try buffer() else { throw .malformedCredentials }
            return .sasl(token: token)
        }
        // A kind of authentication, of which there is one.
        _ = try int()
        let scheme = try buffer() ?? []
        return .auth(scheme: scheme, credentials: try buffer())
    }

    fileprivate mutating func reconfiguration() throws(RequestFault) -> Reconfiguration {
        var change = Reconfiguration(joining: try buffer(), leaving: try buffer(), members: try buffer())
        let version = try long()
        change.version = version == -1 ? nil : version
        return change
    }
}
