import Automata
import ClientSessions
import NIOCore
import Synchronization

/// Keeps one watch going over one stream after another.
actor WatchReader {
    private static let progressInterval: TimeSpan = .seconds(5)

    private let client: EtcdClient
    private let keys: Keys
    private let withPrevious: Bool
    private var position: WatchPosition
    /// Otherwise the watch ends as compacted when its stream does.
    private let resumes: Bool
    private var stream: (messages: any CallStream, head: CallHead)?
    /// The cluster's ID and the highest revision that it has reported.
    private var seen: (cluster: UInt64, revision: Int64)?
    /// A member has started the watch at a revision below `seen`, so it lags or the cluster has lost data.
    private var isBehind: Bool = false
    /// The last response on this stream to a request for progress.
    private var unconfirmedProgress: Int64?
    private var progressRequests: Task<Void, any Error>?
    private var isStarted = false
    private var events: [WatchEvent] = []
    /// The rest of the batch that iterators are reading. It precedes `events` and outlives an iterator.
    /// A mutex protects it, so that an iterator enters the actor once per batch and not once per event.
    private let unread: Mutex<ArraySlice<WatchEvent>> = Mutex([])
    /// Thrown once the events before it were read.
    private var end: ClientError?
    private var backoff = Backoff()
    private var isRead = false

    init(of keys: Keys, from revision: Int64, withPrevious: Bool, resumes: Bool = true, by client: EtcdClient)
    {
        (self.client, self.keys, self.withPrevious, self.resumes) = (client, keys, withPrevious, resumes)
        position = WatchPosition(from: revision)
    }

    deinit { progressRequests?.cancel() }

    func open(until deadline: NIODeadline) async throws {
        while !isStarted {
            if let end { throw end }
            try await receive(until: deadline)
        }
        guard resumes else { return }
        // Without news of the store's revision, a quiet watch would resume at a revision that has been compacted since.
        progressRequests = client.clock.spawn { [weak self, clock = client.clock] in
            repeat {
                try await clock.wait(until: clock.now + Self.progressInterval)
            } while await self?.requestProgress() == true
        }
    }

    /// Returns false once the watch has ended. Responses that nobody reads would pile up, so it asks only while it is read.
    private func requestProgress() -> Bool {
        if isRead { stream?.messages.send(EtcdRequest.watchProgress) }
        return end == nil
    }

    nonisolated func takeUnread() -> WatchEvent? { unread.withLock { $0.popFirst() } }

    func refillUnread() async throws {
        let batch = try await next()
        unread.withLock { $0 = batch[...] }
    }

    /// At least one event.
    func next(until deadline: NIODeadline = .distantFuture) async throws -> [WatchEvent] {
        guard !isRead else {
            throw ClientError(.invalid, "only one task can read a watch; create one for each task")
        }
        let rest = unread.withLock { exchange(&$0, with: []) }
        guard rest.isEmpty else { return Array(rest) }
        isRead = true
        defer { isRead = false }
        while events.isEmpty {
            if let end { throw end }
            try await receive(until: deadline)
        }
        defer { events = [] }
        return events
    }

    private func receive(until deadline: NIODeadline) async throws {
        do {
            if isBehind { return try await checkRevision() }
            try await receiveMessages(until: deadline)
        } catch let error as ClientError where error.code == .unavailable && deadline == .distantFuture {
            try await pause(notBeyond: deadline)
        }
    }

    private func receiveMessages(until deadline: NIODeadline) async throws {
        let (messages, head) = try await connected(until: deadline)
        let alarm =
            deadline == .distantFuture
            ? nil
            : client.settings.eventLoopGroup.any().scheduleTask(deadline: deadline) {
                messages.giveUp("did not start the watch")
            }
        defer { alarm?.cancel() }
        do throws(AttemptFailure) {
            for message in try await messages.next() where end == nil {
                try take(try EtcdClient.decode(message).get())
            }
        } catch {
            (stream, unconfirmedProgress) = (nil, nil)
            do { try client.recover(from: error, of: head) } catch let error as ClientError {
                guard error.code == .unavailable else { return finish(error) }
                guard isStarted, deadline == .distantFuture else { throw error }
            }
            if isStarted, !resumes { return finish(ClientError(.compacted, error.reason)) }
            try await pause(notBeyond: deadline)
            guard NIODeadline.now() < deadline else { throw ClientError(.unavailable, error.reason) }
        }
    }

    private func pause(notBeyond deadline: NIODeadline) async throws {
        var next: Backoff = backoff
        try await next.pause(on: client.clock, notBeyond: deadline)
        backoff = next
    }

    private func finish(_ error: ClientError) { (stream, end) = (nil, error) }

    private func connected(until deadline: NIODeadline) async throws -> (any CallStream, CallHead) {
        if let stream { return stream }
        let head = try await Deadline.$current.withValue(nil) {
            try await client.head(EtcdClient.watchPath, isRepeatable: true, until: isStarted ? nil : deadline)
        }
        let request = EtcdRequest.watch(
            client.prefix.stored(keys), from: position.next, previous: withPrevious)
        let opened: (any CallStream, CallHead) = (client.transport.openStream(head, first: request), head)
        stream = opened
        return opened
    }

    /// A linearizable read tells a member that lags from a cluster that has lost data.
    private func checkRevision() async throws {
        let revision: Int64 = try await Deadline.$current.withValue(nil) {
            try await client.range(RangeRequest(keys: .one(keys.start), countsOnly: true)).revision
        }
        isBehind = false
        guard let seen, revision < seen.revision else { return }
        finish(replaced("the cluster's revision fell from \(seen.revision) to \(revision)", at: revision))
    }

    private func replaced(_ sign: String, at revision: Int64) -> ClientError {
        ClientError(
            .compacted, "\(sign), as after a restore from a backup; read the keys again",
            compactRevision: revision)
    }

    private func take(_ answer: WatchAnswer) throws(AttemptFailure) {
        var answer = answer
        if let seen, answer.isCreated, answer.cluster != seen.cluster {
            return finish(replaced("the cluster's ID has changed", at: answer.revision))
        }
        if answer.isCreated, answer.revision < seen?.revision ?? 0 { isBehind = true }
        if answer.isCreated || seen != nil {
            seen = (seen?.cluster ?? answer.cluster, max(answer.revision, seen?.revision ?? 0))
        }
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
        } else if answer.id == -1 {
            // Before 3.5.13, etcd may send this response ahead of events that it covers. They precede the next one.
            if let revision: Int64 = exchange(&unconfirmedProgress, with: answer.revision) {
                position.progressed(to: revision)
            }
        } else if answer.events.isEmpty {
            position.progressed(to: answer.revision)
        } else {
            position.admit(&answer.events, revision: \.revision)
            unconfirmedProgress = nil
            client.prefix.remove(from: &answer.events)
            events += answer.events
        }
    }
}
