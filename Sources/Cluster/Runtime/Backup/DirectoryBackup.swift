import Coordination
import LMDBStore
import Member
import Paxos
import Replica
import WriteAheadLog

/// Reads a backup out of the data directory of a member that does not run, however it has ended. One that runs is asked.
///
/// The backup holds what the store held at its last durable point, and behind that what stands in the log. All that the member
/// had accepted counts, also entries that it did not know to be chosen: a client may have been told of them. The store stays
/// as it is.
package enum DirectoryBackup {
    /// Calls `write` with the bytes of the backup, in order. Throws what that throws, and `ServerError`. The backup is
    /// the state of that one member, and no quorum is asked.
    ///
    /// - Parameter logDirectory: where the member's log lies; nil where it lies below the data directory.
    /// - Parameter endSlot: leaves out the WAL entry at this slot and all later ones, of a stopped member.
    package static func write(
        of path: String, logDirectory: String? = nil, before endSlot: UInt64? = nil,
        to write: ([UInt8]) throws -> Void
    ) throws {
        try self.write(
            of: path, logDirectory: logDirectory, before: endSlot, ignoringChecksums: false,
            allowingStale: true, to: write)
    }

    /// - Parameter ignoringChecksums: salvages a damaged store of a stopped member, with whatever is wrong in it.
    /// - Parameter allowingStale: unless it is set, a running member asks a quorum, and a stopped one must be the only voter.
    package static func write(
        of path: String, logDirectory: String?, before endSlot: UInt64?, ignoringChecksums: Bool,
        allowingStale: Bool,
        to write: ([UInt8]) throws -> Void
    ) throws {
        guard DataDirectory.isClaimed(path) else {
            throw ServerError(.foreignDirectory, "\(path) is not a member's data directory")
        }
        if endSlot == nil, !ignoringChecksums,
            try LocalBackups.read(from: path, allowingStale: allowingStale, to: write)
        {
            return
        }
        let directory = try DataDirectory.open(path)
        defer { directory.close() }
        var options = ServerOptions(dataDirectory: path)
        options.logDirectory = logDirectory
        let store = try store(of: directory, options, before: endSlot, ignoringChecksums)
        let view = try store.openView()
        defer { view.close() }
        if let endSlot { try expect(view, toEndBefore: endSlot, in: path) }
        if !allowingStale { try expectOnlyVoter(view, in: directory) }
        var writer = try CheckpointWriter(of: view)
        while let piece = try writer.next() { try write(piece.enveloped) }
    }

    /// Any other cluster can have acknowledged writes that a stopped member has never received.
    private static func expectOnlyVoter(_ view: any OrderedView, in directory: DataDirectory) throws {
        let stored: [UInt8] = try AppliedState(from: view).configuration
        guard !stored.isEmpty else { return }
        let configuration: Configuration = try ConfigurationCodec.decode(stored)
        guard configuration.voters.map(\.rawValue) != [directory.identity?.memberID] else { return }
        throw ServerError(
            .failed,
            "cannot take a backup from the member in \(directory.path): it is stopped, so no quorum can confirm that it has every "
                + "acknowledged write. Use a running member, or add --stale to save the data that this one has"
        )
    }

    private static func expect(_ view: any OrderedView, toEndBefore endSlot: UInt64, in path: String) throws {
        let slot = try AppliedState.slot(in: view)
        guard slot < endSlot else {
            throw ServerError(
                .badOptions,
                "cannot back up the state before slot \(endSlot): the store in \(path) has already applied slot \(slot)"
            )
        }
        guard slot == endSlot - 1 else {
            throw ServerError(
                .badOptions,
                "cannot back up the state before slot \(endSlot): the WAL of \(path) ends at slot \(slot). Use the "
                    + "member whose server log names that slot")
        }
    }

    /// The store, with what follows in the log in memory.
    private static func store(
        of directory: DataDirectory, _ options: ServerOptions, before endSlot: UInt64?,
        _ ignoresChecksums: Bool
    ) throws -> any ServerStore {
        let folders = try StoreFolders(directory) { path in
            var storeOptions = LMDBStore.Options()
            // Nothing of the log may get into the file: a member that starts with it decides by itself what was chosen.
            storeOptions.layers.memoryBytes = .max
            storeOptions.ignoresChecksums = ignoresChecksums
            return try LMDBStore.open(path, options: storeOptions)
        }
        let logDirectory = options.logDirectory ?? directory.path(of: "log")
        let found = try DirectoryInventory(directory, logDirectory: logDirectory)
        try found.judge()
        // A member that was restored and never started has none.
        guard found.inventory.hasLog else { return try folders.open(folders.current) }
        let first = try directory.read(FirstMembers.fileName).map {
            try FirstMembers(decoding: $0, path: directory.path(of: FirstMembers.fileName))
        }
        let recovery = try HostRecovery(
            options: options, identity: Identity(owner: directory.identity!, first: first),
            directory: directory, logDirectory: logDirectory,
            folders: folders, ownFormation: OwnFormation(recordedIn: directory, found), report: Reporter())
        defer { recovery.log.close() }
        if let lost = recovery.member.replica.lostVotes, lost.upTo > recovery.member.applier.applied {
            throw ServerError(
                .damaged,
                "the WAL in \(logDirectory) is damaged, so a backup could lack acknowledged writes. Start the "
                    + "member so that it repairs the WAL, or back up another member")
        }
        let store = try recovery.store.store
        let next = recovery.member.applier.applied.next.rawValue
        let limit = endSlot.map { Int(clamping: $0 - min($0, next)) } ?? .max
        _ = try SoleSurvivor.applyAccepted(by: recovery.member, to: store, limit: limit)
        return store
    }
}
