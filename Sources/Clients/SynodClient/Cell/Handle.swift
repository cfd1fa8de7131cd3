import ChubbyProtocol

struct HandleKey: Hashable {
    let number: UInt64
    let owner: UInt64
}

/// Closes a handle when the program has released the handle, its events and its sequencers.
final class HandleLifetime: Sendable, CustomReflectable {
    let key: HandleKey
    let cell: Cell

    init(_ key: HandleKey, of cell: Cell) { (self.key, self.cell) = (key, cell) }

    deinit { cell.host.clock.spawn { [host = cell.host, key] in await host.close(key, holderFailed: false) } }

    /// Dumping a sequencer must not show the session.
    var customMirror: Mirror { Mirror(self, children: [:]) }
}

/// A file or directory that a session has open. It stands for that one node: after a deletion every call fails, also when
/// another node has the name by then. A handle closes by itself once the program holds neither the handle, nor its
/// ``events``, nor a sequencer that acquiring its lock has returned.
public final class Handle: Sendable {
    /// With the cell's own name in it.
    public let path: String
    /// Whether opening has created the node.
    public let isCreated: Bool
    /// The events that were asked for, and those that come unasked. One task reads them. They end with the handle.
    public let events: AsyncStream<NodeEvent>
    private let lifetime: HandleLifetime
    private var key: HandleKey { lifetime.key }
    private var host: SessionHost { lifetime.cell.host }

    init(_ key: HandleKey, at path: String, isCreated: Bool, events: AsyncStream<NodeEvent>, of cell: Cell) {
        let lifetime: HandleLifetime = HandleLifetime(key, of: cell)
        (self.lifetime, self.path, self.isCreated) = (lifetime, path, isCreated)
        self.events = AsyncStream {
            defer { withExtendedLifetime(lifetime) {} }
            return await events.first { _ in true }
        }
    }

    /// Also gives up the handle's lock. It never fails.
    public func close() async { await close(holderFailed: false) }

    package func close(holderFailed: Bool) async { await host.close(key, holderFailed: holderFailed) }

    /// Has all calls on the handle fail, those that wait and those that follow, and keeps it open.
    public func poison() async { await host.poison(key) }

    // MARK: Reading, from the cache where it has the answer

    public func read() async throws -> File {
        let answer = try await perform(.getContentsAndStat)
        return File(contents: answer.contents, stat: try Stat(of: answer))
    }

    public func stat() async throws -> Stat { try Stat(of: try await perform(.getStat)) }

    /// In the order of the bytes of their names.
    public func children() async throws -> [Child] {
        try await perform(.readDirectory).children.map { Child(name: $0.name, stat: Stat(stored: $0.stat)) }
    }

    // MARK: Writing, which waits until no client has the old state in its cache

    /// Replaces the contents, 256 KiB at most.
    /// With a `generation`, the write fails with ``ClientError/Code/conflict`` unless the file has this content generation.
    @discardableResult
    public func write(_ contents: some BytesConvertible, ifGeneration generation: Int64? = nil) async throws
        -> Stat
    {
        var request = try CellRequest(comparing: generation)
        request.contents = try CellRequest.checked(contents.storedBytes)
        return try Stat(of: try await perform(.setContents, request))
    }

    @discardableResult
    public func setAccess(_ access: AccessLists, ifGeneration generation: Int64? = nil) async throws -> Stat {
        var request = try CellRequest(comparing: generation)
        request.access = access.names
        return try Stat(of: try await perform(.setAccess, request))
    }

    /// A directory must be empty.
    public func delete() async throws { _ = try await perform(.delete) }

    // MARK: The node's lock

    /// Waits for the lock, in the order of arrival. A task that is cancelled meanwhile leaves the queue.
    public func acquire(shared: Bool = false) async throws -> Sequencer {
        guard let sequencer = try await lock(.acquire, shared: shared) else {
            throw ClientError(.serverFailure, "the master granted a lock without a sequencer")
        }
        return sequencer
    }

    /// Nil where another holds the lock or waits for it, or its lock-delay runs.
    public func tryAcquire(shared: Bool = false) async throws -> Sequencer? {
        try await lock(.tryAcquire, shared: shared)
    }

    /// Frees the lock at once, without its lock-delay.
    public func release() async throws { _ = try await perform(.release) }

    /// That of the lock which the handle holds; nil where it holds none.
    public func sequencer() async throws -> Sequencer? {
        Sequencer(try await perform(.getSequencer).sequencer)
    }

    /// From now on calls on the handle fail with ``ClientError/Code/superseded`` unless the sequencer is still valid.
    /// For a write that is checked in the same step in which it takes effect.
    public func setSequencer(_ sequencer: Sequencer?) async throws {
        try await host.setSequencer(sequencer?.description ?? "", of: key)
    }

    private func lock(_ method: CellMethod, shared: Bool) async throws -> Sequencer? {
        var request = CellRequest()
        request.isShared = shared
        var sequencer: Sequencer? = Sequencer(try await perform(method, request).sequencer)
        sequencer?.lifetime = lifetime
        return sequencer
    }

    package func perform(_ method: CellMethod, _ request: CellRequest = CellRequest()) async throws
        -> CellAnswer
    {
        try await host.perform(method, request, on: key)
    }
}

extension Stat {
    fileprivate init(of answer: CellAnswer) throws(ClientError) {
        guard let stat = answer.stat else {
            throw ClientError(.serverFailure, "the master's response has no stat")
        }
        self.init(stored: stat)
    }
}

extension CellRequest {
    fileprivate init(comparing generation: Int64?) throws(ClientError) {
        guard generation.map({ $0 > 0 }) ?? true else {
            throw ClientError(.conflict, "the expected generation must be at least 1")
        }
        self.init()
        self.generation = generation ?? 0
    }

    static func checked(_ contents: [UInt8]) throws(ClientError) -> [UInt8] {
        guard contents.count <= mostContentBytes else {
            throw ClientError(
                .overLimit, "a file can hold at most \(mostContentBytes) bytes, not \(contents.count)")
        }
        return contents
    }
}
