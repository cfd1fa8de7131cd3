import Automata
import FileAccess
import Glibc
import NIOCore
import NIOPosix
import Synchronization

/// A directory that one member or process holds for itself. All calls block.
final class StateDirectory: Sendable {
    let path: String
    private let lock: Mutex<Int32?>

    /// Creates the directory if it is missing.
    init(_ path: String) throws(HostError) {
        self.path = path
        do {
            try Self.create(path)
            lock = Mutex(try SystemFile.lock(path + "/lock"))
        } catch {
            throw .unusableFile(
                error.code == EWOULDBLOCK ? "\(HostError.directoryInUse) \(path)" : "\(error)")
        }
    }

    deinit { close() }

    func close() { lock.withLock { $0.take() }.map(SystemFile.unlock) }

    private static func create(_ path: String) throws(FileFailure) {
        guard !SystemFile.exists(path) else { return }
        let parent: String = LocalFile.parent(of: path)
        if parent != path { try create(parent) }
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw FileFailure("create", path) }
        try LocalFile.synchronizeDirectory(parent)
    }
}

extension HostError {
    /// The beginning of the reason in `unusableFile` for a directory that is locked.
    package static let directoryInUse: String = "another process uses the state directory"
}

extension HostSettings {
    /// The number of members that the settings and the seeds stand for, before any name is resolved.
    func memberCount(seeds: [HostAddress]) throws(GroupError) -> Int {
        if let expectedMembers {
            guard (1...1000).contains(expectedMembers) else {
                throw GroupError(.invalidSettings, "the expected number of members must be from 1 to 1000")
            }
            return expectedMembers
        }
        guard seeds.count != 1 || seeds[0].isNumeric else {
            throw GroupError(
                .invalidSettings,
                "the only seed \(seeds[0]) is a name, which can stand for any number of members; "
                    + "with a state directory, also set the expected number of members")
        }
        return max(1, Set(seeds).count)
    }

    func checkHasNoDirectorySettings() throws(GroupError) {
        guard expectedMembers == nil, snapshots == nil else {
            throw GroupError(
                .invalidSettings, "expected members and a snapshot schedule need a state directory")
        }
    }
}
