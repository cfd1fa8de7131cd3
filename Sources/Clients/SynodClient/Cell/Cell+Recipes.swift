import Automata
import ChubbyProtocol

// What most programs do with a cell, each in one call.
extension Cell {
    /// A file; nil where there is none. Until it changes, reading it again sends nothing.
    public func read(_ path: String) async throws -> File? {
        while true {
            guard let handle = try await open(try CellRequest(opening: path, for: .read, creating: nil)).0
            else { return nil }
            do { return try await handle.closing { try await handle.read() } } catch let error as ClientError
                where error.code == .invalidHandle
            {}
        }
    }

    /// Creates a file or replaces its contents.
    ///
    /// With a `sequencer`, the write fails with ``ClientError/Code/superseded`` unless that lock is still held.
    public func write(_ path: String, _ contents: some BytesConvertible, fencedBy sequencer: Sequencer? = nil)
        async throws
    {
        var opening = try CellRequest(opening: path, for: .write, creating: .file(contents))
        var writing = CellRequest()
        (writing.contents, writing.sequencer) = (opening.contents, sequencer?.description ?? "")
        opening.sequencer = writing.sequencer
        while let handle = try await open(opening).0 {
            do {
                return try await handle.closing {
                    if !handle.isCreated { _ = try await handle.perform(.setContents, writing) }
                }
            } catch let error as ClientError where error.code == .invalidHandle {}
        }
    }

    /// A file now, and again after each change; nil while there is none. A slow reader skips states. Its directory must be there.
    public func follow(_ path: String) -> some AsyncSequence<File?, any Error> & Sendable {
        let follower = FileFollower(path, in: self)
        return AsyncThrowingStream<File?, any Error> { .some(try await follower.next()) }
    }

    /// Waits for a file's lock, runs `body` and gives the lock back. The file is created if it is not there.
    ///
    /// If the session cannot be renewed, `body` is cancelled before its lease and `lockDelay` can have run out, and the call throws
    /// ``ClientError/Code/expired``. If the file is deleted, it throws ``ClientError/Code/superseded``. The next holder does not wait
    /// for a `body` that is paused or slow to return, so `body` passes the sequencer to whatever it changes.
    ///
    /// Cancelling the calling task cancels `body`. The lock stays held until `body` has returned.
    ///
    /// `body` runs in the caller's isolation. With a `timeout`, the call throws ``ClientError/Code/timedOut`` if it has not
    /// got the lock by then.
    @discardableResult
    public func withLock<Result>(
        _ path: String, shared: Bool = false, lockDelay: Duration = .zero, timeout: Duration? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (Sequencer) async throws -> Result
    ) async throws -> Result {
        try await withLock(
            path, shared: shared, lockDelay: lockDelay, timeout: timeout, inJeopardy: .cancelBody,
            isolation: isolation, body)
    }

    /// Waits for a file's lock and runs `body`, with a choice of what happens to `body` while the session is in jeopardy.
    @discardableResult
    public func withLock<Result>(
        _ path: String, shared: Bool = false, lockDelay: Duration = .zero, timeout: Duration? = nil,
        inJeopardy policy: JeopardyPolicy, isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (Sequencer) async throws -> Result
    ) async throws -> Result {
        try await withRequiredResult(of: body, isolation: isolation) {
            try await self.hold(path, shared: shared, lockDelay: lockDelay, timeout: timeout, policy, $0)
        }
    }

    /// Waits for a file's lock, runs a sendable `body` and gives the lock back.
    @_disfavoredOverload
    public func withLock<Result: Sendable>(
        _ path: String, shared: Bool = false, lockDelay: Duration = .zero,
        _ body: @escaping @Sendable (Sequencer) async throws -> Result
    ) async throws -> Result {
        try await hold(path, shared: shared, lockDelay: lockDelay, timeout: nil, .cancelBody, body)
    }

    private func acquire(_ handle: Handle, shared: Bool, timeout: Duration?) async throws -> Sequencer {
        guard let timeout else { return try await handle.acquire(shared: shared) }
        let (clock, timedOut): (any ClientClock, ClientError) = (
            host.clock, ClientError(.timedOut, "the lock of \(handle.path) did not become available in time")
        )
        let limit: Instant = clock.now + TimeSpan(timeout)
        if let sequencer: Sequencer = try await handle.tryAcquire(shared: shared) { return sequencer }
        guard clock.now < limit else { throw timedOut }
        return try await clock.race {
            try await handle.acquire(shared: shared)
        } until: {
            try await clock.wait(until: limit)
            throw timedOut
        }
    }

    private func hold<Result: Sendable>(
        _ path: String, shared: Bool, lockDelay: Duration, timeout: Duration?, _ policy: JeopardyPolicy,
        _ body: @escaping @Sendable (Sequencer) async throws -> Result
    ) async throws -> Result {
        let handle = try await open(path, for: .write, creating: .file(), lockDelay: lockDelay)
        return try await handle.closing {
            // The handle is closed below, so a copy of the sequencer need not keep the session.
            var acquired: Sequencer = try await acquire(handle, shared: shared, timeout: timeout)
            acquired.lifetime = nil
            let sequencer: Sequencer = acquired
            return try await whileLocked(handle, lockDelay: lockDelay, inJeopardy: policy) {
                try await body(sequencer)
            }
        }
    }
}

extension Handle {
    func closing<Result>(after body: () async throws -> Result) async throws -> Result {
        do {
            let result = try await body()
            await close()
            return result
        } catch {
            await close()
            throw error
        }
    }
}

/// Listens at the file's directory, so that it hears of a file that comes and goes.
private actor FileFollower {
    private let cell: Cell
    private let path: String
    private var directory: Handle?
    private var told: [Int64]?

    init(_ path: String, in cell: Cell) { (self.path, self.cell) = (path, cell) }

    func next() async throws -> File? {
        while true {
            if let directory {
                let event = await directory.events.first { @Sendable _ in true }
                try Task.checkCancellation()
                if event == nil || event?.kind == .handleInvalid { self.directory = nil }
            }
            if directory == nil {
                guard let (name, file) = try? CellPath.split(path), let parent = file.parent else {
                    throw ClientError(.invalid, "\"\(path)\" is not the name of a file below /ls/CELL")
                }
                directory = try await cell.open(parent.name(in: name), for: [], events: .children)
            }
            let file = try await cell.read(path)
            let version = file.map { [$0.stat.contentGeneration] } ?? []
            guard version != told else { continue }
            told = version
            return file
        }
    }
}
