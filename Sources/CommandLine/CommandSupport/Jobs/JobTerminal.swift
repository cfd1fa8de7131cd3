import Glibc

/// Lends the controlling terminal to a job's process group, as a shell does for a foreground job.
///
/// SIGTTOU must be blocked, because this process takes the terminal back from the background.
struct JobTerminal: ~Copyable {
    private let descriptor: Int32
    private let job: ProcessGroup

    /// Without a controlling terminal, every operation does nothing.
    init(for job: ProcessGroup) {
        descriptor = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY | O_NONBLOCK)
        self.job = job
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Whether the user typed this command at a shell prompt, outside a pipeline. In a script or a pipeline,
    /// other processes share the terminal, so the job gets it only when it tries to use it.
    var isInteractive: Bool { getpgrp() == getpid() && isatty(0) == 1 && isatty(1) == 1 }

    /// Moves the job to the foreground if this process is there, and returns whether the job is there now.
    func lend() -> Bool {
        let foreground = tcgetpgrp(descriptor)
        return foreground == job.id || foreground == getpgrp() && tcsetpgrp(descriptor, job.id) == 0
    }

    /// Takes the terminal back if the job has it, and returns whether it had.
    @discardableResult func reclaim() -> Bool {
        tcgetpgrp(descriptor) == job.id && tcsetpgrp(descriptor, getpgrp()) == 0
    }
}
