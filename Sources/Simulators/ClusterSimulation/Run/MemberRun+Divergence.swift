import Automata
import Coordination
import Paxos
import Simulation

// The strikes of a run with a `DivergencePlan`.
extension MemberRun {
    /// Makes the digests of a learner wrong, or deletes a member's store so that it becomes a copy.
    mutating func strikeStores() {
        let downtime: TimeSpan = .milliseconds(random.below(100))
        switch random.index(4) {
        case 0: corruptLearner()
        case 1:
            guard let learner: ProcessID = plan.learners.first, knowsFormation(learner) else { return }
            takeDown(learner, for: downtime)
            cluster.wipe(learner, .directory(SimulatedStore.directory), restartingAfter: downtime)
            stores.noteDamage(of: learner)
            origins?.wrong.remove(learner)
        default:
            guard !stores.damaged.contains(where: plan.voters.contains) else { return }
            lose(.store, of: random.element(plan.voters), for: downtime)
        }
    }

    private mutating func corruptLearner() {
        guard let learner: ProcessID = plan.learners.first, knowsFormation(learner) else { return }
        origins?.wrong.insert(learner)
    }

    /// After a restart, a member hashes the latest comparison again and finds its own earlier report in the log.
    mutating func corruptLearnerAndRestart() {
        guard let learner: ProcessID = plan.learners.first else { return }
        corruptLearner()
        takeDown(learner, for: .milliseconds(random.below(100)))
    }

    mutating func onSampled(_ process: ProcessID, _ sample: LineageChecker.Sample, isWrong: Bool) {
        lineage?.onHashed(process, sample, isWrong: isWrong)
        guard process == plan.learners.first, !isWrong, !areFaultsOver, plan.divergence?.gap != nil,
            cluster.inspect(process, \.isUnconfirmedCopy) == true, random.coin()
        else { return }
        cluster.wake(Wake.corruptLearner, after: .milliseconds(random.below(30)))
    }

    mutating func onOutvoted(_ process: ProcessID) throws(Violation) {
        guard lineage?.hasDiverged(process) == true else {
            throw Violation(.state, "\(process) was put out of service, and its store is as the log gives it")
        }
        origins?.wrong.remove(process)
        stores.noteDamage(of: process)
        statistics.note(.storeOutvoted)
        noteUnrest(.storeOutvoted)
    }

    /// Whether a member may still have to restart for a wrong digest.
    var isRepairOfOutvotedStorePending: Bool {
        lineage?.isMismatchPending == true || judge.alarms.contains { $0.kind == .divergent }
    }
}
