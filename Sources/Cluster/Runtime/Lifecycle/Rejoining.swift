import FileAccess
import Glibc
import Lifecycle
import WriteAheadLog

/// Gives and carries out the `RecoveryOrder`s, as far as that happens outside a running server.
package enum Rejoining {
    /// The operator may keep other files in the data directory, such as certificates or backups.
    private static let memberFiles: [String] = [
        DataDirectory.identityName, FirstMembers.fileName, VoteFile.name, DirectoryOrigin.fileName,
        OutvotedStore.fileName, LifecycleFiles.forced, "log", "current-store", "peers", "replaying",
    ]

    /// Records an order, and makes the server restart. It blocks.
    ///
    /// - Parameter urls: The peer URLs of the survivor to join; empty if this member is that survivor.
    package static func order(joining urls: [String], for options: ServerOptions) throws {
        let checked: [String] = try urls.map { try PeerURL($0).description }
        try LifecycleFiles.write(
            urls.isEmpty ? .force : .setAside(folder: "before-recovery-\(time(nil))", joining: checked),
            in: options.dataDirectory)
        options.control.state.withLock { $0.isRecovering = true }
    }

    /// Prepares the data directory and the options if the server is to rejoin, and returns whether it is.
    package static func prepare(_ options: inout ServerOptions, _ report: Reporter) throws -> Bool {
        let state: DirectoryState = try LifecycleFiles.state(of: options.dataDirectory)
        guard
            case .rejoin(let urls, let folder) = Lifecycle.start(
                on: state, isForced: options.forcesNewCluster)
        else { return false }
        if let folder {
            let directory = try DataDirectory.open(options.dataDirectory)
            defer { directory.close() }
            if let log: String = options.logDirectory {
                try move(into: folder, in: log) {
                    $0.hasSuffix(".wal") || $0.hasPrefix("newest-") || $0 == "end"
                }
            }
            try move(into: folder, in: directory.path) { memberFiles.contains($0) || $0.hasPrefix("store-") }
            report(
                .warning,
                "moved this member's data to \(directory.path(of: folder), as: "path"); delete it once you have checked the recovered cluster"
            )
            try LifecycleFiles.write(.join(urls), in: directory.path)
        }
        options.search(urls, expecting: 0)
        return true
    }

    /// The directory itself may be a mount point, which cannot be renamed.
    private static func move(into folder: String, in path: String, where isMoved: (String) -> Bool) throws {
        let target: String = "\(path)/\(folder)"
        func failure() -> ServerError {
            ServerError(
                .failed, "cannot move this member's data to \(target): \(String(cString: strerror(errno)))")
        }
        guard mkdir(target, 0o700) == 0 || errno == EEXIST else { throw failure() }
        for name: String in folderNames(in: path) where isMoved(name) {
            guard rename("\(path)/\(name)", "\(target)/\(name)") == 0 else { throw failure() }
        }
        try LocalFile.synchronizeDirectory(target)
        try LocalFile.synchronizeDirectory(path)
    }
}
