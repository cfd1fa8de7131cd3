import FileAccess
import Glibc

/// Holds a download on the disk. It has no name while it is used, so a crash leaves nothing behind.
final class SpoolFile {
    private let name: String
    private let descriptor: Int32

    init(in directory: String) throws {
        name = directory + "/migration.snapshot"
        unlink(name)
        descriptor = open(name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw FileFailure("create", name) }
        unlink(name)
    }

    deinit { close(descriptor) }

    /// Valid while this object lives.
    var path: String { "/proc/self/fd/\(descriptor)" }

    func append(_ bytes: [UInt8]) throws { try LocalFile.write(bytes, to: descriptor, named: name) }
}
