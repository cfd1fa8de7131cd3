import Automata

/// Tells the cluster the time by which sessions end and delays pass, at whoever leads.
///
/// The clock stands in the log: milliseconds during which some leader has told the time. A leader adds what has passed on its
/// own clock since it saw the last time applied, and the command names that time. So of two that take themselves for the
/// leader one adds nothing, nobody compares the clocks of two machines, and a new leader goes on where the last one was:
/// no session ends early by a change of leader, and none is given its whole time again.
///
/// The leader tells the time once a second while something depends on it, at once when something is due, and
/// otherwise not at all. Each step is small, so a leader that stood still shortens no session. A lock-delay
/// begins with the first time that a leader tells after it has seen the delay.
public struct CatalogClock {
    /// The store as it was looked at.
    public struct Look: Hashable, Sendable {
        public var time: UInt64
        /// When something is due; a delay that has not begun is due at once.
        public var next: UInt64?
        public var hasTimed: Bool
        public var revision: Int64
    }

    /// How far the clock is behind, by the leader's own, before it is told again.
    static let mostBehind = TimeSpan.seconds(1)
    /// What goes beyond this the leader was late with, and nobody's time is shortened by it: so a command that counts from the
    /// clock as it stands is wrong by this at most.
    public static let mostAtOnce = TimeSpan.milliseconds(1250)
    /// How long a time that was told may take to be applied, before it is told again.
    private static let patience = TimeSpan.seconds(1)

    private var seen: (time: UInt64, at: Instant)?
    /// The time that was told last, when that was, and what was due next then.
    private var told: (time: UInt64, at: Instant, next: UInt64?)?

    public init() {}

    /// - Parameters:
    ///   - look: nil while this process does not lead.
    ///   - now: read after the look was taken.
    public mutating func onLook(_ look: Look?, at now: Instant) -> CatalogCommand? {
        guard let look else {
            (seen, told) = (nil, nil)
            return nil
        }
        guard let seen, seen.time == look.time else {
            (self.seen, told) = ((look.time, beginning(of: look.time, seenAt: now)), nil)
            // What has not begun can begin at the time that it is by now.
            return look.next == 0 ? tell(look, time(at: now), at: now) : nil
        }
        guard look.hasTimed || look.next != nil else {
            // The clock stands still while nobody counts on it.
            self.seen = (look.time, now)
            return nil
        }
        if let told, told.next == look.next, now.since(told.at) < Self.patience { return nil }
        let time = time(at: now)
        let isDue = look.next.map { $0 <= time } ?? false
        guard isDue || now.since(seen.at) >= Self.mostBehind else { return nil }
        return tell(look, time, at: now)
    }

    /// A time counts from when it was told, and not from when it is seen. But what was applied just before it has lost its step
    /// already, and must not lose more than `mostAtOnce` with the while for which the log was held up.
    private func beginning(of time: UInt64, seenAt now: Instant) -> Instant {
        guard let told, let seen, told.time == time else { return now }
        let lost = (time - seen.time) * 1_000_000 + now.since(told.at).nanoseconds
        return told.at + TimeSpan(nanoseconds: lost - min(lost, Self.mostAtOnce.nanoseconds))
    }

    private func time(at now: Instant) -> UInt64 {
        guard let seen else { return 0 }
        return seen.time.saturatingAdding(min(now.since(seen.at), Self.mostAtOnce).nanoseconds / 1_000_000)
    }

    /// A command must move the clock. Otherwise another leader's that names the same time would count behind it, and add what
    /// had passed before a delay began.
    private mutating func tell(_ look: Look, _ time: UInt64, at now: Instant) -> CatalogCommand? {
        guard time > look.time else { return nil }
        told = (time, now, look.next)
        return .tellTime(from: look.time, to: time, seen: look.revision)
    }
}
