import Automata
import Paxos

/// Dropping from the log what the state machine holds and no member needs from it any more.
extension Replica {
    mutating func onStored(upTo slot: Slot, _ outputs: inout [ReplicaOutput]) {
        guard slot > storedUpTo else { return }
        precondition(slot <= deliveredUpTo, "\(slot) is stored, and only \(deliveredUpTo) was handed up")
        storedUpTo = slot
        // Lets a restart keep the log behind the stored slot, which only helps others.
        if hintedUpTo < chosenUpTo {
            hintedUpTo = chosenUpTo
            persist(.chosen(upTo: chosenUpTo), &outputs)
        }
        trim(&outputs)
    }

    /// The log holds nothing up to here.
    package var logFloor: Slot { acceptor.accepted.floor }

    /// To be called from time to time, so that an idle replica gives back the memory of trimmed entries.
    package mutating func freeTrimmed() { acceptor.freeTrimmed() }

    /// Drops what lies further behind the stored slot than members may lag, a quarter of that at a time.
    mutating func trim(_ outputs: inout [ReplicaOutput]) {
        guard let due: Slot = dueFloor(of: acceptor.accepted) else {
            leadership?.retained = nil
            return
        }
        let floor: Slot = floorSparingFollowers(due)
        guard floor > logFloor else { return }
        acceptor.trim(upTo: floor)
        outputs.append(.trim(before: floor.next))
    }

    /// Looks only at about as many entries as stay: twenty times as many may go.
    private func dueFloor(of log: AcceptedLog) -> Slot? {
        guard storedUpTo > log.floor else { return nil }
        let count = Int(storedUpTo.rawValue - log.floor.rawValue)
        guard
            count > settings.catchUpEntries + settings.catchUpEntries / 4
                || log.sizeHint(after: log.floor, through: storedUpTo)
                    > settings.catchUpBytes + settings.catchUpBytes / 4
        else { return nil }
        var floor = log.floor.advanced(by: max(0, count - settings.catchUpEntries))
        var bytes = log.sizeHint(after: floor, through: storedUpTo)
        while floor < storedUpTo, bytes > settings.catchUpBytes {
            floor = floor.next
            bytes -= log[floor].sizeHint
        }
        return floor
    }
}
