import Automata
import Coordination
import Paxos
import Replica

extension MemberCore {
    /// The invariants that do not hold between two steps, including those of the replica. Each is a sentence that says what
    /// is wrong, and there are none unless there is a bug.
    ///
    /// The hosts of tests check this after every step. It visits all pending requests, so only an unoptimized server
    /// does, and only at each beat.
    package var brokenInvariants: [String] {
        var broken: [String] = replica.brokenInvariants
        func expect(_ holds: Bool, _ sentence: @autoclosure () -> String) {
            if !holds { broken.append(sentence()) }
        }
        expect(leader == replica.leader, "the member and its replica know different leaders")
        expect(supervision.autopilot == nil || isLeading, "a follower keeps the observations of a leader")

        // The limits on pending requests depend on these counts.
        let pending: [ProposalTable.Pending] = proposals.numbers.compactMap { proposals[$0] }
        expect(pending.count == proposals.count, "\(pending.count) proposals count as \(proposals.count)")
        let bytes: Int = pending.reduce(0) { $0 + $1.payload.count }
        expect(bytes == proposals.bytes, "\(bytes) bytes of proposals count as \(proposals.bytes)")

        // No request waits for something that has already happened, or that will not happen.
        expect(
            pending.count { $0.isHeld } <= proposals.held.count,
            "a proposal waits for a leader and is not listed")
        var queue: StagingQueue = staging.queue
        expect(
            queue.takeReady(except: staging.heldAccount).isEmpty,
            "writes are held back although no command is being staged")
        expect(
            staging.queue.announcement == nil || staging.queue.current != nil,
            "a large command is announced although none is queued")
        for read: ReadTable.Pending in reads.pending where !storage.isSuspended {
            guard case .confirmed(let slot) = read.state else { continue }
            expect(applier.applied < slot, "a read still waits for \(slot), which is applied")
        }

        // The store holds only chosen entries, and has one writer.
        expect(
            applier.applied <= replica.chosenUpTo,
            "applied \(applier.applied), but chose \(replica.chosenUpTo)")
        expect(
            storage.renewal.stored <= applier.applied,
            "flushed \(storage.renewal.stored), but applied \(applier.applied)")
        expect(!(isBatchAway && storage.checkpoints.isInstalling), "a checkpoint is installed during a batch")
        expect(
            !(glance.isBatchDue || glance.isCompactionDue) || !(isBatchAway || storage.isSuspended),
            "a write is due although the store is suspended or another thread writes to it")
        return broken
    }
}
