import Automata
import Paxos
import Replica

/// Checks that a learner becomes a voter only when it has caught up, by what it has really written or installed.
struct PromotionChecker {
    /// By how many entries a learner may lag.
    private let lagLimit: Int
    /// The highest slot that each member has ever held. It never falls, because a leader may act on an old answer.
    private var reached: [ProcessID: Slot] = [:]

    init(lagLimit: Int) { self.lagLimit = lagLimit }

    mutating func note(_ process: ProcessID, holds slot: Slot) {
        reached[process] = max(reached[process, default: .zero], slot)
    }

    /// - Parameter configuration: The latest one that is committed.
    mutating func onWrote(_ process: ProcessID, _ record: ReplicaRecord, in configuration: Configuration)
        throws(Violation)
    {
        guard case .accepted(let acceptance) = record, let slot: Slot = record.slots?.upperBound else {
            return
        }
        note(process, holds: slot)
        guard case .configuration(_, let next)? = acceptance.entries.last,
            acceptance.ballot.process == process,
            next.epoch == configuration.epoch + 1
        else { return }
        for learner: ProcessID in configuration.learners where next.isVoter(learner) {
            let held: Slot = reached[learner, default: .zero]
            guard held.advanced(by: lagLimit).next < slot else { continue }
            throw Violation(
                .invariant, "\(process) promotes \(learner) in \(slot), although it has only reached \(held)")
        }
    }
}
