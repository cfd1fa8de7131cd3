import CommandSupport
import FileAccess
import Glibc
import ServerHost

/// A binary that is installed in the same directory as `synod`, and implements some of its commands.
///
/// `PATH` is never searched, because a binary that is found there could belong to another release.
enum SiblingProgram: String {
    case lab = "synod-lab"
    case group = "synod-group"

    /// The exit codes with which a shell reports the same failures. The commands themselves use neither.
    private static let missingExitCode: Int32 = 127
    private static let notExecutableExitCode: Int32 = 126

    /// Beside the file that this process runs, even if it was started through a symlink.
    private var path: String {
        var target = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count: Int = readlink("/proc/self/exe", &target, target.count)
        let directory = LocalFile.parent(of: String(decoding: target.prefix(max(0, count)), as: UTF8.self))
        return (directory.hasSuffix("/") ? directory : directory + "/") + rawValue
    }

    /// Says how to get the binary. It is nil if the binary exists.
    var adviceIfMissing: String? {
        guard access(path, F_OK) != 0, errno == ENOENT else { return nil }
        let target = BuildProfile.isOptimized ? "release" : "programs"
        return
            "this command needs \(path), which is missing; copy it there from the tarball of this release, "
            + "or run `make \(target)` in a checkout"
    }

    /// Replaces this process by the binary, so that signals, the standard streams and the exit code need no forwarding.
    /// Returns an exit code only if that fails. `command` is the name under which the failure is reported.
    func execute(_ arguments: [String], for command: String) -> Int32 {
        if let advice = adviceIfMissing {
            writeAll("synod \(command): \(advice)\n", to: 2)
            return Self.missingExitCode
        }
        let binary: String = path
        let words: [UnsafeMutablePointer<CChar>?] = ([binary] + arguments).map { strdup($0) } + [nil]
        defer { for word in words { free(word) } }
        execv(binary, words)
        let failure = FileFailure("execute", binary)
        writeAll("synod \(command): \(failure)\n", to: 2)
        return Self.notExecutableExitCode
    }
}
