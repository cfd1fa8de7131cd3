// Swift 6 rejects C's global `stdout` without this attribute.
@preconcurrency import Glibc
import Synchronization

/// The standard output and standard error of this process.
///
/// The output of a command is its result, so the command waits for it, and fails if it cannot be written. The output of
/// a server is a log, so the server never waits for it (`useQueues`).
package enum StandardStreams {
    private static let isQueued = Atomic<Bool>(false)
    /// The `errno` of the first failed write to standard output, or 0.
    private static let outputError = Atomic<Int32>(0)
    /// Stands for an `errno` that is lost.
    private static let unknownError: Int32 = -1
    private static let printBufferBytes: Int = 1 << 20

    /// Makes the process fail at its exit if any output was lost, including that of `print`. Call it first in `main`.
    package static func checkAtExit() {
        // A file that is opened later must not take the number of a closed stream, and receive its output.
        for stream: Int32 in [STDOUT_FILENO, STDERR_FILENO] where fcntl(stream, F_GETFD) < 0 {
            let unwritable: Int32 = open("/dev/null", O_RDONLY)
            guard unwritable >= 0, unwritable != stream else { continue }
            dup2(unwritable, stream)
            close(unwritable)
        }
        // The C library keeps no `errno` for a write that fails inside `print`, so leave the writing to the exit.
        if isatty(STDOUT_FILENO) == 0 {
            setvbuf(stdout, .allocate(capacity: printBufferBytes), _IOFBF, printBufferBytes)
        }
        on_exit({ (status: Int32, _) in StandardStreams.check(exitCode: status) }, nil)
    }

    /// From now on, `write` goes through `OutputQueue`. The process must not use `print` afterward.
    package static func useQueues() {
        _ = (OutputQueue.standardOutput, OutputQueue.standardError)
        isQueued.store(true, ordering: .releasing)
    }

    /// Writes to descriptor 1 or 2. A command that would otherwise run forever checks `failureExitCode` afterward.
    package static func write(_ bytes: [UInt8], to stream: Int32) {
        if isQueued.load(ordering: .acquiring) {
            return (stream == STDOUT_FILENO ? OutputQueue.standardOutput : .standardError).add(bytes)
        }
        do { try LocalFile.write(bytes, to: stream, named: "a standard stream") } catch {
            if stream == STDOUT_FILENO { noteOutputError(error.code) }
        }
    }

    /// Nil unless output was lost. A closed pipe gives the code of a process that SIGPIPE has ended.
    package static var failureExitCode: Int32? {
        let code: Int32 = outputError.load(ordering: .acquiring)
        return code == 0 ? nil : code == EPIPE ? 128 + SIGPIPE : 1
    }

    /// Whether standard output is a pipe, socket or terminal whose reader has gone.
    package static var isOutputClosed: Bool { waitForClosedOutput(milliseconds: 0) }

    /// Calls `body` on another thread as soon as `isOutputClosed` holds.
    package static func whenOutputCloses(_ body: @escaping @Sendable () -> Void) {
        BackgroundThread.start { if waitForClosedOutput(milliseconds: -1) { body() } }
    }

    private static func waitForClosedOutput(milliseconds: Int32) -> Bool {
        var request = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        while poll(&request, 1, milliseconds) < 0, errno == EINTR {}
        return request.revents & Int16(POLLERR | POLLHUP) != 0
    }

    private static func noteOutputError(_ code: Int32) {
        _ = outputError.compareExchange(expected: 0, desired: code, ordering: .acquiringAndReleasing)
    }

    private static func check(exitCode: Int32) {
        if fflush(stdout) != 0 { noteOutputError(errno) }
        if ferror(stdout) != 0 { noteOutputError(isOutputClosed ? EPIPE : unknownError) }
        guard let failure: Int32 = failureExitCode else { return }
        let code: Int32 = outputError.load(ordering: .acquiring)
        if code != EPIPE {
            let reason: String = code == unknownError ? "a write failed" : String(cString: strerror(code))
            let line: String = "synod: cannot write to standard output: \(reason)\n"
            try? LocalFile.write(Array(line.utf8), to: STDERR_FILENO, named: "standard error")
        }
        if exitCode == 0 { _exit(failure) }
    }
}
