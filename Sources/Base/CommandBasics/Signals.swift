import Glibc

/// Signals as values: they are blocked in every thread, and one thread waits for them.
package struct Signals: Sendable {
    nonisolated(unsafe) private var set = sigset_t()
    private let onHangup: (@Sendable () -> Void)?

    /// Blocks the signals. To be called before the first thread is made, since threads inherit the mask.
    ///
    /// - Parameter onHangup: if given, the waiting thread calls it for each SIGHUP and keeps waiting.
    package init(_ signals: [Int32], onHangup: (@Sendable () -> Void)? = nil) {
        self.onHangup = onHangup
        sigemptyset(&set)
        for signal in signals + (onHangup == nil ? [] : [SIGHUP]) { sigaddset(&set, signal) }
        pthread_sigmask(SIG_BLOCK, &set, nil)
    }

    /// Whether SIGHUP is ignored, as under `nohup`. A blocked signal is delivered even then, so leave it out.
    package static var ignoresHangup: Bool {
        var action = sigaction()
        sigaction(SIGHUP, nil, &action)
        return unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
            == unsafeBitCast(SIG_IGN, to: Int.self)
    }

    /// The one that comes within the time, if any does.
    package func wait(milliseconds: Int) -> Int32? {
        var (set, limit) = (
            set, timespec(tv_sec: milliseconds / 1000, tv_nsec: milliseconds % 1000 * 1_000_000)
        )
        let signal = sigtimedwait(&set, nil, &limit)
        return signal > 0 && !handles(signal) ? signal : nil
    }

    /// From now on each of them does what it does by itself, which is to end the process at once. Those that have come
    /// and that nobody waited for count as one with the last.
    package func release() {
        var set = set
        if onHangup != nil { sigdelset(&set, SIGHUP) }
        var immediately = timespec()
        while sigtimedwait(&set, nil, &immediately) > 0 {}
        pthread_sigmask(SIG_UNBLOCK, &set, nil)
    }

    /// Waits for one of them.
    package func wait() -> Int32 {
        var (set, signal) = (set, Int32(0))
        while sigwait(&set, &signal) != 0 || handles(signal) {}
        return signal
    }

    private func handles(_ signal: Int32) -> Bool {
        guard signal == SIGHUP, let onHangup else { return false }
        onHangup()
        return true
    }
}
