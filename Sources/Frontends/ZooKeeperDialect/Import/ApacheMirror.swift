import Automata
import Coordination

/// A copy in memory of a running Apache ZooKeeper, which tells what a store needs to match it.
package struct ApacheMirror {
    /// That of the last transaction, or the beginning of the leader's epoch.
    package private(set) var zxid: Int64
    private var tree = ApacheTree()
    private var childCounts: [[UInt8]: Int64] = [:]

    /// - Parameter snapshot: as a leader sends it; nil for an ensemble without transactions.
    package init(snapshot: [UInt8]?, zxid: Int64) throws {
        self.zxid = zxid
        try Self.decoding("snapshot") {
            try snapshot?.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
                var reader = JuteReader(bytes)
                try tree.readContents(&reader)
            }
        }
        beginTracking()
    }

    /// Recreates the copy from a store that matches ZooKeeper at `zxid`.
    package init(_ reader: any OrderedReader, zxid: Int64) throws {
        self.zxid = zxid
        tree = try ApacheSnapshot(TreeReader(reader), limitBytes: .max).bytes.withUnsafeBytes {
            try ApacheTree(snapshot: $0)
        }
        beginTracking()
    }

    private mutating func beginTracking() {
        for path in tree.nodes.keys where path != TreePath.root {
            childCounts[TreePath.parent(of: path), default: 0] += 1
        }
        tree.touched = ([:], [])
    }

    private static func decoding(_ what: String, _ body: () throws -> Void) throws {
        do { try body() } catch is RequestFault {
            throw ApacheDataError("ZooKeeper has sent a \(what) that Synod cannot decode")
        }
    }

    package var nodeCount: Int { tree.nodes.count }
    package var sessionCount: Int { tree.sessions.count }

    package static let configurationPath: [UInt8] = Array("/zookeeper/config".utf8)

    private var configurationLines: [Substring] {
        String(decoding: tree.nodes[Self.configurationPath]?.data ?? [], as: UTF8.self).split(separator: "\n")
    }

    private var servers: [EnsembleServer] {
        configurationLines.filter { $0.hasPrefix("server.") }.compactMap { try? EnsembleServer(line: $0) }
    }

    package func serverNames(quorumPort: Int) -> [String] {
        servers.filter { $0.addresses.contains { $0.port == quorumPort } }.map { "server.\($0.number)" }
    }

    /// The servers, by their election addresses.
    package var ensemble: SourceEnsemble {
        var ensemble = SourceEnsemble()
        ensemble.needsAllVoters = configurationLines.contains { $0.hasPrefix("group.") }
        for listed in servers {
            guard let address: EnsembleServer.Address = listed.addresses.first else { continue }
            var server = SourceServer()
            (server.name, server.id) = ("server.\(listed.number)", "\(listed.number)")
            (server.address, server.isVoter) = ("\(address.host):\(address.electionPort)", !listed.isObserver)
            server.clientAddress = listed.clientAddress ?? ""
            ensemble.servers.append(server)
        }
        ensemble.servers.sort { $0.name < $1.name }
        return ensemble
    }

    package func visitNodes(_ body: (_ path: [UInt8], TreeImport.Node) -> Void) {
        for (path, node) in tree.nodes { body(path, node) }
    }

    /// Applies `ApacheLogTail.transactions`.
    package mutating func apply(tail: [UInt8]) throws {
        var rest: ArraySlice<UInt8> = tail[...]
        while !rest.isEmpty {
            let count: Int = rest.prefix(4).reduce(0) { $0 << 8 | Int($1) }
            try apply(transaction: rest.dropFirst(4).prefix(count))
            rest = rest.dropFirst(4 + count)
        }
    }

    package mutating func apply(transaction: ArraySlice<UInt8>) throws {
        try Self.decoding("transaction") {
            try transaction.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
                var reader = JuteReader(bytes)
                let header = try ApacheTree.Header(&reader)
                guard header.zxid > zxid else { return }
                try tree.apply(header, &reader)
                zxid = header.zxid
            }
        }
    }

    package mutating func beginEpoch(at first: Int64) { zxid = max(zxid, first) }

    /// The paths and sessions that have changed since the last call.
    package mutating func takeTouched() -> (paths: [[UInt8]], sessions: [SessionID]) {
        guard let touched = exchange(&tree.touched, with: ([:], [])) else { return ([], []) }
        for (path, existed) in touched.paths where existed != (tree.nodes[path] != nil) {
            let parent: [UInt8] = TreePath.parent(of: path)
            let count: Int64 = childCounts[parent, default: 0] + (existed ? -1 : 1)
            childCounts[parent] = count == 0 ? nil : count
        }
        return (Array(touched.paths.keys), Array(touched.sessions))
    }

    /// Where the store differs from this copy, in order. Call `takeTouched` first.
    package func differences(from reader: any OrderedReader) throws -> (
        paths: [[UInt8]], sessions: [SessionID]
    ) {
        let stored = TreeReader(reader)
        var paths: [[UInt8]] = try tree.nodes.keys.filter { (path: [UInt8]) in
            try node(at: path).map { try !TreeCopy.holds($0, at: path, in: reader) } ?? false
        }
        try stored.visitNodes(prefix: []) { path, _ in if tree.nodes[path] == nil { paths.append(path) } }
        let sessions: [SessionID] = try Set(tree.sessions.keys).union(stored.sessions()).filter {
            try stored.session($0)?.milliseconds != tree.sessions[$0]
        }.sorted()
        return (paths.sorted { $0.lexicographicallyPrecedes($1) }, sessions)
    }

    package func hasNode(at path: [UInt8]) -> Bool { tree.nodes[path] != nil }

    package func write(_ path: [UInt8], to copy: inout TreeCopy) throws {
        try copy.set(node(at: path), at: path)
    }

    package func write(_ session: SessionID, to copy: inout TreeCopy) {
        copy.set(session, milliseconds: tree.sessions[session], password: ApacheData.password(of: session))
    }

    private func node(at path: [UInt8]) -> TreeImport.Node? {
        var node: TreeImport.Node? = tree.nodes[path]
        node?.stat.childCount = childCounts[path] ?? 0
        return node
    }
}
