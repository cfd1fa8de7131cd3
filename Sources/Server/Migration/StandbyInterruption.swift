import CommandSupport
import Glibc
import Synchronization

/// Turns the first SIGINT, SIGTERM or SIGHUP into an error, so that the creation of a standby can be undone.
enum StandbyInterruption {
    private static let isReceived = Atomic<Bool>(false)

    /// A repeated SIGINT or SIGTERM ends the process. Signals that are ignored, as under `nohup`, stay ignored.
    static func install() {
        var action = sigaction()
        action.__sigaction_handler.sa_handler = { (_: Int32) in
            StandbyInterruption.isReceived.store(true, ordering: .relaxed)
            let notice: StaticString = "Stopping. If you interrupt again, the standby can stay attached.\n"
            _ = write(STDERR_FILENO, notice.utf8Start, notice.utf8CodeUnitCount)
        }
        for number: Int32 in [SIGINT, SIGTERM, SIGHUP] where signal(number, SIG_IGN) == nil {
            // A terminal that closes sends SIGHUP several times.
            action.sa_flags = SA_RESTART | (number == SIGHUP ? 0 : Int32(bitPattern: SA_RESETHAND))
            sigaction(number, &action, nil)
        }
    }

    static func throwIfReceived() throws(UsageError) {
        if isReceived.load(ordering: .relaxed) {
            throw UsageError(message: "interrupted; no standby was created")
        }
    }
}
