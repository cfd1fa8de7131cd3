import CLinux
import Glibc

/// Kills a job's process group if this process dies first, for example by SIGKILL. The lock would otherwise
/// expire while the job runs on.
///
/// The watchdog is a shell in a process group of its own that waits for the end of a pipe from this process.
struct JobWatchdog {
    private let process: ChildProcess
    private let pipe: Int32

    /// Returns nil if the shell cannot be started.
    init?(for job: ProcessGroup) {
        var ends: [Int32] = [-1, -1]
        guard linux_pipe(&ends) == 0 else { return nil }
        defer { close(ends[0]) }
        let script = "trap '' HUP INT TERM; read line; kill -s KILL -- -\(job.id) 2>/dev/null"
        guard
            let process = try? ChildProcess(
                ["/bin/sh", "-c", script], usesShell: false, adding: [], input: ends[0], leadsGroup: true)
        else {
            close(ends[1])
            return nil
        }
        self.process = process
        pipe = ends[1]
    }

    func cancel() {
        kill(process.id, SIGKILL)
        _ = process.end(isAwaited: true)
        close(pipe)
    }
}
