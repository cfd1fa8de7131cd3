import Automata
import Coordination
import Glibc
import Member
import Paxos
import Replica
import WriteAheadLog

/// Identifies a WAL entry that kills the process each time it is replayed. A trap or an out-of-memory kill
/// gives the process no chance to log, so a file in the data directory records the slots being applied.
///
///     start 1   records each batch of the replay, and dies in one
///     start 2   finds that batch in the file, applies its entries singly in a dry run, and dies in one
///     start 3   finds that entry in the file and logs it, as does every later start
///
/// The file exists only during a replay, and costs two small writes per batch. It is not synced, because it
/// has to survive only the process. Errors in writing it are ignored: a full disk must not prevent a start.
/// One thread uses the marker at a time.
final class ReplayMarker {
    private struct DryRunEnded: Error {}

    private static let fileName: String = "replaying"

    /// The last slot that the WAL held at startup.
    let lastSlot: Slot
    private let path: String
    private var descriptor: Int32 = -1

    /// Reports what the previous process left in the file, and runs the dry run if that is needed. Returns
    /// nil when there is nothing to replay.
    init?(_ recovery: HostRecovery, in directory: DataDirectory, _ report: Reporter) {
        let suspects = Self.recordedSlots(in: directory)
        path = directory.path(of: Self.fileName)
        unlink(path)
        let applied = recovery.member.applier.applied
        let unapplied = recovery.member.replica.acceptedEntries(after: applied)
        lastSlot = applied.advanced(by: unapplied.count)
        guard applied < lastSlot else { return nil }
        guard let suspects, applied < suspects.upperBound, suspects.upperBound <= lastSlot else { return }
        let entries = unapplied.prefix(Int(suspects.upperBound.rawValue - applied.rawValue))
        guard let last = entries.last, let store = try? recovery.store.store else { return }
        if suspects.lowerBound == suspects.upperBound {
            report(.error, Self.describe(last, at: suspects.upperBound))
        } else {
            let (from, to) = (suspects.lowerBound.rawValue, suspects.upperBound.rawValue)
            report(
                .warning,
                "the previous process exited while it replayed the WAL entries at slots \(from, as: "first-slot") to "
                    + "\(to, as: "last-slot"). Checking them one at a time: if this process exits too, the next start "
                    + "names the entry")
        }
        dryRun(entries, from: recovery.member.applier, on: store)
        report(.info, "the check of the WAL entries has ended without a crash; starting normally")
    }

    deinit {
        guard descriptor >= 0 else { return }
        unlink(path)
        close(descriptor)
    }

    /// The entries at these slots are about to be applied.
    func record(from first: Slot, through last: Slot) { write(first.rawValue, min(last, lastSlot).rawValue) }

    /// No entry is being applied.
    func clear() { write(0, 0) }

    private func write(_ first: UInt64, _ last: UInt64) {
        if descriptor < 0 { descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600) }
        guard descriptor >= 0 else { return }
        var bytes: [UInt8] = []
        bytes.appendBigEndian(first)
        bytes.appendBigEndian(last)
        pwrite(descriptor, bytes, bytes.count, 0)
    }

    private static func recordedSlots(in directory: DataDirectory) -> ClosedRange<Slot>? {
        guard let bytes = try? directory.read(fileName), bytes.count == 16 else { return nil }
        let (first, last) = bytes.withUnsafeBytes {
            ($0.bigEndian(UInt64.self, at: 0), $0.bigEndian(UInt64.self, at: 8))
        }
        return first > 0 && first <= last ? Slot(first)...Slot(last) : nil
    }

    /// The transaction is rolled back, because only the replica may decide which entries are committed. An
    /// error also ends the dry run; the normal replay then meets the same error and reports it.
    private func dryRun(_ entries: ArraySlice<Entry>, from applier: Applier, on store: any ServerStore) {
        var applier = applier
        try? store.write { (transaction) throws -> Void in
            for entry in entries {
                let slot = applier.applied.next
                record(from: slot, through: slot)
                applier.enqueue(first: slot, [entry])
                applier.adopt(try applier.batch(in: transaction))
            }
            throw DryRunEnded()
        }
        clear()
    }

    private static func describe(_ entry: Entry, at slot: Slot) -> LogLine {
        var (space, bytes) = (SpaceID.ledger, 0)
        if case .payload(_, let payload) = entry {
            space = (try? EntryPayload.withCommand(in: payload) { _, _, space in space }) ?? .ledger
            bytes = payload.count
        }
        let subject: LogLine =
            "the previous process exited while it replayed the WAL entry at slot \(slot.rawValue, as: "slot") "
        return subject + "(API \(StorageUsage.apiName(of: space), as: "api"), \(bytes, as: "bytes") bytes). "
            + "If this repeats, follow the recovery steps in docs/operations/disaster.md"
    }
}
