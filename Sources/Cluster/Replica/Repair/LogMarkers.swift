import Automata
import Paxos

/// The role of an acceptance record in WAL repair. `ReplicaRecord` is a released enumeration and cannot get new cases.
package enum RepairRole: Hashable, Sendable {
    /// The entries were copied from a damaged WAL, with their original ballot. `Ballot.none` fills unreadable slots.
    case copied
    /// A marker that also says that these votes are still lost.
    case pending(LostVotes)
    /// A marker that also says that the lost votes no longer matter.
    case finished
}

extension ReplicaRecord {
    /// The stored form.
    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }

    /// A marker is an acceptance without entries. It repeats the promise and the highest slot of all earlier records,
    /// which bounds what any of them held if it becomes unreadable. Without a role, earlier releases can read it.
    static func marker(promised: Ballot, last: Slot, role: RepairRole?) -> ReplicaRecord {
        var acceptance = Acceptance(
            ballot: promised, first: last.next, entries: [], chosenUpTo: .zero)
        acceptance.repairRole = role
        return .accepted(acceptance)
    }
}

/// Follows the records of a WAL and says where its host must add markers. Writes of entries never need one.
package struct LogMarkers: Sendable {
    /// What the host must do after it has appended a record.
    package enum Action: Sendable {
        case nothing
        case appendMarker
        /// The record is a promise. It must not take effect while it is the last write, which may be taken for a torn
        /// write and discarded.
        case synchronizeAndAppendMarker
    }

    private var promised: Ballot = .none
    private var last: Slot = .zero
    private var lostVotes: LostVotes?

    package init() {}

    /// The marker for the records so far. It is also the last record at a clean stop.
    package var marker: ReplicaRecord {
        .marker(promised: promised, last: last, role: lostVotes.map(RepairRole.pending))
    }

    /// Completes a segment preamble. One marker is still readable if the other is damaged.
    package func completing(_ preamble: [ReplicaRecord]) -> [ReplicaRecord] { preamble + [marker, marker] }

    package static func action(after record: ReplicaRecord) -> Action {
        switch record {
        case .started: .appendMarker
        case .promised: .synchronizeAndAppendMarker
        case .accepted, .chosen, .floor: .nothing
        }
    }

    /// Takes the next record, whether it is replayed or newly appended.
    package mutating func note(_ record: ReplicaRecord) {
        switch record {
        case .promised(let ballot): promised = max(promised, ballot)
        case .accepted(let acceptance):
            promised = max(promised, acceptance.ballot)
            if let slots: ClosedRange<Slot> = record.slots { last = max(last, slots.upperBound) }
            acceptance.repairRole?.update(&lostVotes)
        case .floor(let slot): last = max(last, slot)
        case .started, .chosen: break
        }
    }
}

extension RepairRole {
    package func update(_ lostVotes: inout LostVotes?) {
        switch self {
        case .copied: break
        case .pending(let lost): lostVotes = lost
        case .finished: lostVotes = nil
        }
    }
}
