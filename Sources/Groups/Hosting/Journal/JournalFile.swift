import FileAccess
import Glibc
import Synchronization

/// The file of a journal. It goes on where it ended, so that who starts anew is seen to; of 32 MiB the latest half is kept at least.
final class JournalFile: Sendable {
    /// Past this the file becomes `NAME.old`, in the place of the last one of that name, and a new one begins.
    static let limit = 16 << 20

    private struct State: ~Copyable {
        var file: Int32
        var size: Int

        deinit { close(file) }
    }

    private let path: String
    private let state: Mutex<State>

    /// Throws `HostError.unusableFile`.
    init(_ path: String) throws {
        self.path = path
        do { state = Mutex(try Self.open(path)) } catch { throw HostError.unusableFile(error.callAndReason) }
    }

    private static func open(_ path: String) throws(FileFailure) -> State {
        let file = Glibc.open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw FileFailure("open", path) }
        let state = State(file: file, size: Int(lseek(file, 0, SEEK_END)))
        // Who was killed may have left half a line.
        if state.size > 0 { try LocalFile.write([0x0A], to: file, named: path) }
        return state
    }

    func append(_ bytes: [UInt8]) throws {
        try state.withLock { state in
            try LocalFile.write(bytes, to: state.file, named: path)
            state.size += bytes.count
            // A device or a pipe must keep its name, and so must a symlink.
            guard state.size >= Self.limit, case .regular(let file) = try FileTarget(path) else { return }
            guard rename(file, file + ".old") == 0 else { throw FileFailure("rename", file) }
            state = try Self.open(path)
        }
    }
}
