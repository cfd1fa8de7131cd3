import Automata
import Coordination
import Member
import Paxos
import WriteAheadLog

/// The file `outvoted`, which makes the next start replace a store that has lost a comparison. The checksums of such a
/// store are right, so nothing else would. The file holds decimal numbers: the slot, then the witnesses.
struct OutvotedStore: Hashable {
    static let fileName: String = "outvoted"

    /// The slot at which the member stopped. A replacement must have reached it, or the replay of the WAL would raise
    /// the alarm against the new store.
    var slot: Slot
    /// Empty if the member did not see the end of the comparison.
    var witnesses: [ProcessID]

    static func read(from directory: DataDirectory) -> OutvotedStore? {
        guard let bytes = try? directory.read(fileName) else { return nil }
        let numbers: [UInt64] = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace)
            .compactMap { UInt64($0) }
        return OutvotedStore(
            slot: Slot(numbers.first ?? 0), witnesses: numbers.dropFirst().map { ProcessID($0) })
    }

    static func remove(from directory: DataDirectory) throws { try directory.remove(fileName) }

    func write(to directory: DataDirectory) throws {
        let numbers: [UInt64] = [slot.rawValue] + witnesses.map(\.rawValue)
        try directory.replace(Self.fileName, with: Array(numbers.map { "\($0)\n" }.joined().utf8))
    }

    /// The witnesses among `peers`, or all of them if no witness is known or still a member.
    func sources(among peers: [Identity.Member]) -> [Identity.Member] {
        let known: [Identity.Member] = peers.filter { witnesses.contains($0.id) }
        return known.isEmpty ? peers : known
    }

    /// Why a checkpoint from `sender` cannot replace the store; nil if it can.
    func objection(to arrival: CheckpointArrival, from sender: ProcessID) throws -> String? {
        try arrival.store.read {
            try StoreReplacement.objection(
                toCheckpointAt: arrival.slot, from: sender, in: $0, outvotedAt: slot)
        }
    }
}
