import Synchronization

/// A session with a cell that is replaced by a new one whenever it expires.
///
/// Locks, handles and ephemeral files do not carry over. Ask for ``cell`` before each unit of work, and start that work over
/// if it throws ``ClientError/Code/expired``.
public final class RenewingCell: Sendable {
    private let settings: ClientSettings
    private let principal: String
    private let grace: Duration
    private let current: Mutex<Promise<Cell>> = Mutex(Promise())
    private let hasRun: Atomic<Bool> = Atomic(false)

    /// The parameters are those of ``Cell/init(_:principal:grace:)``.
    public init(_ settings: ClientSettings, principal: String = "", grace: Duration = .seconds(45)) {
        (self.settings, self.principal, self.grace) = (settings, principal, grace)
    }

    /// The present session. It waits while there is none, and throws ``ClientError/Code/closed`` once the renewals have ended.
    public var cell: Cell {
        get async throws {
            while true {
                let promise: Promise<Cell> = current.withLock { $0 }
                let cell: Cell = try await promise.value()
                if await cell.host.end == nil { return cell }
                replace(promise)
            }
        }
    }

    /// Keeps a session until the task is cancelled, and then closes it. Call it once.
    ///
    /// It outlasts any outage, and throws if the settings are wrong or the cell denies the session.
    public func keepSession() async throws {
        guard !hasRun.exchange(true, ordering: .relaxed) else {
            throw ClientError(.invalid, "the session of a RenewingCell can be kept only once")
        }
        do {
            try await withTaskExecutorPreference(settings.clock.executor) {
                while true { try await keepOneSession() }
            }
        } catch {
            current.withLock { $0 }.complete(
                .failure(error is CancellationError ? ClientError.closed : error))
            throw error
        }
    }

    private func keepOneSession() async throws {
        let cell: Cell
        do { cell = try await Cell(settings, principal: principal, grace: grace) } catch let error
            as ClientError
            where error.isTransient
        {
            return try Task.checkCancellation()
        }
        let promise: Promise<Cell> = current.withLock { $0 }
        promise.complete(.success(cell))
        for await _ in cell.states {}
        replace(promise)
        await cell.close()
        try Task.checkCancellation()
    }

    private func replace(_ promise: Promise<Cell>) {
        current.withLock { if $0 === promise { $0 = Promise() } }
    }
}
