import Automata
import Coordination

@testable import EtcdDialect

extension FuzzTarget {
    /// The input is a bbolt file without the padding and the checksum of its meta page; see `BoltSample`.
    static let etcdSnapshot: FuzzTarget = FuzzTarget(name: "etcd-snapshot") {
        // A mutation cannot easily lengthen a varint inside a page, so the second seed has long ones.
        [BoltSample().input, BoltSample(version: 1 << 57, leaseSeconds: 9_000_000_000).input]
    } parse: { input in
        try BoltSample.withSnapshot(input) { snapshot in
            _ = try? snapshot.summary()
            let store = MemoryStore()
            _ = try snapshot.fill(store)
            try ImportedStore.expectUsable(store)
        }
    }
}

/// A small etcd snapshot with pages of 512 bytes, so that few mutations fall into padding.
struct BoltSample {
    private static let pageBytes: Int = 512
    private static let metaBytes: Int = 56

    var subRevision: UInt32 = 0
    var version: Int64 = 1
    var leaseSeconds: Int64 = 10
    var authRevision: Int64 = 3
    var pageCount: UInt64 = 5

    /// The fields of the meta page, a branch page and a leaf page with the keys, and the root page.
    var input: [UInt8] {
        var bytes: [UInt8] = []
        for word in [BoltPage.magic, 2, UInt32(Self.pageBytes), 0] { bytes.appendLittleEndian(word) }
        for number in [3, 0, 0, pageCount, 1] { bytes.appendLittleEndian(number) }
        bytes += BoltPage.branch(id: 1, [([0], 2)]).prefix(Self.pageBytes)
        bytes += BoltPage.leaf(id: 2, events).prefix(Self.pageBytes)
        var root = Array(BoltPage.leaf(id: 3, buckets).prefix(2 * Self.pageBytes))
        // The root takes one overflow page.
        root[12] = 1
        return bytes + root
    }

    static func withSnapshot<Result>(_ input: [UInt8], _ body: (EtcdSnapshot) throws -> Result) throws
        -> Result
    {
        let meta = input.prefix(metaBytes)
        var file = [UInt8](repeating: 0, count: BoltPage.headerBytes) + meta
        file.appendLittleEndian(BoltPage.fnv1a(meta))
        file += [UInt8](repeating: 0, count: pageBytes - file.count) + input.dropFirst(metaBytes)
        return try ScratchDirectory.with(["db": file]) {
            try body(EtcdSnapshot($0 + "/db", checksHash: false))
        }
    }

    private var events: [BoltPage.Element] {
        let put = message {
            $0.bytes([97], field: 1)
            $0.int64(2, field: 2)
            $0.int64(version, field: 4)
            $0.bytes([1], field: 5)
            $0.int64(7, field: 6)
        }
        return [
            .init(key: revision(2, sub: subRevision), value: put),
            .init(key: revision(3) + [UInt8(ascii: "t")], value: message { $0.bytes([98], field: 1) }),
        ]
    }

    private var buckets: [BoltPage.Element] {
        let lease = message {
            $0.int64(7, field: 1)
            $0.int64(leaseSeconds, field: 2)
        }
        let user = message {
            $0.bytes([1], field: 2)
            $0.bytes([114], field: 3)
            $0.message(field: 4) { $0.bool(true, field: 1) }
        }
        let role = message { $0.message(field: 2) { $0.bytes([97], field: 2) } }
        return [
            inline("auth", "authRevision", SnapshotBucket.bigEndian(authRevision)),
            inline("authRoles", "r", role), inline("authUsers", "u", user),
            .init(key: Array("key".utf8), value: BoltPage.bucket(root: 1), isBucket: true),
            inline("lease", "7", lease), inline("meta", "scheduledCompactRev", revision(2)),
        ]
    }

    /// A bucket with one entry, stored inside the root page.
    private func inline(_ name: String, _ key: String, _ value: [UInt8]) -> BoltPage.Element {
        let page = BoltPage.leaf(id: 0, [.init(key: Array(key.utf8), value: value)])
        let used = BoltPage.headerBytes + BoltPage.elementBytes + key.utf8.count + value.count
        return .init(
            key: Array(name.utf8), value: BoltPage.bucket(root: 0) + page.prefix(used), isBucket: true)
    }

    private func revision(_ main: Int64, sub: UInt32 = 0) -> [UInt8] {
        SnapshotBucket.bigEndian(main) + [UInt8(ascii: "_")] + SnapshotBucket.bigEndian(Int64(sub))
    }

    private func message(_ write: (inout ProtobufWriter) -> Void) -> [UInt8] {
        var writer = ProtobufWriter()
        write(&writer)
        return writer.bytes
    }
}
