import Automata
import Member
import Paxos
import Replica
import WriteAheadLog

// The host's part in noticing forgotten votes; see `VoteMemory`.
extension ReplicaThread {
    private var voteFile: VoteFile {
        VoteFile(formation: ownFormation.known?.nonce ?? 0, record: member.voteMemory.record)
    }

    private var isDirectoryOriginal: Bool { !member.voteMemory.isUnconfirmedCopy }

    func storeVotes() { voteWriter.offer(voteFile, isOriginal: isDirectoryOriginal, at: now) }

    func storeVotesAndStop() { voteWriter.stop(with: voteFile, isOriginal: isDirectoryOriginal) }

    func onWentBack(witness: ProcessID) {
        guard !isStopped else { return }
        report(
            .error,
            """
            this member has forgotten votes that \(member: witness, as: "witness") remembers: its data directory is \
            an older copy, its machine was reverted to a snapshot, or its disk has lost writes. It gives up its \
            vote until it has caught up, like a member that has lost its disk; see docs/operations/damage.md
            """)
        do {
            try ownFormation.replaceDisk(in: directory)
            onExit(.newDiskID)
        } catch {
            onFailure("cannot record a new disk ID: \(error)")
        }
    }

    func say(_ conflict: LogConflict) {
        publishState()
        storeVotes()
        let cause: LogLine =
            switch conflict {
            case .differentEntries(let slot, let one, let other):
                "\(member: one) and \(member: other, as: "other-member") hold different committed entries at \(slot, as: "slot")"
            case .votedAfterRollback(let voter, let witness):
                "\(member: voter) has voted after it had forgotten votes that \(member: witness, as: "witness") remembers"
            }
        let remedy: LogLine = """
            . Each side may hold acknowledged writes that the other lacks, so all members have stopped serving and \
            keep their data as it is. Force a new cluster from the right one; see docs/operations/disaster.md
            """
        report(
            .error, (LogLine("raising the CORRUPT alarm: ") + cause + remedy).with("alarm", .text("CORRUPT")))
    }

    func sayCopyAwaits(_ voters: [ProcessID]) {
        let names: String = voters.map(report.names.name).sorted().joined(separator: ", ")
        report(
            .warning,
            """
            the data directory is a copy and may be out of date, so this member takes no part until it hears from \
            \(names, as: "waiting-for"). Start those members. If the copy was made after this member last ran, you \
            can instead delete \(directory.path(of: DirectoryOrigin.fileName), as: "file") and restart it
            """)
    }
}
