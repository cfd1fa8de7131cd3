import SynodClient

/// The lock was not acquired within `--try` or `--timeout`.
struct LockNotAcquired: Error, CustomStringConvertible {
    /// `EX_TEMPFAIL` of sysexits.h.
    static let exitCode: Int32 = 75

    let description: String
}

// How long `synod chubby lock` waits for its lock.
extension ChubbyCommand.Lock {
    /// As `Cell.withLock`, but throws `LockNotAcquired` when the wait is over. The caller then closes the
    /// session, which also releases a lock that was granted at the last moment.
    func withLock(
        in cell: Cell, inJeopardy policy: Cell.JeopardyPolicy = .cancelBody,
        _ body: @escaping @Sendable (Sequencer) async throws -> Void
    ) async throws {
        guard triesOnce || timeout != nil else {
            return try await cell.withLock(
                path, shared: shared, lockDelay: .seconds(delay), inJeopardy: policy
            ) {
                try await body($0)
            }
        }
        let (handle, sequencer): (Handle, Sequencer) = try await Self.first {
            try await acquire(in: cell)
        } or: {
            guard let timeout, timeout > 0 else { while true { try await Task.sleep(for: .seconds(3600)) } }
            try await Task.sleep(for: .seconds(timeout))
            throw LockNotAcquired(description: "timed out after \(timeout) s waiting for the lock on \(path)")
        }
        try await cell.whileLocked(handle, lockDelay: .seconds(delay), inJeopardy: policy) {
            try await body(sequencer)
        }
        await handle.close()
    }

    private func acquire(in cell: Cell) async throws -> (Handle, Sequencer) {
        let handle: Handle = try await cell.open(
            path, for: .write, creating: .file(), lockDelay: .seconds(delay))
        guard triesOnce || timeout == 0 else { return (handle, try await handle.acquire(shared: shared)) }
        guard let sequencer: Sequencer = try await handle.tryAcquire(shared: shared) else {
            throw LockNotAcquired(description: "the lock on \(path) is not available")
        }
        return (handle, sequencer)
    }

    /// The result of whichever ends first. The other is cancelled, and has returned when this does.
    private static func first<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value,
        or failure: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value.self) { group in
            group.addTask(operation: work)
            group.addTask(operation: failure)
            defer { group.cancelAll() }
            guard let value: Value = try await group.next() else { throw CancellationError() }
            return value
        }
    }
}
