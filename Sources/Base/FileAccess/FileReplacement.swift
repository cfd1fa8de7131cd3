import Glibc

/// New contents for a path, written in pieces. All calls block.
///
/// A regular file has its old contents or the complete new ones at all times, also after a power failure: the bytes go to
/// a temporary file beside it, and `commit` fsyncs that file, renames it and fsyncs the directory. A symlink stays, and
/// its target is replaced. A device, a pipe or a descriptor such as `/dev/stdout` receives the bytes directly.
///
/// Without a `commit`, the temporary file is removed when the last reference ends.
package final class FileReplacement {
    private let path: String
    private var descriptor: Int32 = -1
    /// Nil if the bytes are written directly, and after `commit` or `discard`.
    private var pending: (temporary: String, target: String)?

    /// A command must then print its messages elsewhere.
    package let isStandardOutput: Bool

    /// - Parameters:
    ///   - mode: the permissions of the new file, before the umask.
    ///   - temporarySuffix: names the temporary file, for a caller that is the only writer of the path. What a crash
    ///     has left under that name is removed. By default, the name is unused and ends with `.tmp`.
    package init(_ path: String, mode: mode_t, temporarySuffix: String? = nil) throws(FileFailure) {
        let target = try FileTarget(path)
        self.path = path
        isStandardOutput = target == .descriptor(STDOUT_FILENO)
        switch target {
        case .descriptor(let inherited): descriptor = fcntl(inherited, F_DUPFD_CLOEXEC, 3)
        case .special: descriptor = open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY)
        case .regular(let file): try createTemporary(for: file, mode: mode, suffix: temporarySuffix)
        }
        guard descriptor >= 0 else { throw FileFailure("open", path) }
    }

    deinit { discard() }

    private func createTemporary(for target: String, mode: mode_t, suffix: String?) throws(FileFailure) {
        if let suffix { unlink(target + suffix) }
        // Processes in different containers can have the same ID.
        var number = Int(getpid())
        while true {
            let temporary: String = target + (suffix ?? ".\(number).tmp")
            descriptor = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
            if descriptor >= 0 {
                pending = (temporary, target)
                return
            }
            guard errno == EEXIST, suffix == nil else { throw FileFailure("create", temporary) }
            number += 1
        }
    }

    /// Gives the new file the permissions of the one that it replaces. Throws if there is none.
    package func keepMode() throws(FileFailure) {
        guard let pending else { return }
        var old = stat()
        guard stat(pending.target, &old) == 0, fchmod(descriptor, old.st_mode & 0o777) == 0 else {
            throw FileFailure("copy the permissions of", path)
        }
    }

    package func write(_ bytes: [UInt8]) throws(FileFailure) {
        try LocalFile.write(bytes, to: descriptor, named: path)
    }

    /// Makes the contents durable under the path.
    package func commit() throws(FileFailure) {
        defer { discard() }
        try LocalFile.synchronize(descriptor, named: path)
        guard close(exchange(&descriptor, with: -1)) == 0 else { throw FileFailure("write", path) }
        guard let (temporary, target) = pending else { return }
        guard rename(temporary, target) == 0 else { throw FileFailure("replace", path) }
        pending = nil
        try LocalFile.synchronizeDirectory(LocalFile.parent(of: target))
    }

    /// Leaves a regular file as it was.
    package func discard() {
        if let temporary: String = pending.take()?.temporary { unlink(temporary) }
        if descriptor >= 0 { close(exchange(&descriptor, with: -1)) }
    }
}
