import Glibc

/// Files of the operating system, in calls that keep whoever calls them waiting.
package enum SystemFile {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String

        /// With what the system says of a call that has just failed.
        init(_ call: String, _ path: String) {
            description = "\(call) \(path): \(String(cString: strerror(errno)))"
        }
    }

    static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    package static func read(_ path: String) throws(Failure) -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw Failure("open", path) }
        defer { close(file) }
        let size = Int(lseek(file, 0, SEEK_END))
        var bytes = [UInt8](repeating: 0, count: max(0, size))
        var position = 0
        while position < bytes.count {
            let count = bytes.withUnsafeMutableBytes {
                pread(file, $0.baseAddress.map { $0 + position }, $0.count - position, off_t(position))
            }
            guard count > 0 else { throw Failure("read", path) }
            position += count
        }
        return bytes
    }

    /// Durably, in the place of what was there.
    static func write(_ bytes: [UInt8], to path: String) throws(Failure) {
        let file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw Failure("create", path) }
        defer { close(file) }
        try write(bytes, to: file, path)
        guard fsync(file) == 0 else { throw Failure("fsync", path) }
    }

    /// As `write`, and there are the old bytes or the new ones at any time.
    static func replace(_ path: String, by bytes: [UInt8]) throws(Failure) {
        let new = path + ".new"
        try write(bytes, to: new)
        guard rename(new, path) == 0 else { throw Failure("rename", new) }
        try synchronizeDirectory(of: path)
    }

    /// Makes durable what the name stands for.
    static func synchronizeDirectory(of path: String) throws(Failure) {
        let end = path.lastIndex(of: "/")
        try synchronize(end.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? ".")
    }

    /// Makes durable which names a directory has.
    static func synchronize(_ directory: String) throws(Failure) {
        let file = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard file >= 0 else { throw Failure("open", directory) }
        defer { close(file) }
        guard fsync(file) == 0 else { throw Failure("fsync", directory) }
    }

    /// Holds the path for one user at a time, until `unlock` or the end of the process. Throws where there is another.
    static func lock(_ path: String) throws(Failure) -> Int32 {
        let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw Failure("create", path) }
        guard flock(file, LOCK_EX | LOCK_NB) == 0 else {
            defer { close(file) }
            throw Failure("lock", path)
        }
        return file
    }

    static func unlock(_ file: Int32) { close(file) }

    /// At the end of an open file, or where it is.
    static func write(_ bytes: [UInt8], to file: Int32, _ path: String) throws(Failure) {
        var written = 0
        while written < bytes.count {
            let count = bytes.withUnsafeBytes {
                Glibc.write(file, $0.baseAddress.map { $0 + written }, bytes.count - written)
            }
            guard count > 0 else { throw Failure("write", path) }
            written += count
        }
    }
}
