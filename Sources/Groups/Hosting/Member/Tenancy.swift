import Synchronization

/// Keeps a process among the others for as long as the application holds the group or program, or its events.
final class Tenancy: Sendable {
    private let isClosed = Atomic(false)
    private let close: @Sendable () -> Void

    init(close: @escaping @Sendable () -> Void) { self.close = close }

    /// The loop of a process that was closed may have ended since.
    deinit { if !isClosed.load(ordering: .relaxed) { close() } }

    /// True for the first caller, which is to close the process.
    func end() -> Bool { !isClosed.exchange(true, ordering: .relaxed) }
}
