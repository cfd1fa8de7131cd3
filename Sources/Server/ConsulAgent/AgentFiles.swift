import CommandSupport
import FileAccess
import Glibc

/// The file that `pid_file` names.
package enum AgentFiles {
    /// Set before the first thread starts.
    nonisolated(unsafe) private static var pidPath: String = ""

    /// Writes the process ID if the configuration asks for it, and removes a regular file when the process exits.
    package static func writePID(_ configuration: AgentConfiguration) throws(UsageError) {
        guard let path: String = configuration.nonEmptyText("pid_file") else { return }
        do throws(FileFailure) {
            guard case .regular(let target) = try FileTarget(path) else {
                return try LocalFile.write(Array("\(getpid())".utf8), to: path, mode: 0o644)
            }
            try lockAndWritePID(to: target)
            pidPath = target
        } catch {
            throw UsageError(
                message: error.code == EWOULDBLOCK
                    ? "pid_file: \(path) belongs to a running agent; stop that agent first"
                    : "pid_file: cannot write to \(path): \(error.reason)")
        }
        atexit { unlink(AgentFiles.pidPath) }
    }

    /// The lock lasts until the exit, so that a second start cannot take the file from a running agent.
    private static func lockAndWritePID(to path: String) throws(FileFailure) {
        let file: Int32 = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw FileFailure("create", path) }
        guard flock(file, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            throw FileFailure("lock", path)
        }
        ftruncate(file, 0)
        try LocalFile.write(Array("\(getpid())".utf8), to: file, named: path)
    }
}
