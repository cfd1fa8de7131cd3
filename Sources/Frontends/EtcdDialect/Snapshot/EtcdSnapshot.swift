import Automata
import Coordination
import EtcdProtobuf
import Glibc
import SwiftProtobuf

/// Why a file is no snapshot of an etcd.
package enum EtcdSnapshotError: Error, CustomStringConvertible, Equatable {
    case unreadable(String, Int32)
    case damaged(String)
    /// It is whole, but another one than was written.
    case hashDiffers

    package var description: String {
        switch self {
        case .unreadable(let path, let code): "cannot read \(path): \(String(cString: strerror(code)))"
        case .damaged(let reason): "a damaged etcd snapshot: \(reason)"
        case .hashDiffers:
            "an etcd snapshot with a checksum mismatch: it was modified or copied incompletely"
        }
    }
}

/// A file that `etcdctl snapshot save` has written, of an etcd or of a Synod; or the store's file of an etcd that does not
/// run, which has no checksum behind it.
package final class EtcdSnapshot {
    package struct Summary: Equatable, Sendable {
        /// CRC-32C of all entries, as `etcdctl snapshot status` has it.
        package var hash: UInt32
        package var revision: Int64
        /// Entries of all buckets.
        package var entries: Int
        package var bytes: Int
    }

    /// Events that go into the store together.
    private static let batch = 10_000
    private static let digestBytes = 32
    /// From there on a number is no revision but an accident.
    private static let revisionLimit: UInt64 = 1 << 62

    private let file: BoltFile
    /// What tells it from every other.
    package private(set) var digest: UInt64 = 0

    /// Whether a file begins as one; whoever reads it finds out more.
    package static func isOne(_ beginning: [UInt8]) -> Bool {
        beginning.count >= 20 && beginning[16..<20].elementsEqual([0xED, 0xDA, 0x0C, 0xED])
    }

    /// - Parameter checksHash: whether the checksum must be there, and right.
    package init(_ path: String, checksHash: Bool = true) throws {
        file = try BoltFile(path, trailingBytes: checksHash ? Self.digestBytes : 0)
        let content = checksHash ? file.bytes.dropLast(Self.digestBytes) : file.bytes[...]
        let digest = StreamDigest()
        var rest = content
        while !rest.isEmpty {
            digest.update([UInt8](rest.prefix(1 << 20)))
            rest = rest.dropFirst(1 << 20)
        }
        let own = digest.finalize()
        if checksHash, !own.elementsEqual(file.bytes.suffix(Self.digestBytes)) {
            // That of a store has the length of whole pages.
            throw file.bytes.count % 512 == 0
                ? EtcdSnapshotError.damaged(
                    "it has no checksum; for a file copied from a data directory, use --skip-hash-check")
                : EtcdSnapshotError.hashDiffers
        }
        self.digest = own.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Fills an empty store.
    ///
    /// - Parameters:
    ///   - bump: by so much the revision goes up, so that it is above any that clients of the old cluster have seen.
    ///   - marksCompacted: nothing below can be read then, so that watchers begin anew.
    ///
    /// Returns the revision, and how many events there are.
    package func fill(
        _ store: some OrderedStore, bump: Int64 = 0, marksCompacted: Bool = false
    ) throws -> (revision: Int64, events: Int) {
        var history = HistoryImport()
        var waiting: [(Change, UInt32)] = []
        func write() throws {
            try store.write { transaction in
                for (event, sub) in waiting { try history.add(event, sub: sub, to: transaction) }
            }
            waiting.removeAll(keepingCapacity: true)
        }
        try visitEvents { event, sub in
            waiting.append((event, sub))
            if waiting.count >= Self.batch { try write() }
        }
        try write()
        let compacted = try compactRevision()
        let revision = try revision(lastEvent: history.revision) + bump
        try store.write { transaction in
            try visitLeases { try history.add($0, seconds: $1, to: transaction) }
            try addUsers(history, transaction)
            try history.finish(
                revision: revision, compactedAt: marksCompacted ? revision : compacted, in: transaction)
            try skippedRevisions(upTo: revision).write(to: transaction)
        }
        return (revision, history.events)
    }

    /// Only a snapshot that was taken from Synod has any.
    private func skippedRevisions(upTo revision: Int64) throws -> SkippedRevisions {
        var skipped = SkippedRevisions()
        guard let meta = try file.bucket("meta") else { return skipped }
        try file.visit(meta) { entry in
            guard entry.key.elementsEqual(SnapshotBucket.skippedKey.utf8) else { return }
            guard let found = try? SkippedRevisions(decoding: Array(entry.value)[...]),
                found.areValid(upTo: revision)
            else { throw EtcdSnapshotError.damaged("its list of skipped revisions is invalid") }
            skipped = found
        }
        return skipped
    }

    /// In the order of their revisions, each with its place within the revision.
    package func visitEvents(_ body: (Change, UInt32) throws -> Void) throws {
        guard let keys = try file.bucket("key") else { return }
        try file.visit(keys) { entry in
            let (event, sub): (Change, UInt32) = try Self.event(entry)
            try body(event, sub)
        }
    }

    /// -1 if nothing was compacted.
    package func compactRevision() throws -> Int64 { try metaRevision("scheduledCompactRev") }

    /// Compaction may have removed the events of the last revision.
    package func revision(lastEvent: Int64) throws -> Int64 {
        max(lastEvent, try compactRevision(), try metaRevision(SnapshotBucket.revisionKey))
    }

    package func summary() throws -> Summary {
        var hash = CRC32C()
        var summary = Summary(hash: 0, revision: 0, entries: 0, bytes: file.usedBytes)
        for (name, bucket) in try file.buckets() {
            name.withUnsafeBytes { hash.update($0) }
            let holdsKeys = name.elementsEqual("key".utf8)
            try file.visit(bucket) { entry in
                hash.update(entry.key)
                hash.update(entry.value)
                summary.entries += 1
                if holdsKeys { summary.revision = try Self.position(entry.key).revision }
            }
        }
        summary.hash = hash.value
        return summary
    }

    // MARK: What stands in the buckets

    /// Revision, underscore, place within the revision, and a `t` for a deletion.
    private static func position(
        _ key: UnsafeRawBufferPointer
    ) throws -> (revision: Int64, sub: UInt32, isDeletion: Bool) {
        guard key.count == 17 || key.count == 18 else {
            throw EtcdSnapshotError.damaged("it contains an invalid revision")
        }
        func number(_ start: Int) -> UInt64 { key[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) } }
        guard number(0) < Self.revisionLimit, let sub = UInt32(exactly: number(9)) else {
            throw EtcdSnapshotError.damaged("it contains an invalid revision")
        }
        return (Int64(number(0)), sub, key.count == 18)
    }

    private static func event(_ entry: BoltFile.Entry) throws -> (Change, UInt32) {
        let (revision, sub, isDeletion) = try position(entry.key)
        var keyValue = KeyValue(key: [])
        var reader = ProtobufReader(entry.value)
        while let field = try reader.nextField() {
            switch field {
            case 1: keyValue.key = try reader.bytes()
            case 2: keyValue.createRevision = try reader.int64()
            case 4: keyValue.version = try reader.int64()
            case 5: keyValue.value = try reader.bytes()
            case 6: keyValue.lease = try reader.int64()
            default: try reader.skip()
            }
        }
        keyValue.modRevision = revision
        return (Change(kind: isDeletion ? .delete : .put, keyValue: keyValue), sub)
    }

    private func metaRevision(_ key: String) throws -> Int64 {
        var revision: Int64 = -1
        guard let meta = try file.bucket("meta") else { return revision }
        try file.visit(meta) { entry in
            guard entry.key.elementsEqual(key.utf8) else { return }
            revision = try Self.position(entry.value).revision
        }
        return revision
    }

    package func visitLeases(_ body: (LeaseID, _ seconds: Int64) throws -> Void) throws {
        guard let leases = try file.bucket("lease") else { return }
        try file.visit(leases) { entry in
            var (id, seconds): (Int64, Int64) = (0, 0)
            var reader = ProtobufReader(entry.value)
            while let field = try reader.nextField() {
                switch field {
                case 1: id = try reader.int64()
                case 2: seconds = try reader.int64()
                default: try reader.skip()
                }
            }
            try body(LeaseID(id), seconds)
        }
    }

    private func addUsers(_ history: HistoryImport, _ transaction: any OrderedTransaction) throws {
        let copy: UserCopy = try users()
        // A store without users is one that earlier versions know.
        guard !copy.isEmpty else { return }
        for user in copy.users {
            try history.add(
                user: user.name, passwordHash: user.passwordHash, roles: user.roles, to: transaction)
        }
        for role in copy.roles { try history.add(role: role.name, role.permissions, to: transaction) }
        try history.set(rulesEnabled: copy.isEnabled, revision: copy.revision, in: transaction)
    }

    package func users() throws -> UserCopy {
        var copy: UserCopy = UserCopy()
        if let rules = try file.bucket("auth") {
            try file.visit(rules) { entry in
                if entry.key.elementsEqual("authEnabled".utf8) { copy.isEnabled = entry.value.first == 1 }
                if entry.key.elementsEqual("authRevision".utf8) {
                    copy.revision = Int64(bitPattern: entry.value.reduce(0) { $0 << 8 | UInt64($1) })
                }
            }
        }
        if let users = try file.bucket("authUsers") {
            try file.visit(users) { entry in
                var (hash, roles, hasPassword): ([UInt8], [[UInt8]], Bool) = ([], [], true)
                var reader = ProtobufReader(entry.value)
                while let field = try reader.nextField() {
                    switch field {
                    case 2: hash = try reader.bytes()
                    case 3: roles.append(try reader.bytes())
                    case 4:
                        var options = ProtobufReader(try reader.content())
                        while let option = try options.nextField() {
                            if option == 1 { hasPassword = try !options.bool() } else { try options.skip() }
                        }
                    default: try reader.skip()
                    }
                }
                copy.users.append(([UInt8](entry.key), hasPassword ? hash : nil, roles))
            }
        }
        if let roles = try file.bucket("authRoles") {
            try file.visit(roles) { entry in
                var permissions: [KeyPermission] = []
                var reader = ProtobufReader(entry.value)
                while let field = try reader.nextField() {
                    guard field == 2 else {
                        try reader.skip()
                        continue
                    }
                    let message = [UInt8](try reader.content())
                    if let permission = KeyPermission(try AuthPermission(serializedBytes: message)) {
                        permissions.append(permission)
                    }
                }
                copy.roles.append(([UInt8](entry.key), permissions))
            }
        }
        return copy
    }
}
