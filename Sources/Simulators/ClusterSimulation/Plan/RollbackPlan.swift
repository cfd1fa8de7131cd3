import Automata
import Member
import Paxos
import Simulation

/// How often members come back on an old copy of their disk.
struct RollbackPlan {
    /// The mean time between two rollbacks.
    let gap: TimeSpan

    /// Nil for a run without rollbacks. It has its own generator, so it changes no other draw.
    ///
    /// A rollback is noticed only while its witnesses keep their disks and stay members, so it comes with no fault that
    /// takes either away.
    init?(_ options: MemberRun.Options, voters: Int, _ troubles: MemberTroubles, isDivergent: Bool) {
        guard options.flaw == nil || options.flaw == .trustsOldCopies else { return nil }
        let keepsWitnesses: Bool =
            troubles.lossGap == nil && troubles.damageGap == nil && troubles.storeDamageGap == nil
            && troubles.changes == .none && !isDivergent
        guard options.processes == nil, voters > 2, keepsWitnesses else { return nil }
        var random = SeededRandom(seed: options.seed ^ 0x726f_6c6c_6261_636b)
        gap = random.span(in: .milliseconds(300) ... .milliseconds(2_000))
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
