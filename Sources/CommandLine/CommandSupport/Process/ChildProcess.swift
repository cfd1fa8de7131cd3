import Glibc
import Listening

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
        let environment = ProcessInput.environment.merging(variables) { $1 }.map { "\($0.key)=\($0.value)" }
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, input, 0)
        if closesDescriptors, actions.closeInheritedDescriptors() != 0 {
            throw UsageError(message: "Error starting handler: cannot close the inherited file descriptors")
        }
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // What this process blocks or passes over is not meant for the child.
        var (none, usual) = (sigset_t(), sigset_t())
        sigemptyset(&none)
        sigemptyset(&usual)
        sigaddset(&usual, SIGPIPE)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setsigdefault(&attributes, &usual)
        let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (leadsGroup ? POSIX_SPAWN_SETPGROUP : 0)
        posix_spawnattr_setflags(&attributes, Int16(flags))
        var argv: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
        var envp: [UnsafeMutablePointer<CChar>?] = environment.map { strdup($0) } + [nil]
        defer { for pointer in argv + envp { free(pointer) } }
        var id: pid_t = 0
        let result = posix_spawnp(&id, arguments[0], &actions, &attributes, &argv, &envp)
        guard result == 0 else {
            let reason =
                result == ENOENT ? "executable file not found in $PATH" : String(cString: strerror(result))
            throw UsageError(message: "Error starting handler: exec: \"\(arguments[0])\": \(reason)")
        }
        self.id = id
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
