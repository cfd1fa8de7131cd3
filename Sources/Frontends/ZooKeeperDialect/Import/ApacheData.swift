import Automata
import Coordination

/// The data directory of an Apache ZooKeeper from 3.4 on: its newest snapshot that is whole, and the transactions behind
/// that. The files are only read, and the whole tree is in memory meanwhile, as it was in that server's.
package struct ApacheData {
    /// The latest zxid that clients can have seen.
    package private(set) var revision: Int64 = 0
    /// Sentences for the operator.
    package private(set) var notices: [String] = []
    /// The latest time of a replayed transaction, by ZooKeeper's clock.
    package private(set) var lastWriteUnixMilliseconds: Int64 = 0
    private var tree = ApacheTree()

    /// Throws `ApacheDataError`.
    ///
    /// - Parameter logDirectory: where the server kept its transaction logs. If that is not known, `directory` must have them.
    package init(directory: String, logDirectory: String?) throws {
        let snapshots = try ApacheFile.all("snapshot", in: directory)
        let logs = try ApacheFile.all("log", in: logDirectory ?? directory)
        guard !snapshots.isEmpty || !logs.isEmpty else {
            throw ApacheDataError(
                "\(directory) contains no ZooKeeper snapshot or transaction log")
        }
        let hasSnapshot = snapshots.reversed().contains { load($0) }
        // Only a server of 3.4 begins without one, and then its first log begins with the first transaction.
        guard hasSnapshot || logs.first.map({ [1, 1 << 32 + 1].contains($0.zxid) }) == true else {
            throw failure("\(directory) has no intact snapshot")
        }
        let first = logs.lastIndex { $0.zxid <= revision } ?? 0
        for log in logs[first...] { try replay(log) }
        // A snapshot at the beginning of an epoch has a zxid that no transaction has.
        if let newest = snapshots.last, newest.zxid > revision,
            logs.isEmpty || Self.counter(of: newest.zxid) > 0
        {
            throw failure("the transactions end at \(Self.text(revision)), before \(newest.path)")
        }
        guard !logs.isEmpty || logDirectory != nil else {
            throw ApacheDataError(
                "\(directory) has no transaction log, so the changes after its snapshot would be missing. Pass the "
                    + "server's dataLogDir with --data-log-dir, or this directory if the server had none")
        }
        revision = max(1, revision, Self.epochBeginning(in: directory))
    }

    /// Whether a file that begins with these bytes is an uncompressed snapshot.
    package static func isSnapshot(_ beginning: [UInt8]) -> Bool { beginning.starts(with: "ZKSN".utf8) }

    /// A single snapshot, such as the AdminServer's command `snapshot` returns. Throws `ApacheDataError`.
    package init(snapshot path: String) throws {
        guard load(ApacheFile(path: path, zxid: 1)) else {
            throw ApacheDataError(
                "\(path) is a truncated or damaged ZooKeeper snapshot, or too large for this machine")
        }
        revision = tree.nodes.values.reduce(max(1, tree.recordedZxid)) {
            max($0, $1.stat.modRevision, $1.stat.childRevision)
        }
    }

    private func failure(_ sentence: String) -> ApacheDataError {
        ApacheDataError((notices + [sentence]).joined(separator: "; "))
    }

    /// A zxid is the number of an epoch and, in its last 32 bits, that of a transaction in it.
    private static func counter(of zxid: Int64) -> UInt32 { UInt32(truncatingIfNeeded: zxid) }
    private static func text(_ zxid: Int64) -> String { "0x" + String(zxid, radix: 16) }

    /// A new leader tells its clients this zxid before anything is written.
    private static func epochBeginning(in directory: String) -> Int64 {
        let bytes = (try? ApacheFile.contents(of: ApacheFile.folder(of: directory) + "/currentEpoch")) ?? []
        let zxid = Int64(Int32(String(decoding: bytes, as: UTF8.self).filter(\.isNumber)) ?? 0) << 32
        return zxid.isZxid ? zxid : 0
    }

    // MARK: Reading

    private mutating func load(_ snapshot: ApacheFile) -> Bool {
        do {
            tree = try ApacheFile.contents(of: snapshot.path).withUnsafeBytes { try ApacheTree(snapshot: $0) }
            revision = snapshot.zxid
            return true
        } catch {
            notices.append(
                (error as? ApacheDataError)?.description
                    ?? "\(snapshot.path) is truncated or damaged and was skipped")
            return false
        }
    }

    private mutating func replay(_ log: ApacheFile) throws {
        let bytes = try ApacheFile.contents(of: log.path)
        // The server has ended before it wrote anything.
        guard bytes.contains(where: { $0 != 0 }) else { return }
        do {
            try bytes.withUnsafeBytes { bytes in
                var reader = JuteReader(bytes)
                try reader.header("ZKLG")
                while let record = try Self.nextRecord(&reader) {
                    try record.withUnsafeBytes { try apply($0, of: log) }
                }
            }
        } catch is RequestFault {
            throw failure(
                "\(log.path) is damaged after zxid \(Self.text(revision)): use the files of another server")
        }
    }

    /// A record is a checksum, counted bytes and the letter B; zeros fill the file. Nil at the end, also where a crash has torn
    /// the last record.
    static func nextRecord(_ reader: inout JuteReader) throws -> [UInt8]? {
        guard reader.remaining >= 12 else { return nil }
        let checksum = try reader.long()
        let record = try reader.buffer() ?? []
        guard !record.isEmpty, reader.skip([UInt8(ascii: "B")]) else {
            guard reader.rest().allSatisfy({ $0 == 0 }), !isWhole(record, by: checksum) else {
                throw RequestFault.malformed
            }
            return nil
        }
        guard record.withUnsafeBytes({ ApacheFile.checksum($0) }) == checksum else {
            throw RequestFault.malformed
        }
        return record
    }

    /// Whether a whole record stands at the beginning of these bytes: then its length is damaged, and has swallowed others.
    private static func isWhole(_ bytes: [UInt8], by checksum: Int64) -> Bool {
        bytes.withUnsafeBytes { bytes in
            var (sum, start): (Int64, Int) = (1, 0)
            for end in bytes.indices.dropFirst() where bytes[end] == UInt8(ascii: "B") {
                sum = ApacheFile.checksum(UnsafeRawBufferPointer(rebasing: bytes[start..<end]), after: sum)
                start = end
                if sum == checksum { return true }
            }
            return false
        }
    }

    private mutating func apply(_ record: UnsafeRawBufferPointer, of log: ApacheFile) throws {
        var reader = JuteReader(record)
        let header = try ApacheTree.Header(&reader)
        guard header.zxid > revision else { return }
        guard header.zxid != log.zxid || header.zxid == revision + 1 || Self.counter(of: header.zxid) == 1
        else {
            throw failure("the transactions between \(Self.text(revision)) and \(log.path) are missing")
        }
        try tree.apply(header, &reader)
        revision = header.zxid
        lastWriteUnixMilliseconds = max(lastWriteUnixMilliseconds, header.time)
    }

    /// The path of a transaction log that has a transaction from after the given time. What cannot be read is skipped.
    ///
    /// - Parameter isCandidate: Whether the log at a path is worth reading.
    package static func log(
        in directory: String, writtenAfter unixMilliseconds: Int64, where isCandidate: (String) -> Bool
    ) -> String? {
        let logs: [ApacheFile] = (try? ApacheFile.all("log", in: directory)) ?? []
        for log in logs.reversed() where isCandidate(log.path) {
            var latest: Int64?
            try? log.visitTransactions { header, _ in latest = header.time }
            if let latest { return latest > unixMilliseconds ? log.path : nil }
        }
        return nil
    }

    // MARK: Writing

    private static let nodesPerTransaction = 1_000
    private static let bytesPerSync = 64 << 20

    /// Fills an empty store. Throws `ApacheDataError`, and what the store throws.
    ///
    /// - Returns: how many nodes there are, and what tells these data from all others.
    package mutating func fill(_ store: any OrderedStore) throws -> (nodes: Int, digest: UInt64) {
        var importer = TreeImport()
        var ended = tree.lostOwners
        try store.write { transaction in
            for (session, milliseconds) in tree.sessions.sorted(by: { $0.key < $1.key }) {
                let isAdded = try importer.add(
                    session, milliseconds: milliseconds, password: Self.password(of: session), to: transaction
                )
                if !isAdded { ended.append(session) }
            }
        }
        for session in ended.sorted() {
            tree.end(session, at: revision)
            notices.append(
                "session \(session.hexadecimal) and its ephemeral nodes were not imported")
        }
        let counts = try childCounts()
        var rest = tree.nodes.sorted { $0.key.lexicographicallyPrecedes($1.key) }[...]
        while !rest.isEmpty {
            var bytes = 0
            while !rest.isEmpty, bytes < Self.bytesPerSync {
                try store.write { transaction in
                    for _ in 0..<Self.nodesPerTransaction where bytes < Self.bytesPerSync {
                        guard case (let path, var node)? = rest.popFirst() else { break }
                        node.stat.childCount = counts[path] ?? 0
                        try importer.add(node, at: path, to: transaction)
                        bytes += path.count + (node.data?.count ?? 0)
                        // Nodes share an ACL in the snapshot, but the store holds a copy for each.
                        for entry in node.access {
                            bytes +=
                                MemoryLayout<Permissions>.size + entry.identity.scheme.count
                                + entry.identity.id.count
                        }
                    }
                }
            }
            try store.synchronize()
        }
        try store.write { try importer.finish(revision: revision, in: $0) }
        var hash = StableHash()
        try store.read { try TreeSpace.digest($0, into: &hash) }
        return (tree.nodes.count, hash.value.low)
    }

    /// Throws where the nodes are no tree.
    private func childCounts() throws -> [[UInt8]: Int64] {
        guard tree.nodes[TreePath.root]?.kind == .persistent else {
            throw failure("the root node is missing or not persistent: use the files of another server")
        }
        var counts: [[UInt8]: Int64] = [:]
        for (path, node) in tree.nodes where path != TreePath.root {
            guard !TreePath.name(of: path).isEmpty, !path.starts(with: "//".utf8) else {
                throw failure(
                    "the path \"\(String(decoding: path, as: UTF8.self))\" has an empty node name: use the "
                        + "files of another server")
            }
            let parent = TreePath.parent(of: path)
            guard path.starts(with: TreePath.root), !path.contains(0), tree.nodes[parent] != nil,
                !node.access.isEmpty
            else {
                throw failure(
                    "\(String(decoding: path, as: UTF8.self)) has no parent or no ACL: transactions "
                        + "after the snapshot are missing")
            }
            counts[parent, default: 0] += 1
        }
        return counts
    }

    /// Apache's servers keep no passwords: each draws the same 16 bytes from a `java.util.Random`, whose generator Java's
    /// documentation fixes, seeded with the session's id and a constant.
    static func password(of session: SessionID) -> [UInt8] {
        let multiplier: Int64 = 0x5_DEEC_E66D
        var seed = session.rawValue ^ 0xB341_5C00 ^ multiplier
        var bytes: [UInt8] = []
        for _ in 0..<4 {
            seed = seed &* multiplier &+ 11
            bytes.appendLittleEndian(UInt32(truncatingIfNeeded: seed >> 16))
        }
        return bytes
    }
}
