import CLinux
import Glibc
import WriteAheadLog

/// The file `origin`, which holds its own birth time and so shows whether the data directory has been copied.
///
/// This matters when no running peer remembers the votes that a copy lacks. No tool can set a birth time, so a copy has
/// another one. The file gets a new inode whenever `votes` changes, so an old copy that is written over the existing files
/// does not match either. Renaming, remounting, overlayfs and a snapshot of the block device all keep the time. On a file
/// system without birth times, the file is empty and shows nothing.
enum DirectoryOrigin {
    static let fileName: String = "origin"

    /// False if the file is missing or damaged. Release 0.5 wrote a shorter one, which shows nothing either.
    static func isCopy(_ directory: DataDirectory) -> Bool {
        let file: Int32 = open(directory.path(of: fileName), O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        var stored = [UInt8](repeating: 0, count: 16)
        guard read(file, &stored, stored.count) == stored.count, stored[..<8] == stored[8...] else {
            return false
        }
        let own: [UInt8] = contents(for: file)
        return !own.isEmpty && own != stored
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

    /// The time is stored twice, so that damage does not pass for a copy.
    private static func contents(for file: Int32) -> [UInt8] {
        let birth: UInt64 = linux_birth_nanoseconds(file)
        let bytes: [UInt8] = withUnsafeBytes(of: birth.littleEndian) { [UInt8]($0) }
        return birth == 0 ? [] : bytes + bytes
    }
}
