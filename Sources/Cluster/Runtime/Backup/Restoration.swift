import Automata
import Coordination
import Glibc
import WriteAheadLog

/// Makes of a backup the data directory of one member of a new cluster.
///
/// The cluster is formed as every other when its first members are started, all of which have to be restored from the
/// same backup: that is part of the cluster's id. Keys, revisions, leases and the history that was not compacted are
/// what they were; `NewBeginning` says what is not.
package struct Restoration: Sendable {
    /// What a store was filled with.
    package struct Contents: Sendable {
        package var revision: Int64
        /// As many as whoever filled it counts them.
        package var entries: UInt64
        /// What tells it from everything else.
        package var digest: UInt64

        package init(revision: Int64, entries: UInt64, digest: UInt64) {
            self.revision = revision
            self.entries = entries
            self.digest = digest
        }
    }

    package let contents: Contents
    package let clusterID: UInt64
    package let memberID: UInt64

    /// What an empty volume may hold.
    private static let innocent = ["lost+found"]

    /// Restores into `options.dataDirectory`, which is made or has to be empty. When it fails, nothing of it stays.
    ///
    /// The identity comes last: a directory that was left half made has none, and no member starts with it.
    ///
    /// - Parameters:
    ///   - options: of the member; only what describes a first start counts.
    ///   - read: the next bytes of the backup, none at its end.
    ///
    /// Throws `CheckpointError` for what is no whole backup, and `ServerError`.
    package static func restore(
        _ options: ServerOptions, reading read: () throws -> [UInt8]
    ) throws -> Restoration {
        try restore(options) { store in
            let sink = CheckpointSink(store)
            while case let bytes = try read(), !bytes.isEmpty { try sink.receive(bytes) }
            return try sink.end()
        }
    }

    /// The same for a backup whose source pushes its bytes. `advance` may then apply later commands to the store.
    package static func restore(
        _ options: ServerOptions, receiving read: (@escaping ([UInt8]) throws -> Void) throws -> Void,
        then advance: (any OrderedStore, Contents) throws -> Contents
    ) throws -> Restoration {
        try restore(options) { (store: any OrderedStore) in
            let sink: CheckpointSink = CheckpointSink(store)
            try read(sink.receive)
            return try advance(store, try sink.end())
        }
    }

    /// The same with what `fill` puts into the empty store.
    package static func restore(
        _ options: ServerOptions, filling fill: (any OrderedStore) throws -> Contents
    ) throws -> Restoration {
        // What is wrong with the options is said before anything is made.
        _ = try Identity(options, owner: nil)
        let path = options.dataDirectory
        let isNew = access(path, F_OK) != 0
        if !isNew {
            let found = try SystemFiles.shared.names(in: path).filter { !innocent.contains($0) }
            guard found.isEmpty else {
                throw ServerError(
                    .foreignDirectory,
                    "cannot restore into \(path): the directory is not empty (it contains "
                        + "\(found.prefix(3).joined(separator: ", "))). Restore into a new directory")
            }
        }
        let directory = try DataDirectory.open(path)
        defer { directory.close() }
        do {
            return try restore(options, into: directory, fill)
        } catch {
            removeContents(of: path)
            if isNew { rmdir(path) }
            throw error
        }
    }

    private static func restore(
        _ options: ServerOptions, into directory: DataDirectory,
        _ fill: (any OrderedStore) throws -> Contents
    ) throws -> Restoration {
        let folders = try StoreFolders(directory) { try openLMDBStore($0, options) }
        let store = try folders.open(folders.current)
        var contents = try fill(store)
        try store.write { try NewBeginning.begin(in: $0) }
        try options.adjustRestoredStore(store)
        if let jump: RevisionJump = options.revisionJump {
            try store.write { try JumpRecord.schedule(jump, in: $0) }
            // Members that would jump differently are of different clusters.
            var hash = StableHash()
            hash.combine(jump.encoded)
            contents.digest ^= hash.value.low
        }
        try store.synchronizeCompleteCopy()

        let identity = try Identity(options, owner: nil, origin: contents.digest)
        let first = FirstMembers(isJoining: false, members: identity.members, origin: contents.digest)
        try directory.replace(FirstMembers.fileName, with: first.encoded())
        try directory.claim(
            .init(
                clusterID: identity.clusterID, memberID: identity.memberID.rawValue,
                disk: UInt64.random(in: 1 ... .max)))
        return Restoration(
            contents: contents, clusterID: identity.clusterID, memberID: identity.memberID.rawValue)
    }

    static func removeContents(of path: String) {
        for name in (try? SystemFiles.shared.names(in: path)) ?? [] where !innocent.contains(name) {
            if unlink("\(path)/\(name)") == 0 { continue }
            removeContents(of: "\(path)/\(name)")
            rmdir("\(path)/\(name)")
        }
    }
}
