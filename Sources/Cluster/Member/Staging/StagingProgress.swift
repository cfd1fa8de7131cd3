import Automata
import Coordination
import Paxos

/// How far this member is with the staged command, and how long it goes on waiting for it.
struct StagingProgress: Sendable {
    /// Writes that were in flight at the announcement arrive within this time.
    private static let settlingTime: TimeSpan = .seconds(1)
    /// A single later conflict may be a compaction. More mean that some member does not hold writes back.
    private static let maxLateConflicts: Int = 1
    private static let longestPreparation: TimeSpan = .seconds(300)

    let id: ProposalID
    let account: SpaceID
    private(set) var attempt: Slot
    /// This member has proposed the command, or knows that it is chosen.
    var isProposed: Bool = false
    let begun: Instant
    private var attemptBegun: Instant
    private var finished: Instant?
    private var conflictCount: Int = 0
    private var lateConflicts: Int = 0

    init(_ staged: StagedCommand, at now: Instant) {
        (id, account, attempt, begun, attemptBegun) = (staged.id, staged.account, staged.attempt, now, now)
    }

    var isFinished: Bool { finished != nil }

    mutating func follow(_ staged: StagedCommand, at now: Instant) {
        guard staged.attempt != attempt else { return }
        if staged.conflictCount > conflictCount, begun + Self.settlingTime < now { lateConflicts += 1 }
        (attempt, attemptBegun, finished, conflictCount) = (staged.attempt, now, nil, staged.conflictCount)
    }

    mutating func finish(at now: Instant) { finished = now }

    /// Whether other members have had twice as long as this one needed, and `grace` more.
    func hasWaited(_ grace: TimeSpan, at now: Instant) -> Bool {
        finished.map { $0 + $0.since(attemptBegun) + grace <= now } ?? false
    }

    func isHopeless(at now: Instant) -> Bool {
        lateConflicts > Self.maxLateConflicts || begun + Self.longestPreparation <= now
    }
}
