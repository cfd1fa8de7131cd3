import FileAccess
import Glibc

/// A program that a verb runs, by itself or by a shell.
package struct ChildProcess {
    package let id: pid_t

    /// - Parameters:
    ///   - words: a command and its arguments, which a shell reads as one line if it is used.
    ///   - input: a descriptor that it reads from, and which stays with the caller.
    ///   - leadsGroup: whether it starts a new process group, whose ID is then `id`.
    ///   - closesDescriptors: keeps all but the standard streams from the child. A server must set this.
    package init(
        _ words: [String], usesShell: Bool, adding variables: [(String, String)], input: Int32,
        leadsGroup: Bool = false, closesDescriptors: Bool = false
    ) throws(UsageError) {
        let shell = ProcessInput.environment["SHELL"].flatMap { $0.isEmpty ? nil : $0 } ?? "/bin/sh"
        let arguments = usesShell ? [shell, "-c", words.joined(separator: " ")] : words
        var request = SpawnRequest(arguments)
        request.environment = ProcessInput.environment.merging(variables) { $1 }.map {
            "\($0.key)=\($0.value)"
        }
        request.fileActions = [.duplicate(input, as: STDIN_FILENO)]
        if closesDescriptors { request.fileActions.append(.closeAll(above: STDERR_FILENO)) }
        (request.unblocksSignals, request.resetsSIGPIPE, request.leadsGroup) = (true, true, leadsGroup)
        do { id = try request.start() } catch {
            guard !error.isFromClosing else {
                throw UsageError(
                    message: "Error starting handler: cannot close the inherited file descriptors")
            }
            let reason = error.code == ENOENT ? "executable file not found in $PATH" : error.reason
            throw UsageError(message: "Error starting handler: exec: \"\(arguments[0])\": \(reason)")
        }
    }

    /// How it ended, as Go says it; empty where all was well. Nil while it runs.
    package func end(isAwaited: Bool = false) -> String? {
        var status: Int32 = 0
        while true {
            let ended = waitpid(id, &status, isAwaited ? 0 : WNOHANG)
            if ended < 0, errno == EINTR { continue }
            guard ended == id else { return ended == 0 ? nil : "" }
            return Self.describe(status)
        }
    }

    /// Describes a status from waitpid(2) in Go's words; empty for success.
    package static func describe(_ status: Int32) -> String {
        let signal = status & 0x7f
        if signal != 0 { return "signal: \(String(cString: strsignal(signal)).lowercased())" }
        let code = (status >> 8) & 0xff
        return code == 0 ? "" : "exit status \(code)"
    }
}
