import Paxos

/// Finds the highest slot of the segments that were removed from the front of a WAL.
///
/// The member has voted in those slots and no longer has the records, so it may only start with a store that has applied
/// them. Usually the first acceptance in the WAL shows where they end. If none is left, only the two markers in the
/// preamble of the first segment do.
struct RemovedSegments: Hashable, Sendable {
    private enum Stage: Hashable, Sendable {
        case beforeMarkers
        case afterFirstMarker(Slot)
        case done
    }

    private var stage: Stage = .beforeMarkers

    /// Takes the next record. Returns the highest removed slot if this record completes the first preamble.
    mutating func note(_ record: ReplicaRecord) -> Slot? {
        switch (stage, record) {
        case (.done, _), (_, .promised), (.beforeMarkers, .started), (.beforeMarkers, .floor): break
        case (.beforeMarkers, .accepted(let marker)) where marker.entries.isEmpty:
            stage = .afterFirstMarker(Slot(marker.first.rawValue - 1))
        case (.afterFirstMarker(let slot), .accepted(let marker)) where marker.entries.isEmpty:
            stage = .done
            return min(slot, Slot(marker.first.rawValue - 1))
        // A repaired WAL has one marker here, which describes the records after it.
        default: stage = .done
        }
        return nil
    }

    /// Takes a gap that `LostVotes` will bound. That bound includes the removed slots, and the markers after the gap
    /// may describe records that it held.
    mutating func noteLostVotes() { stage = .done }
}
