import Automata
import ChubbyProtocol

/// The master's side of all sessions: their leases, the notices that each has yet to acknowledge, and who may cache what
/// (Burrows 2006, sections 2.7 to 2.9). It knows no store, so the model checker runs it against `CachingSession`.
///
/// A write calls `invalidate`, may take effect once `isClear`, and calls `finish` when it has. Meanwhile nobody may cache what it
/// touches, so one round of notices is enough and no read waits.
package struct SessionTable: Hashable, Sendable {
    /// What the master counts on one session to cache at most.
    package static let mostCached = 20_000

    package struct Session: Hashable, Sendable {
        package var principal: String
        package var keepsWhenIdle: Bool
        /// The stream or the held call on which the client is told things.
        package fileprivate(set) var link: UInt64?
        package fileprivate(set) var end: Instant
        package var lastCall: Instant
        package fileprivate(set) var cached = SortedSet<CacheKey>()
        /// The number of the last write that was refused for lack of space.
        fileprivate(set) var refusedWrite: UInt64 = 0
        fileprivate var lastNotice: UInt64 = 0
        /// Notices up to this one have left on the link.
        fileprivate var lastSent: UInt64 = 0
        fileprivate var unacknowledged: [Owed] = []

        /// The client has not yet said that it has forgotten what an earlier master let it cache.
        package var isRecovering: Bool { unacknowledged.first?.notice.kind == .failOver }

        fileprivate mutating func owe(_ notice: Notice, at now: Instant) {
            var notice = notice
            lastNotice += 1
            notice.number = lastNotice
            unacknowledged.append(Owed(notice: notice, since: now))
        }
    }

    fileprivate struct Owed: Hashable, Sendable {
        let notice: Notice
        let since: Instant
    }

    private struct Blockade: Hashable {
        var writes = 0
        var unacknowledged = 0
    }

    package private(set) var sessions = SortedChunks<UInt64, Session>()
    private var ends = SortedPairs<Instant, UInt64>()
    private var cachers = SortedChunks<CacheKey, SortedSet<UInt64>>()
    private var blockades = SortedChunks<CacheKey, Blockade>()
    /// Sessions with notices that have not left.
    private var unsent: [UInt64] = []
    /// How many sessions may still cache what an earlier master told them.
    package private(set) var recovering = 0

    package init() {}

    mutating func noteRefusedWrite(_ number: UInt64, of id: UInt64) {
        sessions.change(id) { $0.refusedWrite = max($0.refusedWrite, number) }
    }

    // MARK: Leases

    package mutating func begin(
        _ id: UInt64, principal: String, keepsWhenIdle: Bool, lease: TimeSpan, at now: Instant
    ) {
        sessions[id] = Session(
            principal: principal, keepsWhenIdle: keepsWhenIdle, end: now + lease, lastCall: now)
        ends.insert(now + lease, id)
    }

    /// Takes over a session of an earlier master, which may have granted it `longestLease` just now.
    package mutating func recover(
        _ id: UInt64, principal: String, keepsWhenIdle: Bool, longestLease: TimeSpan, at now: Instant
    ) {
        begin(id, principal: principal, keepsWhenIdle: keepsWhenIdle, lease: longestLease, at: now)
        tell(id, Notice(.failOver), at: now)
    }

    /// Extends a lease, and returns how long it lasts from now on, `lease` at most. A client that leaves a notice unacknowledged
    /// gets nothing beyond one lease after that notice, so no write waits for longer.
    package mutating func renew(_ id: UInt64, lease: TimeSpan, at now: Instant) -> TimeSpan {
        guard let session = sessions[id] else { return .zero }
        let end = (session.unacknowledged.first?.since ?? now) + lease
        if end > session.end {
            ends.remove(session.end, id)
            ends.insert(end, id)
            sessions.change(id) { $0.end = end }
        }
        return end.since(now)
    }

    /// Forgets the sessions whose leases are over, and returns them. Their clients have stopped believing their caches.
    package mutating func expire(at now: Instant) -> [(id: UInt64, link: UInt64?)] {
        var expired: [(UInt64, UInt64?)] = []
        while let (end, id) = ends.least, end <= now { expired.append((id, remove(id))) }
        return expired
    }

    /// Forgets a session whose client has no cache any more, and returns its link.
    package mutating func remove(_ id: UInt64) -> UInt64? {
        acknowledge(id, upTo: .max)
        guard let session = sessions.remove(id) else { return nil }
        ends.remove(session.end, id)
        for key in session.cached.elements {
            cachers.change(key) { $0.remove(id) }
            if cachers[key]?.elements.isEmpty == true { cachers.remove(key) }
        }
        return session.link
    }

    package mutating func noteCall(of id: UInt64, at now: Instant) {
        sessions.change(id) { $0.lastCall = now }
    }

    // MARK: Notices

    /// What is unacknowledged leaves again on a new link.
    package mutating func attach(_ id: UInt64, to link: UInt64) {
        guard sessions[id]?.link != link else { return }
        sessions.change(id) { ($0.link, $0.lastSent) = (link, 0) }
        unsent.append(id)
    }

    package mutating func tell(_ id: UInt64, _ notice: Notice, at now: Instant) {
        guard sessions[id] != nil else { return }
        if notice.kind == .failOver { recovering += 1 }
        sessions.change(id) { $0.owe(notice, at: now) }
        unsent.append(id)
    }

    /// The notices that are to leave on a session's link now.
    package mutating func takeNotices(of id: UInt64) -> [Notice] {
        var notices: [Notice] = []
        sessions.change(id) { session in
            guard session.link != nil else { return }
            notices = session.unacknowledged.suffix(Int(session.lastNotice - session.lastSent)).map(\.notice)
            session.lastSent = session.lastNotice
        }
        return notices
    }

    /// The sessions that may have notices to send.
    package mutating func takeUnsent() -> [UInt64] {
        defer { unsent = [] }
        return unsent
    }

    package mutating func acknowledge(_ id: UInt64, upTo number: UInt64) {
        var done: [Owed] = []
        sessions.change(id) { session in
            guard number < session.lastNotice else { return swap(&done, &session.unacknowledged) }
            done = Array(session.unacknowledged.prefix { $0.notice.number <= number })
            session.unacknowledged.removeFirst(done.count)
        }
        for owed in done {
            if owed.notice.kind == .failOver { recovering -= 1 }
            if let key = owed.notice.invalidated { change(key) { $0.unacknowledged -= 1 } }
        }
    }

    // MARK: Caches

    /// Whether the session may cache what it reads now. If so, it is told before that changes.
    package mutating func allowCaching(_ key: CacheKey, by id: UInt64) -> Bool {
        guard blockades[key] == nil, let count = sessions[id]?.cached.elements.count else { return false }
        if sessions[id]?.cached.contains(key) == true { return true }
        guard count < Self.mostCached else { return false }
        if cachers[key] == nil { cachers[key] = SortedSet() }
        cachers.change(key) { $0.insert(id) }
        sessions.change(id) { $0.cached.insert(key) }
        return true
    }

    package mutating func invalidate(_ keys: [CacheKey], at now: Instant) {
        for key in keys {
            let (ids, notice) = (cachers.remove(key)?.elements ?? [], Notice(invalidating: key))
            change(key) { ($0.writes, $0.unacknowledged) = ($0.writes + 1, $0.unacknowledged + ids.count) }
            for id in ids {
                sessions.change(id) {
                    $0.cached.remove(key)
                    $0.owe(notice, at: now)
                }
            }
            unsent += ids
        }
    }

    /// Whether no client believes in a cached copy any more, also none that an earlier write has told.
    package func isClear(_ keys: [CacheKey]) -> Bool {
        recovering == 0 && keys.allSatisfy { blockades[$0]?.unacknowledged ?? 0 == 0 }
    }

    /// Each session that a write would have to wait for, with its oldest such notice.
    func blockers(at now: Instant) -> [CellWaits.Blocker] {
        var blockers: [CellWaits.Blocker] = []
        sessions.visit { id, session in
            let oldest: Owed? = session.unacknowledged.first {
                $0.notice.kind == .failOver || $0.notice.invalidated != nil
            }
            guard let oldest else { return }
            blockers.append(
                CellWaits.Blocker(
                    session: id, path: oldest.notice.invalidated?.path, waited: now.since(oldest.since)))
        }
        return blockers
    }

    package mutating func finish(_ keys: [CacheKey]) {
        for key in keys { change(key) { $0.writes -= 1 } }
    }

    /// How many writes that touch the key have not finished.
    package func writes(touching key: CacheKey) -> Int { blockades[key]?.writes ?? 0 }

    private mutating func change(_ key: CacheKey, _ body: (inout Blockade) -> Void) {
        var blockade = blockades[key] ?? Blockade()
        body(&blockade)
        blockades[key] = blockade == Blockade() ? nil : blockade
    }
}
