import Coordination
import LMDBStore
import WriteAheadLog

/// Reads a backup out of the data directory of a member that does not run, however it has ended. One that runs is asked.
///
/// The backup holds what the store held at its last durable point, and behind that what stands in the log. All that the member
/// had accepted counts, also entries that it did not know to be chosen: a client may have been told of them. The store stays
/// as it is.
public enum DirectoryBackup {
    /// Calls `write` with the bytes of the backup, in order. Throws what that throws, and `ServerError`.
    ///
    /// - Parameter logDirectory: where the member's log lies; nil where it lies below the data directory.
    public static func write(
        of path: String, logDirectory: String? = nil, to write: ([UInt8]) throws -> Void
    ) throws {
        guard DataDirectory.isClaimed(path) else {
            throw ServerError(.foreignDirectory, "\(path) is not the data directory of a member")
        }
        if try LocalBackups.read(from: path, to: write) { return }
        let directory = try DataDirectory.open(path)
        defer { directory.close() }
        var options = ServerOptions(dataDirectory: path)
        options.logDirectory = logDirectory
        let store = try store(of: directory, options)
        let view = try store.openView()
        defer { view.close() }
        var writer = try CheckpointWriter(of: view)
        while let piece = try writer.next() { try write(piece.enveloped) }
    }

    /// The store, with what follows in the log in memory.
    private static func store(
        of directory: DataDirectory, _ options: ServerOptions
    ) throws -> any ServerStore {
        let folders = try StoreFolders(directory) { path in
            var storeOptions = LMDBStore.Options()
            // Nothing of the log may get into the file: a member that starts with it decides by itself what was chosen.
            storeOptions.layers.memoryBytes = .max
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
        let store = try recovery.store.store
        _ = try SoleSurvivor.applyAccepted(by: recovery.member, to: store)
        return store
    }
}
