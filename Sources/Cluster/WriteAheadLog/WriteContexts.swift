import CLinux
import Synchronization

/// The system's contexts for writes that are begun without waiting. One file hands its context on to the
/// next: destroying one takes 30 to 50 ms, and every request would wait when the log begins a segment.
final class WriteContexts: Sendable {
    static let shared = WriteContexts()

    private let idle = Mutex<[UInt64]>([])

    deinit { idle.withLock { $0.forEach(linux_writing_close) } }

    var idleCount: Int { idle.withLock { $0.count } }

    /// 0 where the system has none.
    func take() -> UInt64 { idle.withLock { $0.popLast() } ?? linux_writing_open() }

    /// No write may be under way in it: the next file would take that outcome for its own.
    func giveBack(_ context: UInt64) { idle.withLock { $0.append(context) } }
}
