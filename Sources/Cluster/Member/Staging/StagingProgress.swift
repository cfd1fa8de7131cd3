import Automata
import Coordination
import Paxos

/// How far this member is with the staged command, and how long it goes on waiting for it.
struct StagingProgress: Sendable {
    /// Writes that were in flight cause a few restarts. More mean that some writes are not being held back.
    private static let maxRestarts: Int = 20
    /// Restarts within this time count as one.
    private static let restartInterval: TimeSpan = .milliseconds(100)
    private static let longestPreparation: TimeSpan = .seconds(300)

    let id: ProposalID
    let account: SpaceID
    private(set) var attempt: Slot
    /// This member has proposed the command itself.
    var isProposed: Bool = false
    private let begun: Instant
    private var attemptBegun: Instant
    private var finished: Instant?
    private var restarts: Int = 0

    init(_ staged: StagedCommand, at now: Instant) {
        (id, account, attempt, begun, attemptBegun) = (staged.id, staged.account, staged.attempt, now, now)
    }

    var isFinished: Bool { finished != nil }

    mutating func follow(attempt: Slot, at now: Instant) {
        guard attempt != self.attempt else { return }
        (self.attempt, finished) = (attempt, nil)
        if attemptBegun + Self.restartInterval <= now { (attemptBegun, restarts) = (now, restarts + 1) }
    }

    mutating func finish(at now: Instant) { finished = now }

    /// Whether other members have had twice as long as this one needed, and `grace` more.
    func hasWaited(_ grace: TimeSpan, at now: Instant) -> Bool {
        finished.map { $0 + $0.since(attemptBegun) + grace <= now } ?? false
    }

    func isHopeless(at now: Instant) -> Bool {
        restarts >= Self.maxRestarts || begun + Self.longestPreparation <= now
    }
}
