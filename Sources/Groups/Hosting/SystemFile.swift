import FileAccess
import Glibc

/// What hosts need of files beyond `LocalFile`.
enum SystemFile {
    static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    /// Holds the path for one user at a time, until `unlock` or the end of the process. Throws where there is another.
    static func lock(_ path: String) throws(FileFailure) -> Int32 {
        let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw FileFailure("create", path) }
        guard flock(file, LOCK_EX | LOCK_NB) == 0 else {
            defer { close(file) }
            throw FileFailure("lock", path)
        }
        return file
    }

    static func unlock(_ file: Int32) { close(file) }
}

extension FileFailure {
    /// The form in which the errors of `Hosting` name a failed call.
    package var callAndReason: String { "\(verb) \(path): \(reason)" }
}
