import Automata
import ChubbyProtocol
import ClientSessions

/// A session with a cell: small files, directories and locks below `/ls/CELL`, and a cache that never shows what a write has replaced.
///
/// Calls wait through a fail-over and take effect once. They have no deadline but that of ``withDeadline(in:isolation:_:)`` and the
/// session's end. When the session expires, every call fails with ``ClientError/Code/expired``. Of the writes that fail so, the first
/// may have taken effect and no later one has.
public final class Cell: Sendable {
    /// `/ls/local` stands for it as well.
    public let name: String
    let host: SessionHost

    /// Begins a session, within ``ClientSettings/timeout``.
    ///
    /// An endpoint without a port has 2390. One member is enough, as it names the master; a name in DNS stands for all its addresses.
    /// - Parameters:
    ///   - settings: where the members are, and how to reach them.
    ///   - principal: who the client is to access lists and quotas. Where the cell asks for certificates, their common name counts.
    ///   - grace: how long the client looks for a master after its lease has run out, before it gives the session up.
    public init(_ settings: ClientSettings, principal: String = "", grace: Duration = .seconds(45))
        async throws
    {
        guard settings.user == nil else {
            throw ClientError(.invalid, "a cell authenticates clients by certificate, not by password")
        }
        guard settings.keyPrefix.isEmpty else {
            throw ClientError(.invalid, "`keyPrefix` applies to an EtcdClient, not to a cell")
        }
        var session = CachingSession.Settings()
        (session.principal, session.grace) = (principal, TimeSpan(grace))
        host = SessionHost(
            session, over: try settings.makeTransport(defaultPort: CellMethod.defaultPort), settings)
        name = try await host.begin()
        await host.belong(to: self)
    }

    public convenience init(endpoints: [String] = ["127.0.0.1"], principal: String = "") async throws {
        try await self.init(ClientSettings(endpoints: endpoints), principal: principal)
    }

    deinit { host.clock.spawn { [host] in await host.close() } }

    /// Ends the session. Its locks are free at once, and its handles are closed. It ends by itself once the cell and all its handles are let go.
    public func close() async { try? await host.clock.regardless { await self.host.close() } }

    /// The session's state now, and each one that it enters.
    public var states: AsyncStream<SessionState> {
        AsyncStream { listener in host.clock.spawn { [host] in await host.listen(listener) } }
    }

    /// Opens a node, and checks its access lists. Throws ``ClientError/Code/notFound`` where there is none, which is cached too.
    ///
    /// `lockDelay` is how long nobody gets the node's lock after this session has failed while holding it; a minute at most.
    public func open(
        _ path: String, for rights: Rights = .read, creating new: NewNode? = nil,
        events: NodeEvent.Kinds = [],
        lockDelay: Duration = .zero
    ) async throws -> Handle {
        var request = try CellRequest(opening: path, for: rights, creating: new)
        request.lockDelayMillis = (TimeSpan(lockDelay).nanoseconds + 999_999) / 1_000_000
        (request.events.contents, request.events.children) = (
            events.contains(.contentsModified), !events.isDisjoint(with: .children)
        )
        (request.events.lockAcquired, request.events.lockConflict) = (
            events.contains(.lockAcquired), events.contains(.lockConflict)
        )
        guard let handle = try await host.open(request, events: events).0 else {
            throw ClientError(.notFound, "there is no \(path)")
        }
        return handle
    }

    /// Whether the lock is still held as the sequencer says. The master is asked each time.
    public func isValid(_ sequencer: Sequencer) async throws -> Bool {
        var request = CellRequest()
        request.sequencer = sequencer.description
        return try await !perform(.checkSequencer, request).sequencer.isEmpty
    }

    // MARK: For a proxy and the command line

    package func open(_ request: CellRequest) async throws -> (Handle?, CellAnswer) {
        try await host.open(request, events: NodeEvent.Kinds(rawValue: -1))
    }

    /// A call that needs no handle.
    package func perform(_ method: CellMethod, _ request: CellRequest = CellRequest()) async throws
        -> CellAnswer
    {
        try await host.limited(to: Deadline.current, as: .unavailable) { [host] in
            try await host.call(method, request)
        }
    }

    /// How long the session surely lasts from now on.
    package var remainingLease: TimeSpan {
        get async {
            let session = await host.session
            return session.isSafe(at: host.clock.now)
                ? session.lease?.end.since(host.clock.now) ?? .zero : .zero
        }
    }
}

extension CellRequest {
    init(opening path: String, for rights: Rights, creating new: NewNode?) throws(ClientError) {
        self.init()
        self.path = path
        self.rights = HandleRights(
            reads: rights.contains(.read), writes: rights.contains(.write),
            changesAccess: rights.contains(.changeAccess))
        guard let new else { return }
        (creation, isDirectory, isEphemeral) = (
            new.mustBeNew ? .always : .ifAbsent, new.isDirectory, new.isEphemeral
        )
        (contents, access) = (try Self.checked(new.contents), new.access?.names)
    }
}
