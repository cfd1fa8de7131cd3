import Automata
import Coordination

/// What an Apache ZooKeeper holds, in memory: a snapshot, and the transactions that are applied to it.
///
/// The server writes a snapshot while it goes on, so the file may hold any part of the transactions behind its zxid. Each
/// transaction says what its nodes are afterwards, and so all of them, applied once more, leave the tree as it was in the end.
struct ApacheTree {
    /// Without the counts of their children.
    private(set) var nodes: [[UInt8]: TreeImport.Node] = [:]
    /// With their timeouts in milliseconds.
    private(set) var sessions: [SessionID: Int64] = [:]
    /// Paths that each session has had; a node says whether it still has.
    private var owned: [SessionID: Set<[UInt8]>] = [:]

    /// The zxid with which ZooKeeper 3.9 ends a snapshot; 0 if the file has none.
    private(set) var recordedZxid: Int64 = 0

    /// What transactions have changed, for a caller that sets it. Each path says whether it had a node before.
    var touched: (paths: [[UInt8]: Bool], sessions: Set<SessionID>)?

    /// That of a server at its first start.
    init() { for (path, node) in TreeImport.builtIn { nodes[path] = node } }

    // MARK: Snapshots

    /// Throws `RequestFault` where the bytes are no whole snapshot.
    init(snapshot bytes: UnsafeRawBufferPointer) throws {
        self.init()
        var reader = JuteReader(bytes)
        try reader.header("ZKSN")
        try readContents(&reader)
        let checksum = ApacheFile.checksum(UnsafeRawBufferPointer(rebasing: bytes.dropLast(reader.remaining)))
        guard try reader.long() == checksum else { throw RequestFault.malformed }
        recordedZxid = Self.recordedZxid(in: bytes, trailerBytes: reader.remaining)
    }

    /// The sessions, ACLs and nodes, as a snapshot file holds them and as a leader sends them.
    mutating func readContents(_ reader: inout JuteReader) throws {
        for _ in 0..<max(0, try reader.int()) {
            let session = SessionID(try reader.long())
            sessions[session] = Int64(try reader.int())
        }
        var lists: [Int64: [AccessEntry]] = [-1: AccessEntry.open]
        for _ in 0..<max(0, try reader.int()) {
            let number = try reader.long()
            lists[number] = try reader.accessEntries()
        }
        // The root has the empty name, and a slash ends the list.
        while case let path = try reader.path(), path != TreePath.root {
            let node = try node(&reader, lists)
            put(node, at: path.isEmpty ? TreePath.root : path)
        }
    }

    /// After the first checksum come a slash, an optional digest and an optional zxid, each with a checksum and a slash.
    private static func recordedZxid(in bytes: UnsafeRawBufferPointer, trailerBytes: Int) -> Int64 {
        let (slashBytes, digestBytes, zxidBytes): (Int, Int, Int) = (5, 33, 21)
        guard [zxidBytes, digestBytes + zxidBytes].contains(trailerBytes - slashBytes) else { return 0 }
        var reader: JuteReader = JuteReader(UnsafeRawBufferPointer(rebasing: bytes.suffix(zxidBytes)))
        let checksum: Int64 = ApacheFile.checksum(
            UnsafeRawBufferPointer(rebasing: bytes.dropLast(8 + slashBytes)))
        guard let zxid: Int64 = try? reader.moment(), (try? reader.long()) == checksum else { return 0 }
        return zxid
    }

    private func node(_ reader: inout JuteReader, _ lists: [Int64: [AccessEntry]]) throws -> TreeImport.Node {
        let data = try reader.buffer()
        // A list that came while the snapshot was written is in a transaction behind it.
        let access = lists[try reader.long()] ?? []
        var stat = NodeStat()
        (stat.createRevision, stat.modRevision) = (try reader.moment(), try reader.moment())
        (stat.createTime, stat.modTime) = (try reader.moment(), try reader.moment())
        stat.version = Int64(try reader.int())
        let created = UInt32(bitPattern: try reader.int())
        stat.accessVersion = Int64(try reader.int())
        let owner = try reader.long()
        stat.childRevision = try reader.moment()
        let kind = kind(ofOwner: owner)
        if kind == .ephemeral { stat.owner = SessionID(owner) }
        var node = TreeImport.Node(kind, stat, access: access, data: data)
        node.createdChildren = Int64(created)
        return node
    }

    /// Containers and times to live stand where the owner would.
    private func kind(ofOwner owner: Int64) -> NodeKind {
        if owner == 0 { return .persistent }
        if owner == .min { return .container }
        let isTimed = UInt64(bitPattern: owner) >> 40 == 0xFF_0000 && sessions[SessionID(owner)] == nil
        return isTimed ? .timed(owner & (1 << 40 - 1)) : .ephemeral
    }

    // MARK: Transactions

    /// What every transaction begins with.
    struct Header {
        let session: SessionID
        let zxid: Int64
        let time: Int64
        var type: Int32

        init(_ reader: inout JuteReader) throws {
            session = SessionID(try reader.long())
            _ = try reader.int()
            (zxid, time, type) = (try reader.moment(), try reader.moment(), try reader.int())
        }
    }

    private enum Kind: Int32 {
        case closeSession = -11
        case createSession = -10
        case error = -1
        case create = 1
        case delete = 2
        case setData = 5
        case setAccess = 7
        case check = 13
        case multi = 14
        case createWithStat = 15
        case reconfigure = 16
        case createContainer = 19
        case deleteContainer = 20
        case createTimed = 21
    }

    /// Throws `RequestFault` where it is none that Apache's server writes.
    mutating func apply(_ header: Header, _ reader: inout JuteReader) throws {
        guard let kind = Kind(rawValue: header.type) else { throw RequestFault.unknownOpcode }
        switch kind {
        case .createSession:
            sessions[header.session] = Int64(try reader.int())
            touched?.sessions.insert(header.session)
        case .closeSession:
            // From 3.6 on it names its nodes, which a snapshot may lack already.
            for path in (try? reader.paths()) ?? [] where !path.isEmpty { remove(path, at: header.zxid) }
            end(header.session, at: header.zxid)
        case .create, .createWithStat, .createContainer, .createTimed: try create(kind, header, &reader)
        case .delete, .deleteContainer: remove(try reader.path(), at: header.zxid)
        case .setData, .reconfigure:
            let (path, data, version) = (try reader.path(), try reader.buffer(), Int64(try reader.int()))
            guard var node = nodes[path] else { return }
            touch(path)
            (node.data, node.stat.version) = (data, version)
            (node.stat.modRevision, node.stat.modTime) = (header.zxid, header.time)
            nodes[path] = node
        case .setAccess:
            let (path, access, version) = (try reader.path(), try reader.accessEntries(), try reader.int())
            touch(path)
            nodes[path]?.access = access
            nodes[path]?.stat.accessVersion = Int64(version)
        case .multi: try applyTogether(header, &reader)
        case .check, .error: break
        }
    }

    private mutating func applyTogether(_ header: Header, _ reader: inout JuteReader) throws {
        let parts =
            try reader.vector(ofAtLeast: 8) { reader throws(RequestFault) in
                (type: try reader.int(), bytes: try reader.buffer() ?? [])
            } ?? []
        // The parts before one that has failed stand there as if they had not.
        guard !parts.contains(where: { $0.type == Kind.error.rawValue }) else { return }
        var header = header
        for part in parts {
            guard part.type != Kind.multi.rawValue else { throw RequestFault.malformed }
            header.type = part.type
            try part.bytes.withUnsafeBytes { bytes in
                var reader = JuteReader(bytes)
                try apply(header, &reader)
            }
        }
    }

    private mutating func create(_ kind: Kind, _ header: Header, _ reader: inout JuteReader) throws {
        let (path, data, access) = (try reader.path(), try reader.buffer(), try reader.accessEntries())
        var stat = NodeStat()
        (stat.createRevision, stat.modRevision, stat.childRevision) = (header.zxid, header.zxid, header.zxid)
        (stat.createTime, stat.modTime) = (header.time, header.time)
        var node = TreeImport.Node(
            kind == .createContainer ? .container : .persistent, stat, access: access, data: data)
        if kind == .create || kind == .createWithStat, try reader.boolean() {
            (node.kind, node.stat.owner) = (.ephemeral, header.session)
        }
        let created = try reader.int()
        if kind == .createTimed { node.kind = .timed(try reader.moment()) }
        put(node, at: path)
        changeParent(of: path, at: header.zxid) { count in
            count = created == -1 ? count + 1 : max(count, Int64(UInt32(bitPattern: created)))
        }
    }

    /// The session is over, and its nodes go.
    mutating func end(_ session: SessionID, at zxid: Int64) {
        sessions[session] = nil
        touched?.sessions.insert(session)
        for path in owned.removeValue(forKey: session) ?? [] where nodes[path]?.stat.owner == session {
            remove(path, at: zxid)
        }
    }

    /// Those of nodes that would never go, as faults of Apache's server have left them behind.
    var lostOwners: [SessionID] { owned.keys.filter { sessions[$0] == nil } }

    private mutating func touch(_ path: [UInt8]) {
        guard touched?.paths.keys.contains(path) == false else { return }
        let exists: Bool = nodes[path] != nil
        touched?.paths[path] = exists
    }

    private mutating func put(_ node: TreeImport.Node, at path: [UInt8]) {
        touch(path)
        nodes[path] = node
        if let owner = node.stat.owner { owned[owner, default: []].insert(path) }
    }

    private mutating func remove(_ path: [UInt8], at zxid: Int64) {
        touch(path)
        if let owner = nodes.removeValue(forKey: path)?.stat.owner { owned[owner]?.remove(path) }
        changeParent(of: path, at: zxid) { _ in }
    }

    private mutating func changeParent(of path: [UInt8], at zxid: Int64, _ count: (inout Int64) -> Void) {
        let path = TreePath.parent(of: path)
        guard var parent = nodes[path] else { return }
        touch(path)
        parent.stat.childRevision = max(parent.stat.childRevision, zxid)
        count(&parent.createdChildren)
        nodes[path] = parent
    }
}
