import Coordination

/// One of the buckets in which etcd keeps its store (its `mvcc`, `lease` and `membership` packages).
struct SnapshotBucket {
    private enum Content {
        case entries([BoltPage.Element])
        /// Every event that is not compacted, by its revision.
        case history(KeyValueReader)
    }

    static let revisionKey: String = "synodRevision"
    static let skippedKey: String = "synodSkippedRevisions"

    let name: String
    private let content: Content

    func walk() throws -> any SnapshotWalk {
        switch content {
        case .entries(let entries): EntriesWalk(entries)
        case .history(let reader): try EventsWalk(reader)
        }
    }

    init(name: String, entries: [BoltPage.Element]) {
        self.name = name
        content = .entries(entries)
    }

    private init(name: String, history reader: KeyValueReader) {
        self.name = name
        content = .history(reader)
    }

    /// In ascending order of name. Members are not in it: whoever restores a snapshot names those of the new cluster.
    static func all(of view: any OrderedView) throws -> [SnapshotBucket] {
        let reader = KeyValueReader(view)
        var writer = ProtobufWriter()
        func message(_ write: (inout ProtobufWriter) -> Void) -> [UInt8] {
            writer.removeAll()
            write(&writer)
            return writer.bytes
        }
        let alarms = try reader.ledger.alarms().map { alarm in
            BoltPage.Element(
                key: message {
                    $0.uint64(alarm.member, field: 1)
                    $0.uint64(UInt64(alarm.kind.wire.rawValue), field: 2)
                }, value: [])
        }
        let leases = try reader.leases().map { lease in
            BoltPage.Element(
                key: bigEndian(lease.id.rawValue),
                value: message {
                    $0.int64(lease.id.rawValue, field: 1)
                    $0.int64(lease.seconds, field: 2)
                })
        }
        // The file has the layout of etcd 3.5, and an etcd refuses a cluster version above its own.
        let version = element("clusterVersion", Array("3.5.0".utf8))
        return [SnapshotBucket(name: "alarm", entries: sorted(alarms))] + (try ofUsers(reader.users)) + [
            SnapshotBucket(name: "cluster", entries: [version]),
            SnapshotBucket(name: "key", history: reader),
            SnapshotBucket(name: "lease", entries: sorted(leases)),
            SnapshotBucket(name: "members", entries: []),
            SnapshotBucket(name: "members_removed", entries: []),
            SnapshotBucket(name: "meta", entries: try meta(reader, view)),
        ]
    }

    /// How far the log is applied and what is compacted.
    private static func meta(_ reader: KeyValueReader, _ view: any OrderedView) throws -> [BoltPage.Element] {
        var entries = [
            element("consistent_index", bigEndian(Int64(bitPattern: try AppliedState.slot(in: view))))
        ]
        let compacted = try reader.compactRevision()
        if compacted > 0 {
            let revision = EventsWalk.key(revision: compacted, sub: 0)
            if try reader.isCompactionFinished() { entries.append(element("finishedCompactRev", revision)) }
            entries.append(element("scheduledCompactRev", revision))
        }
        // etcd takes the revision from the last event, but jumps and the other APIs raise it without one. etcd ignores
        // these keys.
        let skipped = try SkippedRevisions(from: view)
        if !skipped.gaps.isEmpty { entries.append(element(skippedKey, skipped.encoded)) }
        if try !skipped.gaps.isEmpty || !StorageUsage.markedAccountsInUse(in: view).isEmpty {
            entries.append(element(revisionKey, EventsWalk.key(revision: try reader.revision(), sub: 0)))
        }
        return sorted(entries)
    }

    private static func element(_ key: String, _ value: [UInt8]) -> BoltPage.Element {
        BoltPage.Element(key: Array(key.utf8), value: value)
    }

    private static func sorted(_ entries: [BoltPage.Element]) -> [BoltPage.Element] {
        entries.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    static func bigEndian(_ value: Int64) -> [UInt8] { withUnsafeBytes(of: value.bigEndian) { Array($0) } }
}

/// The entries of a bucket in ascending order of key.
protocol SnapshotWalk: AnyObject {
    /// Nil at the end.
    func next() throws -> BoltPage.Element?
}

private final class EntriesWalk: SnapshotWalk {
    private var rest: ArraySlice<BoltPage.Element>

    init(_ entries: [BoltPage.Element]) { rest = entries[...] }

    func next() -> BoltPage.Element? { rest.popFirst() }
}

private final class EventsWalk: SnapshotWalk {
    private let history: HistoryWalk
    private let reader: KeyValueReader
    /// The compact revision while the store still holds compacted versions, and otherwise 0.
    private let unfinishedCompaction: Int64
    private var writer = ProtobufWriter()

    init(_ reader: KeyValueReader) throws {
        self.reader = reader
        history = try reader.history()
        unfinishedCompaction = try reader.isCompactionFinished() ? 0 : try reader.compactRevision()
    }

    /// Leaves out compacted versions. Their removal leaves gaps among the versions of a key, and etcd would give the key
    /// a wrong version and create revision, because it counts from the first version that it finds.
    private func nextEntry() throws -> HistoryWalk.Entry? {
        while let entry: HistoryWalk.Entry = try history.next() {
            guard entry.revision < unfinishedCompaction else { return entry }
            guard entry.event.kind == .put else { continue }
            let visible: KeyValue? = try reader.previous(
                of: entry.event.key, before: unfinishedCompaction + 1)
            if visible?.modRevision == entry.revision { return entry }
        }
        return nil
    }

    func next() throws -> BoltPage.Element? {
        guard let entry = try nextEntry() else { return nil }
        var key = Self.key(revision: entry.revision, sub: entry.sub)
        let keyValue = entry.event.keyValue
        writer.removeAll()
        writer.bytes(keyValue.key, field: 1)
        switch entry.event.kind {
        case .put:
            writer.int64(keyValue.createRevision, field: 2)
            writer.int64(keyValue.modRevision, field: 3)
            writer.int64(keyValue.version, field: 4)
            writer.bytes(keyValue.value, field: 5)
            writer.int64(keyValue.lease, field: 6)
        case .delete: key.append(UInt8(ascii: "t"))
        }
        return BoltPage.Element(key: key, value: writer.bytes)
    }

    /// Revision, underscore, place within the revision.
    static func key(revision: Int64, sub: UInt32) -> [UInt8] {
        SnapshotBucket.bigEndian(revision) + [UInt8(ascii: "_")] + SnapshotBucket.bigEndian(Int64(sub))
    }
}
