import Coordination
import EtcdDialect
import EtcdProtobuf
import FoundationEssentials
import NIOCore
import SwiftProtobuf

extension EtcdSource {
    /// Copies what a snapshot has beyond the target's revision, and replaces the users. Only a snapshot has password hashes.
    func loadSnapshot() throws {
        watch = nil
        let clusterID: UInt64 = try Self.header(from: connection, target).clusterID
        // Asked first, so that a change during the download is noticed later.
        let access: String = try connection.accessVersion().text
        let snapshot: EtcdSnapshot = try download()

        // The users come first, so that no key is ever readable without them.
        var first = MigrationBatch(
            [try Self.users(of: snapshot)],
            position: max(1, target.position))
        first.sourceClusterID = clusterID
        try target.apply(first)

        let (start, compacted): (Int64, Int64) = (target.position, try snapshot.compactRevision())
        var deletions: [[UInt8]] = compacted > start ? try keysMissing(from: snapshot, at: compacted) : []
        var batches = EventBatches(target)
        func addDeletions() throws {
            for key in exchange(&deletions, with: []) {
                try batches.add(Change(.delete, key, of: .keyValue, at: compacted))
            }
        }
        try snapshot.visitEvents { (event: Change, _: UInt32) in
            guard event.revision > start else { return }
            if event.revision > compacted { try addDeletions() }
            try batches.add(event)
        }
        try addDeletions()
        try batches.flush()

        let revision: Int64 = try snapshot.revision(lastEvent: batches.revision)
        var (copy, leases): (KeyValueCopy, [(id: LeaseID, seconds: Int64)]) = (KeyValueCopy(), [])
        try snapshot.visitLeases { leases.append(($0, $1)) }
        try copy.advance(to: revision)
        copy.compact(at: compacted)
        copy.set(leases: leases)
        var last = MigrationBatch([copy.item], position: revision)
        (last.accessVersion, last.endsLoading) = (access, true)
        try target.apply(last)
    }

    static func users(of snapshot: EtcdSnapshot) throws -> MigrationItem {
        try snapshot.users().item(tokenKey: (0..<32).map { _ in .random(in: 0 ... .max) })
    }

    /// The target's keys whose deletion the source has compacted away.
    private func keysMissing(from snapshot: EtcdSnapshot, at compacted: Int64) throws -> [[UInt8]] {
        var keys: Set<[UInt8]> = try target.scan { (reader: any OrderedReader) in
            var query = RangeQuery(range: KeyRange(key: [0], end: []))
            query.keysOnly = true
            return Set(try KeyValueReader(reader).range(query).keyValues.map(\.key))
        }
        guard !keys.isEmpty else { return [] }
        try snapshot.visitEvents { (event: Change, _: UInt32) in
            if event.revision <= compacted { keys.remove(event.key) }
        }
        return keys.sorted { $0.lexicographicallyPrecedes($1) }
    }

    func download() throws -> EtcdSnapshot {
        let file = try SpoolFile(in: target.server.options.dataDirectory)
        defer { withExtendedLifetime(file) {} }
        let stream: TimedReader<[[UInt8]]> = try connection.stream(
            "Maintenance/Snapshot", EtcdSnapshotRequest(), hasOneRequest: true)
        do {
            while true {
                guard let messages: [[UInt8]] = try stream.next(within: .seconds(15)) else {
                    throw MigrationFailure("the source has stopped sending its snapshot")
                }
                for message in messages {
                    try file.append(Array(try EtcdSnapshotResponse(serializedBytes: message).blob))
                }
            }
        } catch let end as EtcdConnection.Failure where end.code == nil || end.code == .ok {
            // The checksum tells whether the stream has ended because the snapshot is complete.
            do { return try EtcdSnapshot(file.path) } catch {
                throw MigrationFailure(
                    "the download of the source's snapshot is incomplete (\(end)): it is \(error)")
            }
        }
    }
}
