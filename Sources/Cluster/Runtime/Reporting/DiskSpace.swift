import Glibc

/// The space on the file system that holds a path.
package struct DiskSpace: Sendable {
    /// Excludes the blocks that are reserved for root.
    package let freeBytes: Int
    package let totalBytes: Int

    /// Nil if the file system does not say. It blocks on a hung mount, so keep it off event loops.
    package init?(at path: String) {
        var disk = statvfs()
        guard statvfs(path, &disk) == 0 else { return nil }
        freeBytes = Int(clamping: disk.f_bavail &* disk.f_frsize)
        totalBytes = Int(clamping: disk.f_blocks &* disk.f_frsize)
    }
}
