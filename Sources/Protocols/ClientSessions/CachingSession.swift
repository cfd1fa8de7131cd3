import Automata
import ChubbyProtocol

/// A client's side of a session with a cell: its lease, its cache and the notices that keep the cache right
/// (Burrows 2006, sections 2.7 to 2.9).
///
/// It guarantees that `cached` never returns what a write has replaced, as long as the master's clock runs no faster than
/// `SessionLease.clockDriftPPM` allows: a write waits until this value has acknowledged, or its lease is over.
///
///     client                         master
///       KeepAlive(number) ─────────►
///       ◄───────── SessionUpdate(answers: number, lease)
///       ◄───────── SessionUpdate(notices: invalidate /a)        a write waits
///       KeepAlive(acknowledged) ───►                            the write goes on
package struct CachingSession: Automaton, Hashable, Sendable {
    package struct Settings: Hashable, Sendable {
        package var principal = ""
        package var grace = TimeSpan.seconds(45)
        /// How long a renewal may go unanswered before the client tries another member; with short leases a quarter of one.
        package var patience = TimeSpan.seconds(3)
        /// Beyond this nothing more is cached.
        package var cacheBytes = 64 << 20

        package init() {}
    }

    package enum Input: Hashable, Sendable {
        /// The host has opened a stream, to whichever member.
        case connected
        case disconnected
        case received(SessionUpdate)
        case timePassed
        /// The application ends the session.
        case closed
    }

    package enum Output: Hashable, Sendable {
        case send(KeepAlive)
        /// Give the stream up, and open one to another member.
        case reconnect
        case entered(SessionLease.State)
        /// An event or a fail-over, for the application.
        case tell(Notice)
    }

    /// Taken before a read is sent. An invalidation may overtake the answer, which is then not cached.
    package struct ReadTicket: Hashable, Sendable {
        fileprivate let invalidations: UInt64
    }

    private struct Question: Hashable {
        let number: UInt64
        let askedAt: Instant
    }

    private static let shortestInterval = TimeSpan.milliseconds(100)

    private let settings: Settings
    /// The session is 0 until a master has begun it.
    package private(set) var caller = Caller()
    package private(set) var cell = ""
    package private(set) var lease: SessionLease?
    /// Whether the present stream has reached the master.
    package private(set) var isAttached = false
    private var isConnected = false
    private var isClosed = false
    private var cache = NodeCache()
    private var invalidations: UInt64 = 0
    private var acknowledged: UInt64 = 0
    private var last = Question(number: 0, askedAt: .zero)
    private var isAsking = false

    package init(_ settings: Settings) { self.settings = settings }

    // MARK: The cache

    /// Whether calls may be sent and the cache believed.
    package func isSafe(at now: Instant) -> Bool { !isClosed && lease?.holds(at: now) == true }

    package func cached(_ key: CacheKey, at now: Instant) -> NodeCache.Entry? {
        isSafe(at: now) ? cache[key] : nil
    }

    /// Nil where the answer would not be cached, so that the master need not count on this client.
    package func ticket(at now: Instant) -> ReadTicket? {
        isSafe(at: now) && cache.bytes < settings.cacheBytes ? ReadTicket(invalidations: invalidations) : nil
    }

    package mutating func remember(
        _ answer: CellAnswer, hasContents: Bool, as key: CacheKey, by ticket: ReadTicket
    ) {
        guard answer.isCacheable, ticket.invalidations == invalidations else { return }
        if hasContents || cache[key] == nil { cache[key] = NodeCache.Entry(answer, hasContents: hasContents) }
    }

    private mutating func flush() {
        cache = NodeCache()
        invalidations += 1
    }

    // MARK: The session

    /// When `timePassed` is due next; nil where only other inputs change anything.
    package var wakeAt: Instant? {
        guard lease?.state != .expired else { return nil }
        let question = isAsking ? last.askedAt + patience : renewal
        return [isConnected ? question : nil, lease?.nextChange].compactMap { $0 }.min()
    }

    private var patience: TimeSpan {
        guard let lease, lease.state == .safe else { return settings.patience }
        return min(settings.patience, TimeSpan(nanoseconds: lease.longest.nanoseconds / 4))
    }

    private var renewal: Instant { max(lease?.renewal ?? .zero, last.askedAt + Self.shortestInterval) }

    package mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        enter(lease?.advance(to: now), &outputs)
        guard lease?.state != .expired else { return }
        switch input {
        case .connected:
            (isConnected, isAttached) = (true, false)
            ask(at: now, &outputs)
        case .disconnected: (isConnected, isAttached, isAsking) = (false, false, false)
        case .received(let update): onUpdate(update, at: now, &outputs)
        case .timePassed where isAsking:
            guard now >= last.askedAt + patience else { return }
            (isConnected, isAttached, isAsking) = (false, false, false)
            outputs.append(.reconnect)
        case .timePassed: if isConnected, now >= renewal { ask(at: now, &outputs) }
        case .closed:
            isClosed = true
            flush()
            if isConnected { ask(at: now, &outputs) }
        }
    }

    private mutating func onUpdate(_ update: SessionUpdate, at now: Instant, _ outputs: inout [Output]) {
        // What comes on a stream that was given up may be of an earlier master.
        guard isConnected, caller.session == 0 || update.caller.session == caller.session else { return }
        if update.hasEnded { return enter(lease?.expire(), &outputs) }
        guard update.caller.epoch >= caller.epoch else { return }
        if update.caller.epoch > caller.epoch {
            flush()
            acknowledged = 0
        }
        (caller, isAttached) = (update.caller, true)
        if !update.cell.isEmpty { cell = update.cell }
        let news = update.notices.filter { $0.number > acknowledged }
        for notice in news {
            acknowledged = notice.number
            if let key = notice.invalidated {
                cache[key] = nil
                invalidations += 1
            } else {
                outputs.append(.tell(notice))
            }
        }
        if isAsking, update.answers == last.number {
            isAsking = false
            renew(by: .milliseconds(min(update.leaseMillis, 86_400_000)), at: now, &outputs)
        }
        guard !news.isEmpty else { return }
        if !isAsking, now >= lease?.renewal ?? .zero {
            ask(at: now, &outputs)
        } else {
            outputs.append(.send(keepAlive(0)))
        }
    }

    private mutating func renew(by granted: TimeSpan, at now: Instant, _ outputs: inout [Output]) {
        guard lease == nil else {
            return enter(lease?.renew(by: granted, askedAt: last.askedAt, now: now), &outputs)
        }
        lease = SessionLease(
            granted: granted, askedAt: last.askedAt, grace: settings.grace, renewsAfterPercent: 58)
        enter([.safe], &outputs)
    }

    private mutating func ask(at now: Instant, _ outputs: inout [Output]) {
        (last, isAsking) = (Question(number: last.number + 1, askedAt: now), true)
        outputs.append(.send(keepAlive(last.number)))
    }

    private func keepAlive(_ number: UInt64) -> KeepAlive {
        var message = KeepAlive()
        (message.caller, message.number, message.acknowledged, message.ends) = (
            caller, number, acknowledged, isClosed
        )
        if caller.session == 0 { (message.principal, message.keepsWhenIdle) = (settings.principal, true) }
        return message
    }

    private mutating func enter(_ states: [SessionLease.State]?, _ outputs: inout [Output]) {
        for state in states ?? [] {
            if state != .safe { flush() }
            outputs.append(.entered(state))
        }
    }
}
