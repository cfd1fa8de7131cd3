import Automata
import Member
import Paxos
import Simulation

/// The additions of a run whose members have a `VoteMemory`. In the other runs they behave like those of release 0.4.
struct RollbackPlan {
    /// The mean time between two rollbacks. If it is nil, the run only shows that no other fault passes for one.
    var gap: TimeSpan?

    /// Nil for about half of the seeds. It has its own generator, so it changes nothing in their runs.
    ///
    /// A rollback is noticed only while its witnesses keep their disks and stay members, so it comes with no fault that
    /// takes either away.
    init?(_ options: MemberRun.Options, voters: Int, _ troubles: MemberTroubles, isDivergent: Bool) {
        guard options.flaw == nil || options.flaw == .trustsOldCopies else { return nil }
        var random = SeededRandom(seed: options.seed ^ 0x726f_6c6c_6261_636b)
        let keepsWitnesses: Bool =
            troubles.lossGap == nil && troubles.damageGap == nil && troubles.storeDamageGap == nil
            && troubles.changes == .none && !isDivergent
        if options.processes == nil, voters > 2, keepsWitnesses {
            gap = random.span(in: .milliseconds(300) ... .milliseconds(2_000))
        } else if random.coin() {
            return nil
        }
    }
}

/// What each disk holds beside its WAL and its store. The run and the members' hosts share it.
final class VoteFiles {
    struct Files {
        var record: VoteRecord?
        /// The directory shows that it has been copied.
        var isCopy: Bool = false
    }

    private var files: [DiskID: Files] = [:]

    subscript(disk: DiskID) -> Files {
        get { files[disk] ?? Files() }
        set { files[disk] = newValue }
    }
}
