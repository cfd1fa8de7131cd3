import Automata
import Member
import Paxos
import Replica
import Simulation

extension MemberRun {
    /// Call this only when the checkers have seen all reports, so that they know what the files hold.
    mutating func runDueTrials() throws(Violation) {
        while let (process, kind): (ProcessID, TrialSchedule.Kind) = trials?.takeDue() {
            let files: SimulatedFiles = cluster.disk(of: process).cachedFiles
            guard
                let incarnation: UInt64 = cluster.inspect(process, { $0.member?.replica.incarnation }) ?? nil,
                !files.isStopped, kind != .damagedFlushRecord || !stores.damaged.contains(process)
            else { continue }
            var settings: MemberHost.Settings = plan.host
            (settings.replica.process, settings.replica.disk) = (process, disks.disk(of: process))
            (settings.keeper, settings.startTime) = (plan.keeper, incarnation)
            let trial = TrialStart(
                process: process, files: files, settings: settings, judge: judge, votes: votes,
                isRemoved: witness.removed.contains(process))
            statistics[.trialStarts] += 1
            do { try trial.run(kind, &trials!.random) } catch {
                throw Violation(error.rule, "in a trial start (\(kind)), \(error.detail)")
            }
        }
    }
}
