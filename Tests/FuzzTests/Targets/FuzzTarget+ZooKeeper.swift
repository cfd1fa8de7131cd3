import Automata
import Coordination

@testable import ZooKeeperDialect

extension FuzzTarget {
    /// A request with its header. The readers of the handshake and of certificates get the same bytes.
    static let jute: FuzzTarget = FuzzTarget(name: "jute") {
        JuteSample.requests
    } parse: { input in
        _ = SubjectName(certificate: input)
        try input.withUnsafeBytes { bytes in
            var handshake = JuteReader(bytes)
            _ = try? ConnectRequest(reading: &handshake)
            var reader = JuteReader(bytes)
            let header = try RequestHeader(reading: &reader)
            let request = try ZooKeeperRequest(opcode: header.opcode, reading: &reader)
            if case .reconfig(let change) = request {
                _ = try EnsembleServer(line: String(decoding: change.joining ?? [], as: UTF8.self)[...])
            }
        }
    }

    /// The input is a snapshot file without its checksum.
    static let zooKeeperSnapshot: FuzzTarget = FuzzTarget(name: "zookeeper-snapshot") {
        [JuteSample.snapshot(JuteSample.nodes)]
    } parse: { input in
        try ImportedStore.expectUsable(try JuteSample.restore(snapshot: input))
    }

    /// If the first byte is 0, the rest is a transaction log after its header. Otherwise the rest is a
    /// sequence of transactions with lengths of one byte, to which the target adds checksums.
    static let zooKeeperLog: FuzzTarget = FuzzTarget(name: "zookeeper-log") {
        let transactions = JuteSample.transactions
        return [
            [1] + transactions.flatMap { [UInt8($0.count)] + $0 }, [0] + JuteSample.log(transactions),
        ]
    } parse: { input in
        var rest = input.dropFirst()
        var transactions: [[UInt8]] = []
        while input.first != 0, let count = rest.popFirst() {
            transactions.append(Array(rest.prefix(Int(count))))
            rest = rest.dropFirst(Int(count))
        }
        try ImportedStore.expectUsable(try JuteSample.restore(log: JuteSample.log(transactions) + rest))
    }
}

/// Requests and data files in ZooKeeper's record format.
enum JuteSample {
    static func record(_ fields: any JuteField...) -> [UInt8] {
        var writer = JuteWriter()
        for field in fields { field.write(to: &writer) }
        return writer.bytes
    }

    private static let session: Int64 = 0x0100_0000_0000_0001
    private static let access: [UInt8] = record(1, 31, "digest", "u:p")

    static var requests: [[UInt8]] {
        let create = record("/a", "data", access, 0)
        return [
            record(1, 1, create), record(1, 21, "/a", "", access, 5, Int64(9)), record(1, 4, "/a", true),
            record(1, 14, 1, false, -1, create, 13, false, -1, "/a", 2, -1, true, -1),
            record(1, 22, 4, false, -1, "/a", false, -1, true, -1),
            record(-8, 105, Int64(3), 1, "/a", 0, 0, 1, "/b", 0), record(-4, 100, 0, "digest", "u:p"),
            record(1, 16, "server.2=[::1]:2888:3888:participant;0.0.0.0:2181", "1", -1, Int64(-1)),
        ]
    }

    // MARK: Files

    /// Pairs of a path and the field that holds the node's owner, or marks a container or a TTL.
    static let nodes: [(path: String, owner: Int64)] = [
        ("", 0), ("/a", .min), ("/a/b", session), ("/c", -1 << 56 | 9), ("/zookeeper/quota/a", 0),
        ("/zookeeper/quota/a/zookeeper_limits", 0),
    ]

    static func snapshot(_ nodes: [(path: String, owner: Int64)]) -> [UInt8] {
        var bytes = record(Array("ZKSN".utf8), 2, Int64(-1), 1, session, 4000, 1, Int64(1), access)
        for (path, owner) in nodes {
            let data = path.hasSuffix("limits") ? "count=2,bytes=9" : "d"
            let (zxid, time): (Int64, Int64) = (1, 1000)
            bytes += record(path, data, Int64(1), zxid, zxid, time, time, 0, 1, 0, owner, zxid)
        }
        return bytes + record("/")
    }

    static func transaction(_ zxid: Int64, type: Int, _ body: [UInt8]) -> [UInt8] {
        record(session, 1, zxid, Int64(1000), type, body)
    }

    static func creation(of path: String, isEphemeral: Bool = false) -> [UInt8] {
        record(path, "d", access, isEphemeral, 1)
    }

    static var transactions: [[UInt8]] {
        let bodies: [(type: Int, body: [UInt8])] = [
            (-10, record(4000)), (1, creation(of: "/a")), (15, creation(of: "/a/b", isEphemeral: true)),
            (21, record("/c", "d", access, 2, Int64(9))), (5, record("/a", "e", 1)),
            (7, record("/a", access, 1)), (14, record(1, 2, 6, "/c")), (-11, record(1, "/a/b")),
        ]
        return bodies.enumerated().map { transaction(Int64($0 + 1), type: $1.type, $1.body) }
    }

    static func log(_ transactions: [[UInt8]]) -> [UInt8] {
        transactions.flatMap { record(checksum($0), $0.count, $0, [UInt8(ascii: "B")]) }
    }

    static func restore(snapshot: [UInt8]) throws -> MemoryStore {
        try restore(["snapshot.1": record(snapshot, checksum(snapshot), "/")])
    }

    static func restore(log: [UInt8]) throws -> MemoryStore {
        try restore(["log.1": record(Array("ZKLG".utf8), 2, Int64(0), log)])
    }

    private static func restore(_ files: [String: [UInt8]]) throws -> MemoryStore {
        var data = try ScratchDirectory.with(files) { try ApacheData(directory: $0, logDirectory: $0) }
        let store = MemoryStore()
        _ = try data.fill(store)
        return store
    }

    private static func checksum(_ bytes: [UInt8]) -> Int64 {
        bytes.withUnsafeBytes { ApacheFile.checksum($0) }
    }
}

/// A value in `JuteSample.record`. An `Int` takes 32 bits, and a byte array is copied without a length.
protocol JuteField {
    func write(to writer: inout JuteWriter)
}

extension Int: JuteField {
    func write(to writer: inout JuteWriter) { writer.int(Int32(self)) }
}

extension Int64: JuteField {
    func write(to writer: inout JuteWriter) { writer.long(self) }
}

extension Bool: JuteField {
    func write(to writer: inout JuteWriter) { writer.boolean(self) }
}

extension String: JuteField {
    func write(to writer: inout JuteWriter) { writer.buffer(Array(utf8)) }
}

extension [UInt8]: JuteField {
    func write(to writer: inout JuteWriter) { writer.append(self) }
}
