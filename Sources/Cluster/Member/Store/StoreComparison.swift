import Automata
import Coordination
import Paxos

/// Schedules comparisons of the members' stores, and holds the state of the latest one; see `ComparisonCommand`.
///
/// The simulator holds members against the same digest, so each of its runs with comparisons also looks for a
/// member that is put out of service without cause.
struct StoreComparison: Sendable {
    /// How soon a member whose store is a copy asks for a comparison.
    static let confirmationDelay: TimeSpan = .seconds(60)
    private static let backoffRange: ClosedRange<UInt64> = 2...64

    /// Nil: only when somebody asks for it.
    private let interval: TimeSpan?
    private var isAskedAtStart: Bool
    private var hasAskedForConfirmation: Bool = false
    /// When the last one began, or was asked for.
    private var last: Instant
    /// Whether anything but comparison commands was applied since the last comparison began.
    private var hasChanged: Bool = true
    /// Multiplies the interval while reports are outstanding, so that a store whose digest takes longer than the
    /// interval is compared in the end.
    private var backoff: UInt64 = backoffRange.lowerBound
    private var isIncomplete: Bool = false

    /// Nil until this store has applied a `compare`.
    private(set) var collector: ComparisonReport.Collector?
    /// The digest of the store now in use. A replayed report of this member may be about an earlier store.
    var ownDigest: StoreDigest?
    var hasReportedOutcome: Bool = false
    /// The alarms that were raised at any time during this comparison. Once lowered, only another comparison raises
    /// them again.
    private var seenAlarms: [Alarm] = []
    private var lastAlarm = Instant.zero

    init(every interval: TimeSpan?, atStart: Bool, now: Instant) {
        self.interval = interval
        isAskedAtStart = atStart
        last = now
    }

    /// Whether this member is to ask for a comparison now.
    ///
    /// - Parameter running: the members that can be expected to report.
    mutating func isDue(at now: Instant, isCoordinator: Bool, isCopy: Bool, running: [ProcessID]) -> Bool {
        isIncomplete = collector.map { !running.allSatisfy($0.hasReport) } ?? false
        let waited: TimeSpan = TimeSpan(
            nanoseconds: now.since(last).nanoseconds / (isIncomplete ? backoff : 1))
        if isAskedAtStart {
            isAskedAtStart = false
        } else {
            guard let interval else { return false }
            if isCopy, !hasAskedForConfirmation, min(interval, Self.confirmationDelay) <= waited {
                hasAskedForConfirmation = true
            } else {
                guard isCoordinator, hasChanged || isIncomplete, interval <= waited else { return false }
            }
        }
        last = now
        return true
    }

    mutating func begin(at slot: Slot, alarms: [Alarm], now: Instant) {
        backoff = isIncomplete ? min(2 * backoff, Self.backoffRange.upperBound) : Self.backoffRange.lowerBound
        collector = ComparisonReport.Collector(slot: slot)
        (last, seenAlarms, ownDigest) = (now, alarms, nil)
        (hasChanged, hasReportedOutcome) = (false, false)
    }

    /// A checkpoint has replaced the store, and may have skipped reports and alarms of the current comparison.
    mutating func storeWasReplaced(at now: Instant) {
        (collector, ownDigest, last) = (nil, nil, now)
        (hasChanged, hasAskedForConfirmation) = (true, false)
    }

    mutating func note(_ value: StoreDigest, at taggedSlot: UInt64, of member: ProcessID) {
        collector?.add(value, at: taggedSlot, by: member)
    }

    /// Entries other than comparison commands were applied, during which these alarms were raised.
    mutating func noteChange(alarms: [Alarm]) {
        hasChanged = true
        for alarm in alarms where !seenAlarms.contains(alarm) { seenAlarms.append(alarm) }
    }

    func verdict(in configuration: Configuration) -> ComparisonVerdict {
        ComparisonVerdict(collector?.reports ?? [], in: configuration)
    }

    func missingAlarms(of verdict: ComparisonVerdict) -> [Alarm] {
        verdict.alarms.filter { !seenAlarms.contains($0) }
    }

    /// An alarm is raised by a proposal, and not again while that may be under way.
    mutating func alarmIsDue(at now: Instant) -> Bool {
        guard lastAlarm == .zero || lastAlarm + .seconds(2) < now else { return false }
        lastAlarm = now
        return true
    }
}
