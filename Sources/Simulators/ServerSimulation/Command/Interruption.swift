import Glibc
import Synchronization

/// Records SIGINT, SIGTERM and SIGHUP, so that a sweep can end its runs and remove their files.
enum Interruption {
    private static let received = Atomic<Int32>(0)

    /// 0 if there was none.
    static var signal: Int32 { received.load(ordering: .relaxed) }

    /// Without `SA_RESTART`, a signal also ends the wait for a child.
    static func install() {
        var action = sigaction()
        action.__sigaction_handler.sa_handler = { Interruption.received.store($0, ordering: .relaxed) }
        for number: Int32 in [SIGINT, SIGTERM] { sigaction(number, &action, nil) }
        // Under `nohup`, SIGHUP stays ignored.
        if Glibc.signal(SIGHUP, SIG_IGN) == nil { sigaction(SIGHUP, &action, nil) }
    }
}
