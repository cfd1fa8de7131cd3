import Glibc

/// A thread that nobody joins, for a call that may block until the process exits.
final class BackgroundThread {
    private let body: @Sendable () -> Void

    private init(_ body: @escaping @Sendable () -> Void) { self.body = body }

    /// The thread takes no signals except its own faults, so it may start before the process sets its signal mask.
    static func start(_ body: @escaping @Sendable () -> Void) {
        var (blocked, previous) = (sigset_t(), sigset_t())
        sigfillset(&blocked)
        for fault: Int32 in [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP] { sigdelset(&blocked, fault) }
        pthread_sigmask(SIG_BLOCK, &blocked, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }
        var thread = pthread_t()
        let code: Int32 = pthread_create(
            &thread, nil,
            { (context: UnsafeMutableRawPointer?) in
                if let context { Unmanaged<BackgroundThread>.fromOpaque(context).takeRetainedValue().body() }
                return nil
            }, Unmanaged.passRetained(BackgroundThread(body)).toOpaque())
        precondition(code == 0, "cannot start a thread: error \(code)")
        pthread_detach(thread)
    }
}
