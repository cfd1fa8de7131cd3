import CommandSupport
import Glibc

/// The file that a zoo.cfg names as `dynamicConfigFile`.
struct DynamicFile: Sendable {
    let path: String

    /// Replaces the contents atomically, and keeps the mode and any symlink to the file.
    func replace(with bytes: [UInt8]) throws(UsageError) {
        func failure() -> UsageError {
            UsageError(
                message: "cannot rewrite the dynamicConfigFile \(path): \(String(cString: strerror(errno))). "
                    + "Make its directory writable, or copy the servers from /zookeeper/config into it")
        }
        var old: stat = stat()
        guard stat(path, &old) == 0, let resolved: UnsafeMutablePointer<CChar> = realpath(path, nil) else {
            throw failure()
        }
        defer { free(resolved) }
        let target: String = String(cString: resolved)
        let temporary: String = "\(target).\(getpid()).tmp"
        let descriptor: Int32 = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure() }
        defer { close(descriptor) }
        // A short write sets no error number.
        errno = ENOSPC
        guard write(descriptor, bytes, bytes.count) == bytes.count,
            fchmod(descriptor, old.st_mode & 0o777) == 0,
            fsync(descriptor) == 0, rename(temporary, target) == 0
        else {
            let error: UsageError = failure()
            unlink(temporary)
            throw error
        }
    }
}
