import CLinux
import FileAccess
import Glibc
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
        let child: pid_t
        do { child = try spawn(output: ends[1]) } catch {
            return Probe.Result(status: "critical", output: "\(arguments[0]): \(error.reason)")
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

    /// Closes `output` in this process.
    private func spawn(output: Int32) throws(SpawnRequest.Failure) -> pid_t {
        defer { close(output) }
        var request = SpawnRequest(arguments)
        request.fileActions = [
            .open("/dev/null", flags: O_RDONLY, as: STDIN_FILENO), .duplicate(output, as: STDOUT_FILENO),
            .duplicate(output, as: STDERR_FILENO), .closeAll(above: STDERR_FILENO),
        ]
        (request.unblocksSignals, request.resetsSIGPIPE, request.leadsGroup) = (true, true, true)
        return try request.start()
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
