import Automata
import Coordination
import Member
import Paxos
import Replica

// What the member wants of a store that is made anew: the store thread copies and puts in place, and between two turns
// this thread switches.
extension ReplicaThread {
    func renew(_ output: MemberOutput) {
        switch output {
        case .copyStore(let source): keeper.copy(source)
        case .catchUpCopy(let entries): keeper.catchUp(copyInHand, entries)
        case .switchStore(let rest): switchStore(rest)
        case .placeCopy: keeper.place(copyInHand)
        case .discardCopy:
            keeper.discard(copyInHand)
            copy = nil
        case .suspendStore:
            store.suspend(StoreError(.full, "the store is being rebuilt after a failed fsync"))
        default: preconditionFailure("not of the store: \(output)")
        }
    }

    func onStoreCopied(_ result: Result<StoreCopy, StoreError>) {
        switch result {
        case .success(let made):
            copy = made
            tell(.storeCopied(made.standing))
        case .failure(let error): onCopyFailed(error)
        }
    }

    private func onCopyFailed(_ error: StoreError) {
        copy = nil
        noteLackOfRoom(error)
        tell(.copyFailed(error))
    }

    /// The copy that the member was last told of.
    private var copyInHand: StoreCopy {
        guard let copy else { preconditionFailure("the member goes on with a copy that is not there") }
        return copy
    }

    private func switchStore(_ rest: [Entry]) {
        let copy = copyInHand
        do {
            try copy.apply(rest, within: WorkAllowance(units: ReplicaThread.unitsHere))
        } catch is WorkAllowance.Spent {
            return tell(.switchPutOff(copy.standing))
        } catch {
            keeper.discard(copy)
            return onCopyFailed(error as? StoreError ?? StoreError(.failed, "\(error)"))
        }
        store.replace(by: copy.store)
        member.recording.forgetStore()
        // The copy may not have removed as much compacted history as the store that it replaces.
        instruments.storage.beginScan(of: copy.store, report)
        tell(.storeSwitched(copy.standing))
    }

    func onStorePlaced(_ result: Result<Void, StoreError>) {
        switch result {
        case .success:
            copy = nil
            tell(.copyPlaced)
            // Until the next beat, the size before the defragmentation would refuse writes and raise the alarm again.
            tell(.beat(storeReading))
        case .failure(let error):
            noteLackOfRoom(error)
            tell(.copyNotPlaced(error))
        }
    }

    /// An operator reads of it later, where it keeps somebody waiting. The log has room that it may not need.
    func noteLackOfRoom(_ error: StoreError) {
        guard error.code == .full else { return }
        lackOfRoom = error.message
        works.append(.giveUpSpares)
    }

    func fail(_ failure: MemberFailure) {
        switch failure {
        case .point(let error):
            onFailure(
                """
                cannot flush the store to disk: \(error). No acknowledged write is lost: a restart replays \
                the WAL from the last store flush. Check the disk before you restart the member
                """)
        case .rebuild(let error): onFailure("cannot rebuild the store after a failed fsync: \(error)")
        case .place(let error):
            onFailure("cannot switch to the rebuilt store: \(error)")
        case .divergent: onOutvoted()
        case .wentBack(let witness): onWentBack(witness: witness)
        }
    }
}
