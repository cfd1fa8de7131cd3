import CLinux
import Glibc
import Listening
import NIOCore

/// A program, whose exit code says how well something is: 0 well, 1 a warning.
struct ScriptProbe: Sendable {
    private static let mostBytes = 4096

    let arguments: [String]
    var outputLimit: Int = .max

    func run(on loop: any EventLoop, timeout: TimeAmount) -> EventLoopFuture<Probe.Result> {
        ScriptThreads.shared.run(on: loop) { run(within: timeout) }
    }

    /// Blocks until it has ended, or is ended.
    private func run(within timeout: TimeAmount) -> Probe.Result {
        var ends: [Int32] = [0, 0]
        guard linux_pipe(&ends) == 0 else {
            return Probe.Result(status: "critical", output: Self.reason(errno))
        }
        defer { close(ends[0]) }
        let started = spawn(output: ends[1])
        close(ends[1])
        guard case .success(let child) = started else {
            guard case .failure(let error) = started else { fatalError("neither started nor failed") }
            return Probe.Result(status: "critical", output: "\(arguments[0]): \(Self.reason(error.code))")
        }
        let deadline = NIODeadline.now() + timeout
        guard let output = read(ends[0], until: deadline), let status = end(of: child, by: deadline) else {
            // With whatever it has started.
            kill(-child, SIGKILL)
            while waitpid(child, nil, 0) < 0, errno == EINTR {}
            return Probe.Result(
                status: "critical",
                output: "Timed out (\(timeout.nanoseconds / 1_000_000_000)s) running check")
        }
        let code = status & 0x7f == 0 ? status >> 8 & 0xff : -1
        let word = code == 0 ? "passing" : code == 1 ? "warning" : "critical"
        return Probe.Result(status: word, output: output)
    }

    private struct Failure: Error { let code: Int32 }

    private func spawn(output: Int32) -> Result<pid_t, Failure> {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_adddup2(&actions, output, 1)
        posix_spawn_file_actions_adddup2(&actions, output, 2)
        let closing = actions.closeInheritedDescriptors()
        guard closing == 0 else { return .failure(Failure(code: closing)) }
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var (none, usual) = (sigset_t(), sigset_t())
        sigemptyset(&none)
        sigemptyset(&usual)
        sigaddset(&usual, SIGPIPE)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setsigdefault(&attributes, &usual)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP))
        var words: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
        defer { for word in words { free(word) } }
        var child: pid_t = 0
        let code = posix_spawnp(&child, arguments[0], &actions, &attributes, &words, environ)
        return code == 0 ? .success(child) : .failure(Failure(code: code))
    }

    /// Nil where it goes on, as one can that has closed its output.
    private func end(of child: pid_t, by deadline: NIODeadline) -> Int32? {
        var status: Int32 = 0
        while NIODeadline.now() < deadline {
            if waitpid(child, &status, WNOHANG) == child { return status }
            poll(nil, 0, 10)
        }
        return nil
    }

    /// What it says, as far as it is kept; nil where it has not closed its output in time.
    private func read(_ descriptor: Int32, until deadline: NIODeadline) -> String? {
        var (output, chunk): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: 4096))
        var total: Int = 0
        while true {
            let left = deadline - .now()
            guard left > .zero else { return nil }
            var waiting = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            let count = poll(&waiting, 1, Int32(clamping: left.nanoseconds / 1_000_000 + 1))
            guard count > 0 else { continue }
            let length = Glibc.read(descriptor, &chunk, chunk.count)
            if length < 0, errno == EINTR { continue }
            guard length > 0 else {
                let notice: String =
                    total > output.count ? "Captured \(output.count) of \(total) bytes\n...\n" : ""
                return notice + String(decoding: output, as: UTF8.self)
            }
            total += length
            output = (output + chunk[..<length]).suffix(min(outputLimit, Self.mostBytes))
        }
    }

    private static func reason(_ code: Int32) -> String { String(cString: strerror(code)) }
}
