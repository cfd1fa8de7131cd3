import Coordination
import FileAccess
import Glibc
import WriteAheadLog

/// A survivor's part in `synod admin recover`. It is a file in the data directory until the member runs again, so a
/// recovery goes on after a crash at any step. An empty server that finds its cluster restored rejoins in the same way.
///
///     force                        the next start forces a new cluster
///     set-aside FOLDER URL...      it moves the data into that folder, and replaces the file by the next line
///     join URL...                  it joins the member at those peer URLs
package enum RecoveryOrder {
    private static let fileName: String = "recovery-order"
    /// The operator may keep other files in the data directory, such as certificates or backups.
    private static let memberFiles: [String] = [
        DataDirectory.identityName, FirstMembers.fileName, VoteFile.name, DirectoryOrigin.fileName,
        OutvotedStore.fileName, SoleSurvivor.mark, "log", "current-store", "peers", "replaying",
    ]

    /// Records the order, and makes the server restart. It blocks.
    ///
    /// - Parameter urls: The peer URLs of the survivor to join; empty if this member is that survivor.
    package static func give(joining urls: [String], to options: ServerOptions) throws {
        let checked: [String] = try urls.map { try PeerURL($0).description }
        let words: [String] =
            urls.isEmpty ? ["force"] : ["set-aside", "before-recovery-\(time(nil))"] + checked
        // The mark of an earlier recovery would make this one look finished.
        if urls.isEmpty { unlink("\(options.dataDirectory)/\(SoleSurvivor.mark)") }
        try LocalFile.replace("\(options.dataDirectory)/\(fileName)", with: encoded(words), mode: 0o600)
        options.control.state.withLock { $0.isRecovering = true }
    }

    /// Prepares the data directory and the options for a start. Returns whether there is an order.
    package static func follow(_ options: inout ServerOptions, _ report: Reporter) throws -> Bool {
        guard access("\(options.dataDirectory)/\(fileName)", F_OK) == 0 else { return false }
        let directory: DataDirectory = try DataDirectory.open(options.dataDirectory)
        defer { directory.close() }
        var words: [String] = String(decoding: try directory.read(fileName) ?? [], as: UTF8.self)
            .split(whereSeparator: \.isWhitespace).map(String.init)
        if words.count > 2, words[0] == "set-aside" {
            if let log: String = options.logDirectory {
                try move(into: words[1], in: log) {
                    $0.hasSuffix(".wal") || $0.hasPrefix("newest-") || $0 == "end"
                }
            }
            try move(into: words[1], in: directory.path) {
                memberFiles.contains($0) || $0.hasPrefix("store-")
            }
            report(
                .warning,
                "moved this member's data to \(directory.path(of: words[1]), as: "path"); delete it once you have checked the recovered cluster"
            )
            words = ["join"] + words.dropFirst(2)
            try directory.replace(fileName, with: encoded(words))
        }
        if words == ["force"] {
            options.isForcedByRecovery = !options.forcesNewCluster
            (options.forcesNewCluster, options.revisionJump) = (true, RevisionJump(toClockAt: 0))
        } else if words.count > 1, words[0] == "join" {
            options.join = JoinOptions(urls: Array(words.dropFirst()), expected: 0)
            options.initialCluster = [.init(name: options.name, peerURLs: options.advertisePeerURLs.sorted())]
        } else {
            throw ServerError(
                .damaged,
                "\(directory.path(of: fileName)) is damaged; delete it, and run synod admin recover again")
        }
        return true
    }

    /// The member runs in the recovered cluster.
    static func finish(in directory: DataDirectory, _ options: ServerOptions) throws {
        if try directory.read(fileName) != nil { try directory.remove(fileName) }
        // The mark disables a flag that was left in place. It must not disable one that the operator sets later.
        if options.isForcedByRecovery { try directory.remove(SoleSurvivor.mark) }
    }

    private static func encoded(_ words: [String]) -> [UInt8] {
        Array((words.joined(separator: " ") + "\n").utf8)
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
