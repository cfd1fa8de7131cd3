import CLinux
import Glibc
import WriteAheadLog

/// The file `origin`, which holds its own inode generation and so shows whether the data directory has been copied.
///
/// A copy is a new inode, whatever attributes the tool preserves. The file also gets a new inode whenever `votes` changes,
/// so an old copy that is written over the existing files does not match either. Renaming, remounting and changing the owner keep the
/// generation, and so does a snapshot of the block device. ext4, XFS, Btrfs and ZFS report generations. On other file
/// systems, such as tmpfs and overlayfs, the inode's birth time takes that place. Without either, the file is empty and shows nothing.
enum DirectoryOrigin {
    enum State {
        case original
        case copy
        /// The file is missing or unreadable.
        case unknown
    }

    static let fileName: String = "origin"
    /// `FS_IOC_GETVERSION` on 64-bit Linux.
    private static let generationRequest: UInt = 0x8008_7601

    static func state(of directory: DataDirectory) -> State {
        let file: Int32 = open(directory.path(of: fileName), O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return .unknown }
        defer { close(file) }
        var stored = [UInt8](repeating: 0, count: 8)
        // The number is stored twice, so that damage does not pass for a copy.
        guard read(file, &stored, stored.count) == stored.count, stored[..<4] == stored[4...] else {
            return .unknown
        }
        return stored == contents(for: file) ? .original : .copy
    }

    /// Declares the directory to be the original. After a failure, the file stays as it was.
    static func record(in directory: DataDirectory) {
        let path: String = directory.path(of: fileName)
        let file: Int32 = open(path + ".tmp", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { return }
        defer { close(file) }
        let bytes: [UInt8] = contents(for: file)
        if write(file, bytes, bytes.count) == bytes.count, bytes.isEmpty || fsync(file) == 0 {
            rename(path + ".tmp", path)
        } else {
            unlink(path + ".tmp")
        }
    }

    private static func contents(for file: Int32) -> [UInt8] {
        var generation = [UInt8](repeating: 0, count: 8)
        let result: Int32 = generation.withUnsafeMutableBytes {
            ioctl(file, generationRequest, $0.baseAddress!)
        }
        if result != 0 {
            let birth: UInt64 = linux_birth_nanoseconds(file)
            guard birth != 0 else { return [] }
            generation = withUnsafeBytes(of: (birth ^ birth >> 32).littleEndian) { [UInt8]($0) }
        }
        return Array(generation[..<4] + generation[..<4])
    }
}
