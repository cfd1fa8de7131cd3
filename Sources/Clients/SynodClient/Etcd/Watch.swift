import ClientSessions
import NIOCore
import Synchronization

/// A change of one key.
public struct WatchEvent: Hashable, Sendable {
    public enum Kind: Hashable, Sendable { case put, delete }

    public internal(set) var kind = Kind.put
    /// Of a deleted key it has the key and the revision only.
    public internal(set) var entry = Entry()
    /// What the change has replaced, where the watch asks for that.
    public internal(set) var previous: Entry?

    public var revision: Int64 { entry.modified }
}

extension EtcdClient {
    /// Every change of the keys, once and in order, from a revision on or from the moment at which this call returns.
    ///
    /// The watch goes on at another server by itself, however long that takes. If the history that it needs is compacted by then,
    /// it throws ``ClientError/Code/compacted`` with ``ClientError/compactRevision``. It ends when it is let go.
    public func watch(_ keys: Keys, from revision: Int64? = nil, withPrevious: Bool = false) async throws
        -> Watch
    {
        if let revision, revision < 1 {
            throw ClientError(.invalid, "the revision must be at least 1, not \(revision)")
        }
        let reader = WatchReader(of: keys, from: revision ?? 0, withPrevious: withPrevious, by: self)
        try await reader.open(until: transport.deadline)
        return Watch(reader: reader)
    }
}

/// The events of a watch, for one reader. A reader that is slow holds the server back and takes no more than a few MiB.
///
/// A loop over the watch or its ``batches`` continues with the first event that no earlier loop has received.
public struct Watch: AsyncSequence, Sendable {
    let reader: WatchReader

    /// The same events in arrays, each with all events of one or more whole revisions.
    public var batches: some AsyncSequence<[WatchEvent], any Error> & Sendable {
        AsyncThrowingStream { [reader] in try await reader.next() }
    }

    public struct AsyncIterator: AsyncIteratorProtocol {
        let reader: WatchReader

        public mutating func next() async throws -> WatchEvent? {
            while true {
                if let event = reader.takeUnread() { return event }
                try await reader.refillUnread()
            }
        }
    }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(reader: reader) }
}

/// Keeps one watch going over one stream after another.
actor WatchReader {
    private let client: EtcdClient
    private let keys: Keys
    private let withPrevious: Bool
    private var position: WatchPosition
    private var stream: (messages: MessageStream, head: CallHead)?
    private var isStarted = false
    private var events: [WatchEvent] = []
    /// The rest of the batch that iterators are reading. It precedes `events` and outlives an iterator.
    /// A mutex protects it, so that an iterator enters the actor once per batch and not once per event.
    private let unread: Mutex<ArraySlice<WatchEvent>> = Mutex([])
    /// Thrown once the events before it were read.
    private var end: ClientError?
    private var backoff = Backoff()
    private var isRead = false

    init(of keys: Keys, from revision: Int64, withPrevious: Bool, by client: EtcdClient) {
        (self.client, self.keys, self.withPrevious) = (client, keys, withPrevious)
        position = WatchPosition(from: revision)
    }

    func open(until deadline: NIODeadline) async throws {
        while !isStarted {
            if let end { throw end }
            try await receive(until: deadline)
        }
    }

    nonisolated func takeUnread() -> WatchEvent? { unread.withLock { $0.popFirst() } }

    func refillUnread() async throws {
        let batch = try await next()
        unread.withLock { $0 = batch[...] }
    }

    /// At least one event.
    func next() async throws -> [WatchEvent] {
        guard !isRead else {
            throw ClientError(.invalid, "only one task can read a watch; create one for each task")
        }
        let rest = unread.withLock { exchange(&$0, with: []) }
        guard rest.isEmpty else { return Array(rest) }
        isRead = true
        defer { isRead = false }
        while events.isEmpty {
            if let end { throw end }
            try await receive(until: .distantFuture)
        }
        defer { events = [] }
        return events
    }

    private func receive(until deadline: NIODeadline) async throws {
        guard let (messages, head) = try await connected(until: deadline) else { return }
        let alarm =
            deadline == .distantFuture
            ? nil
            : client.transport.loop.scheduleTask(deadline: deadline) {
                messages.giveUp("did not start the watch")
            }
        defer { alarm?.cancel() }
        do throws(AttemptFailure) {
            for message in try await messages.next() { try take(try EtcdClient.decode(message).get()) }
        } catch {
            stream = nil
            do { try client.recover(from: error, of: head) } catch let error as ClientError {
                end = error
                return
            }
            try await Backoff.wait(backoff.next(), notBeyond: deadline)
            guard NIODeadline.now() < deadline else { throw ClientError(.unavailable, error.reason) }
        }
    }

    /// Nil where the client could not log in yet.
    private func connected(until deadline: NIODeadline) async throws -> (MessageStream, CallHead)? {
        if let stream { return stream }
        do {
            let head = try await Deadline.$current.withValue(isStarted ? nil : deadline) {
                try await client.head("/etcdserverpb.Watch/Watch", isRepeatable: true)
            }
            let request = EtcdRequest.watch(keys, from: position.next, previous: withPrevious)
            stream = (MessageStream(head, first: request, over: client.transport), head)
        } catch let error as ClientError where error.code == .unavailable && isStarted {}
        return stream
    }

    private func take(_ answer: WatchAnswer) throws(AttemptFailure) {
        var answer = answer
        if answer.compactRevision > 0 {
            stream = nil
            end = ClientError(
                .compacted,
                "the watch needs revision \(position.next), and history begins at \(answer.compactRevision)",
                compactRevision: answer.compactRevision)
        } else if answer.isCancelled {
            let code: CallStatus.Code =
                answer.reason.contains("permission denied")
                ? .permissionDenied : answer.isCreated ? .invalidArgument : .unavailable
            throw .status(CallStatus(code: code, message: answer.reason))
        } else if answer.isCreated {
            (isStarted, backoff) = (true, Backoff())
            position.started(at: answer.revision)
        } else if answer.events.isEmpty {
            position.progressed(to: answer.revision)
        } else {
            position.admit(&answer.events, revision: \.revision)
            events += answer.events
        }
    }
}
