import Automata

/// A client's own count of the lease that a server has granted it (Burrows 2006, section 2.8).
///
/// The count ends before the server's does. It begins when the client *asked*, as the answer may have been under way for any
/// time, and it is shorter by the most that the two clocks may differ in their rates.
///
///     safe ── the lease runs out ──► jeopardy ── the grace period runs out ──► expired
///       ▲────── a renewal arrives ──────┘
package struct SessionLease: Hashable, Sendable {
    package enum State: Hashable, Sendable { case safe, jeopardy, expired }

    /// Parts per million by which the server's clock may run faster than the client's: 1 %.
    package static let clockDriftPPM: UInt64 = 10_000

    package private(set) var state = State.safe
    /// Before this instant the server has not ended the session.
    package private(set) var end = Instant.zero
    /// When the next renewal is due.
    package private(set) var renewal = Instant.zero
    /// The most that one renewal has granted.
    package private(set) var longest = TimeSpan.zero
    private let grace: TimeSpan
    private let renewsAfterPercent: UInt64

    /// - Parameter renewsAfterPercent: how much of a lease passes before the client renews it.
    package init(granted: TimeSpan, askedAt: Instant, grace: TimeSpan, renewsAfterPercent: UInt64) {
        self.grace = grace
        self.renewsAfterPercent = renewsAfterPercent
        extend(by: granted, askedAt: askedAt)
    }

    /// Unlike `state`, this is right also when the client's process has stood still and no timer has fired yet.
    package func holds(at now: Instant) -> Bool { state == .safe && now < end }

    /// When the state changes next, unless a renewal arrives.
    package var nextChange: Instant { state == .safe ? end : end + grace }

    /// The states that the session has entered by now, in order.
    package mutating func advance(to now: Instant) -> [State] {
        var entered: [State] = []
        while state != .expired, now >= nextChange {
            state = state == .safe && grace > .zero ? .jeopardy : .expired
            entered.append(state)
        }
        return entered
    }

    /// Takes the server's answer to a renewal, and returns the states that the session has entered.
    package mutating func renew(by granted: TimeSpan, askedAt: Instant, now: Instant) -> [State] {
        let entered = advance(to: now)
        guard state != .expired else { return entered }
        extend(by: granted, askedAt: askedAt)
        guard state == .jeopardy, now < end else { return entered }
        state = .safe
        return entered + [.safe]
    }

    /// The server says that the session is over.
    package mutating func expire() -> [State] {
        defer { state = .expired }
        return state == .expired ? [] : [.expired]
    }

    private mutating func extend(by granted: TimeSpan, askedAt: Instant) {
        let trusted = granted.nanoseconds - granted.nanoseconds / 1_000_000 * Self.clockDriftPPM
        longest = max(longest, granted)
        end = max(end, askedAt + TimeSpan(nanoseconds: trusted))
        renewal = max(renewal, askedAt + TimeSpan(nanoseconds: trusted / 100 * renewsAfterPercent))
    }
}
