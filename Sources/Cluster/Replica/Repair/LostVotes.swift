import Automata
import Paxos

/// Bounds the acceptances that a member may have made and can no longer read from its WAL.
///
/// The member still knows its promise, so it votes in phase 2 as usual. Only its phase 1 report may be incomplete.
/// `docs/internals/wal-recovery.md` gives the safety argument.
package struct LostVotes: Hashable, Sendable {
    /// The value of `upTo` when no later record limits the slots.
    package static let unbounded = Slot(1 << 62 - 1)

    /// Records that had been fsynced are unreadable. They held no ballot above this one.
    package var ballot: Ballot = .none
    /// Those records held no slot above this one. It is zero if there are no such records.
    package var upTo: Slot = .zero
    /// The last write is unreadable. Either a crash interrupted it, or it was acknowledged and damaged later.
    package var includesLastWrite: Bool = false

    package init(ballot: Ballot = .none, upTo: Slot = .zero, includesLastWrite: Bool = false) {
        self.ballot = ballot
        self.upTo = upTo
        self.includesLastWrite = includesLastWrite
    }

    /// Returns bounds that hold for both losses.
    func merged(with other: LostVotes?) -> LostVotes {
        guard let other else { return self }
        return LostVotes(
            ballot: max(ballot, other.ballot), upTo: max(upTo, other.upTo),
            includesLastWrite: includesLastWrite || other.includesLastWrite)
    }

    /// Whether nothing that was lost can matter when every slot up to this one is known to be chosen.
    func isObsolete(chosenUpTo: Slot) -> Bool { !includesLastWrite && upTo <= chosenUpTo }

    /// Whether the fsynced records that were lost could not change the values that phase 1 has collected.
    func isCovered(by collection: PromiseCollection) -> Bool {
        collection.hasReports(through: upTo, atLeast: ballot)
    }

    /// The same for a phase 1 in which only this log is reported, and every slot up to `chosen` is known to be chosen.
    func isCovered(by log: AcceptedLog, after chosen: Slot) -> Bool {
        guard upTo > chosen else { return true }
        return upTo <= log.last
            && (chosen.next.rawValue...upTo.rawValue).allSatisfy { log.ballot(at: Slot($0)) >= ballot }
    }
}

extension [UInt8] {
    mutating func write(_ lost: LostVotes) {
        write(lost.ballot)
        write(lost.upTo)
        write(flag: lost.includesLastWrite)
    }
}

extension WireReader {
    mutating func lostVotes() throws(WireError) -> LostVotes {
        let ballot: Ballot = try ballot()
        let upTo: Slot = try slot()
        return LostVotes(ballot: ballot, upTo: upTo, includesLastWrite: try flag())
    }
}
