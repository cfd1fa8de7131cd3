import Glibc

/// Reads and writes whole files of the operating system. All calls block.
///
/// The WAL does not use this, because it also runs on the simulator's files (`FileSystem` in `Automata`).
package enum LocalFile {
    // MARK: Reading

    /// Reads a file, pipe or device to its end. Fails with `EFBIG` if it has more than `maxBytes`.
    package static func read(_ path: String, offset: Int = 0, maxBytes: Int = .max) throws(FileFailure)
        -> [UInt8]
    {
        let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY)
        guard descriptor >= 0 else { throw FileFailure("open", path) }
        defer { close(descriptor) }
        guard offset == 0 || lseek(descriptor, offset, SEEK_SET) >= 0 else { throw FileFailure("read", path) }
        return try read(from: descriptor, named: path, maxBytes: maxBytes)
    }

    /// Reads from the descriptor's position to its end. `name` is for errors.
    package static func read(from descriptor: Int32, named name: String, maxBytes: Int = .max)
        throws(FileFailure) -> [UInt8]
    {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count: Int = Glibc.read(descriptor, &chunk, chunk.count)
            if count == 0 { return bytes }
            if count < 0 {
                guard mayRetry(descriptor, when: POLLIN) else { throw FileFailure("read", name) }
                continue
            }
            guard count <= maxBytes - bytes.count else { throw FileFailure("read", name, code: EFBIG) }
            bytes += chunk[..<count]
        }
    }

    // MARK: Writing

    /// Replaces a file atomically and durably. See `FileReplacement`.
    package static func replace(
        _ path: String, with bytes: [UInt8], mode: mode_t, temporarySuffix: String? = nil
    ) throws(FileFailure) {
        let file = try FileReplacement(path, mode: mode, temporarySuffix: temporarySuffix)
        try file.write(bytes)
        try file.commit()
    }

    /// Writes a file in place and fsyncs it, which needs no permission on its directory. A failure can leave a part.
    ///
    /// - Parameters:
    ///   - mode: the permissions of a new file, before the umask.
    ///   - mustBeNew: fails with `EEXIST` if anything has that name, even a symlink.
    package static func write(_ bytes: [UInt8], to path: String, mode: mode_t, mustBeNew: Bool = false)
        throws(FileFailure)
    {
        let descriptor: Int32 =
            if !mustBeNew, case .descriptor(let inherited)? = try? FileTarget(path) {
                fcntl(inherited, F_DUPFD_CLOEXEC, 3)
            } else {
                open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOCTTY | (mustBeNew ? O_EXCL : O_TRUNC), mode)
            }
        guard descriptor >= 0 else { throw FileFailure("create", path) }
        defer { close(descriptor) }
        try write(bytes, to: descriptor, named: path)
        try synchronize(descriptor, named: path)
    }

    /// Writes all bytes, and waits for room even if the descriptor is non-blocking. `name` is for errors.
    package static func write(_ bytes: [UInt8], to descriptor: Int32, named name: String) throws(FileFailure)
    {
        var rest: ArraySlice<UInt8> = bytes[...]
        try write(consuming: &rest, to: descriptor, named: name)
    }

    /// After a failure, `rest` holds what was not written.
    static func write(consuming rest: inout ArraySlice<UInt8>, to descriptor: Int32, named name: String)
        throws(FileFailure)
    {
        while !rest.isEmpty {
            let count: Int = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 || count < 0 && mayRetry(descriptor, when: POLLOUT) else {
                throw FileFailure("write", name, code: count == 0 ? ENOSPC : errno)
            }
            rest = rest.dropFirst(max(0, count))
        }
    }

    /// Whether the call that has just failed was only interrupted or not ready. It then waits until it is ready.
    private static func mayRetry(_ descriptor: Int32, when event: Int32) -> Bool {
        guard errno == EAGAIN else { return errno == EINTR }
        var request = pollfd(fd: descriptor, events: Int16(event), revents: 0)
        return poll(&request, 1, -1) >= 0 || errno == EINTR
    }

    // MARK: Durability

    /// Pipes, sockets and character devices have nothing to fsync, which is no error.
    static func synchronize(_ descriptor: Int32, named name: String) throws(FileFailure) {
        var status = stat()
        if fstat(descriptor, &status) == 0, ![S_IFREG, S_IFBLK].contains(status.st_mode & S_IFMT) { return }
        guard fsync(descriptor) == 0 else { throw FileFailure("fsync", name) }
    }

    /// Makes the names in a directory durable.
    package static func synchronizeDirectory(_ path: String) throws(FileFailure) {
        let descriptor: Int32 = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileFailure("open", path) }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw FileFailure("fsync", path) }
    }

    /// The names in a directory, without `.` and `..`, in no particular order.
    package static func names(in directory: String) throws(FileFailure) -> [String] {
        guard let stream: OpaquePointer = opendir(directory) else { throw FileFailure("open", directory) }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry: UnsafeMutablePointer<dirent> = readdir(stream) {
            let name: String = withUnsafePointer(to: &entry.pointee.d_name) {
                String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }

    /// The directory that contains the path's last component.
    package static func parent(of path: String) -> String {
        guard let slash: String.Index = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == path.startIndex ? "/" : String(decoding: path.utf8[..<slash], as: UTF8.self)
    }
}
