import Glibc

/// What a write to a path reaches, after its symlinks.
package enum FileTarget: Equatable {
    /// A regular file at this path, or nothing yet.
    case regular(String)
    /// A descriptor of this process, such as `/dev/stdout`. Opening that path again would fail for a socket, and
    /// would lose the position in a file.
    case descriptor(Int32)
    /// A device, pipe, socket or directory, which must never be replaced or removed.
    case special

    /// Linux's limit for one path.
    private static let maxSymlinks: Int = 40

    package init(_ path: String) throws(FileFailure) {
        // The kernel resolves the path first, so that its rules on symlinks in shared directories apply.
        var status = stat()
        let code: Int32 = stat(path, &status) == 0 ? 0 : errno
        var current: String = path
        for _ in 0...Self.maxSymlinks {
            if let descriptor: Int32 = Self.descriptor(named: current),
                current == path || code == 0 || code == ENOENT
            {
                self = .descriptor(descriptor)
                return
            }
            guard let next: String = Self.symlinkTarget(of: current) else {
                guard code == 0 || code == ENOENT else { throw FileFailure("open", path, code: code) }
                self = code == 0 && status.st_mode & S_IFMT != S_IFREG ? .special : .regular(current)
                return
            }
            current = next.utf8.first == UInt8(ascii: "/") ? next : "\(LocalFile.parent(of: current))/\(next)"
        }
        throw FileFailure("open", path, code: ELOOP)
    }

    private static func descriptor(named path: String) -> Int32? {
        if path == "/dev/stdout" { return STDOUT_FILENO }
        if path == "/dev/stderr" { return STDERR_FILENO }
        for directory: String in ["/dev/fd/", "/proc/self/fd/"] where path.hasPrefix(directory) {
            return Int32(path.dropFirst(directory.count))
        }
        return nil
    }

    private static func symlinkTarget(of path: String) -> String? {
        var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count: Int = readlink(path, &buffer, buffer.count)
        guard count > 0 else { return nil }
        return String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
