import Coordination
import EtcdProtobuf
import FoundationEssentials
import NIOCore
import SwiftProtobuf

/// Follows an etcd cluster: a snapshot first, then a watch on all keys.
///
/// A watch shows neither leases, users nor compactions. Those are polled, and the leases are copied at the cutover.
final class EtcdSource: SourceConnection {
    /// A watch that delivers nothing for this long, although the source has later revisions, is started again.
    private static let watchPatience: TimeAmount = .seconds(30)

    let target: MigrationTarget
    let connection: EtcdConnection
    var watch: TimedReader<[[UInt8]]>?
    /// The source has compacted events that the target lacks.
    private var needsSnapshot: Bool = false
    private var lastEvent: NIODeadline = .now()
    private var revisionPolls = Interval(.milliseconds(250))
    private var slowPolls = Interval(.seconds(5))

    init(_ target: MigrationTarget, offset: Int) throws {
        self.target = target
        connection = try target.record.source.firstAvailable(from: offset) {
            let connection = try EtcdConnection($0, of: target.record.source)
            _ = try Self.header(from: connection, target)
            return connection
        }
    }

    /// That of a linearizable read.
    static func header(from connection: EtcdConnection, _ target: MigrationTarget) throws -> (
        clusterID: UInt64, revision: Int64
    ) {
        let position: Int64 = target.position
        let header: EtcdResponseHeader = try connection.header(isNotOf: target.server)
        let (clusterID, revision): (UInt64, Int64) = (header.clusterID, header.revision)
        let known: UInt64 = target.record.sourceClusterID
        guard known == 0 || clusterID == known else {
            throw MigrationFailure(
                "the source has the cluster ID \(String(clusterID, radix: 16)), but the migration began with "
                    + String(known, radix: 16))
        }
        guard revision >= position else {
            throw MigrationFailure(
                diverged: "the source is at revision \(revision), behind the target at \(position)")
        }
        return (clusterID, revision)
    }

    private func pollRevision() throws -> Int64 {
        let revision: Int64 = try Self.header(from: connection, target).revision
        target.observe(sourcePosition: revision)
        if revision == target.position { lastEvent = .now() }
        return revision
    }

    func follow() throws {
        if target.record.phase == .loading { try loadSnapshot() }
        if slowPolls.isDue() {
            if try connection.accessVersion().text != target.record.accessVersion { try loadSnapshot() }
            try target.describe(try connection.ensemble())
            try followCompaction()
        }
        if revisionPolls.isDue() { _ = try pollRevision() }
        try receive(within: .milliseconds(100))
    }

    /// Returns when the target has everything that the source had at the time of the call.
    func catchUp() throws {
        let revision: Int64 = try pollRevision()
        while target.position < revision {
            try receive(within: .milliseconds(100))
            if revisionPolls.isDue() { _ = try pollRevision() }
        }
    }

    /// Applies the events that have arrived. etcd never splits a revision over two responses.
    func receive(within limit: TimeAmount) throws {
        if needsSnapshot {
            try loadSnapshot()
            needsSnapshot = false
        }
        guard let messages: [[UInt8]] = try (watch ?? startWatch()).next(within: limit) else {
            guard NIODeadline.now() < lastEvent + Self.watchPatience else {
                throw MigrationFailure("the watch on the source has stalled at revision \(target.position)")
            }
            return
        }
        var batches = EventBatches(target)
        responses: for message in messages {
            let response = try EtcdWatchResponse(serializedBytes: message)
            if response.canceled {
                needsSnapshot = response.compactRevision != 0
                guard !needsSnapshot else { break }
                throw MigrationFailure("the source has canceled the watch: \(response.cancelReason)")
            }
            for event in response.events {
                let change = Change(kind: event.type == .put ? .put : .delete, keyValue: event.kv.keyValue)
                guard change.revision > target.position else {
                    try checkKnown(change)
                    continue
                }
                needsSnapshot = change.revision > batches.revision + 1
                guard !needsSnapshot else { break responses }
                try batches.add(change)
            }
        }
        try batches.flush()
        lastEvent = .now()
    }

    /// A source that was rebuilt with the same flags has the same cluster ID, but other events.
    private func checkKnown(_ event: Change) throws {
        var query = RangeQuery(range: KeyRange(key: event.key))
        query.revision = event.revision
        let known: [KeyValue] = try target.server.read { try KeyValueReader($0).range(query).keyValues }
        guard event.kind == .put ? known == [event.keyValue] : known.isEmpty else {
            throw MigrationFailure(
                diverged: "the source has another change than the target at revision \(event.revision)")
        }
    }

    /// It begins at the target's own revision. Some releases of etcd omit the deletions at the compacted revision, so a
    /// compaction at the next one must cancel the watch.
    private func startWatch() throws -> TimedReader<[[UInt8]]> {
        var request = EtcdWatchRequest()
        request.createRequest = .with {
            ($0.key, $0.rangeEnd, $0.startRevision) = (Data([0]), Data([0]), target.position)
        }
        let started: TimedReader<[[UInt8]]> = try connection.stream("Watch/Watch", request)
        (watch, lastEvent) = (started, .now())
        return started
    }

    /// No cheap call reports the compacted revision, so a binary search finds the oldest one that can be read.
    private func followCompaction() throws {
        func isReadable(_ revision: Int64) throws -> Bool {
            do {
                let request = EtcdRangeRequest.with {
                    ($0.key, $0.revision, $0.serializable) = (Data([0]), revision, true)
                }
                let _: EtcdRangeResponse = try connection.call("KV/Range", request)
                return true
            } catch let failure as EtcdConnection.Failure
                where failure.description.contains("has been compacted")
            {
                return false
            }
        }
        var (compacted, readable): (Int64, Int64) = (
            max(1, target.server.status.compactRevision), target.position
        )
        guard compacted < readable, try !isReadable(compacted) else { return }
        while compacted + 1 < readable {
            let middle: Int64 = (compacted + readable) / 2
            if try isReadable(middle) { readable = middle } else { compacted = middle }
        }
        var copy = KeyValueCopy()
        copy.compact(at: readable)
        try target.apply(MigrationBatch([copy.item]))
    }
}

/// Groups events into batches of whole revisions.
struct EventBatches {
    private let target: MigrationTarget
    private var copy = KeyValueCopy()
    /// That of the last event.
    private(set) var revision: Int64

    init(_ target: MigrationTarget) { (self.target, revision) = (target, target.position) }

    mutating func add(_ event: Change) throws {
        if event.revision > revision, copy.byteCount >= MigrationTarget.batchBytes { try flush() }
        try copy.add(event)
        revision = max(revision, event.revision)
    }

    mutating func flush() throws {
        guard copy.byteCount > 0 else { return }
        try target.apply(MigrationBatch([exchange(&copy, with: KeyValueCopy()).item], position: revision))
    }
}
