import Glibc

/// Appends lines to a descriptor, or to a file that it can open again. All calls block.
struct LineWriter: Sendable {
    /// Linux's `PIPE_BUF`: no other writer's bytes come into the middle of a write to a pipe up to this size.
    private static let atomicBytes: Int = 4096

    let name: String
    private var descriptor: Int32
    /// The permissions for a new file, or nil for an inherited descriptor.
    private let mode: mode_t?
    private let removesPartialWrites: Bool

    init(descriptor: Int32, name: String) {
        (self.descriptor, self.name, mode, removesPartialWrites) = (descriptor, name, nil, false)
    }

    init(path: String, mode: mode_t, removesPartialWrites: Bool) throws(FileFailure) {
        descriptor = try Self.open(path, mode: mode)
        (name, self.mode, self.removesPartialWrites) = (path, mode, removesPartialWrites)
    }

    private static func open(_ path: String, mode: mode_t) throws(FileFailure) -> Int32 {
        var status = stat()
        // A named pipe that is also open for reading neither waits for its first reader nor fails between two readers.
        let access: Int32 = stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFIFO ? O_RDWR : O_WRONLY
        let descriptor: Int32 = Glibc.open(path, access | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY, mode)
        guard descriptor >= 0 else { throw FileFailure("open", path) }
        return descriptor
    }

    /// After a failure, the lines still go to the old file.
    mutating func reopen() throws(FileFailure) {
        guard let mode else { return }
        let reopened: Int32 = try Self.open(name, mode: mode)
        // The lines of the new file must not survive a power failure that those before them do not.
        try? LocalFile.synchronize(descriptor, named: name)
        close(exchange(&descriptor, with: reopened))
    }

    func write(_ lines: [UInt8]) throws(FileFailure) {
        var start: Int = 0
        while start < lines.count {
            let end: Int = Self.endOfWrite(in: lines[start...])
            var rest: ArraySlice<UInt8> = lines[start..<end]
            do { try LocalFile.write(consuming: &rest, to: descriptor, named: name) } catch {
                let written: Int = end - rest.count
                if removesPartialWrites, written > 0 {
                    _ = ftruncate(descriptor, lseek(descriptor, 0, SEEK_END) - written)
                }
                throw error
            }
            start = end
        }
    }

    /// Makes the file and its name durable.
    func synchronize() throws(FileFailure) {
        try LocalFile.synchronize(descriptor, named: name)
        // A process may write to a file in a directory that it cannot read.
        if mode != nil { try? LocalFile.synchronizeDirectory(LocalFile.parent(of: name)) }
    }

    /// The end of the whole lines that fit one atomic write, or of the first line if that is longer.
    private static func endOfWrite(in lines: ArraySlice<UInt8>) -> Int {
        guard lines.count > atomicBytes else { return lines.endIndex }
        let newline = UInt8(ascii: "\n")
        let last: Int? = lines.prefix(atomicBytes).lastIndex(of: newline) ?? lines.firstIndex(of: newline)
        return last.map { $0 + 1 } ?? lines.endIndex
    }
}
