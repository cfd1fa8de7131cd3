import Automata
import Coordination
import Paxos

/// A large command that has been announced and not yet applied; see `StagingCommand`.
///
/// It follows from the log alone, so all members that have applied the announcement prepare for the same revision.
/// It is not stored, and a member may forget it at any time.
package struct StagedCommand: Sendable {
    private static let firstReserve: Int64 = 1 << 16
    private static let largestReserve: Int64 = 1 << 24

    /// The ID of the announcement.
    let id: ProposalID
    /// With the origin envelope, if it has one.
    let entry: Payload
    let account: SpaceID
    /// The slot of the announcement, or of the latest entry that made the members start over.
    package private(set) var attempt: Slot
    package private(set) var revision: Int64
    /// The members that have finished this attempt.
    private(set) var ready: [ProcessID] = []
    private(set) var conflictCount: Int = 0
    /// How many revisions are left to other APIs. It is 0 until one writes, so a cluster with one API skips none.
    private var reserve: Int64 = 0

    init(_ entry: Payload, announcedAs id: ProposalID, at slot: Slot, after revision: Int64) throws {
        (self.id, self.entry, attempt, self.revision) = (id, entry, slot, revision + 1)
        account = try Ledger.account(of: entry)
    }

    func isProposed(in other: Entry) -> Bool {
        guard case .payload(let otherID, let payload) = other, otherID.process == id.process else {
            return false
        }
        return OriginEnvelope.unwrap(payload)?.command ?? payload == OriginEnvelope.unwrap(entry)?.command
            ?? entry
    }

    mutating func onReady(_ member: ProcessID, attempt: Slot) {
        if attempt == self.attempt { ready.append(member) }
    }

    /// Another command has been applied, and has left the store at `current`.
    mutating func onApplied(at slot: Slot, reaching current: Int64, conflicts: Bool) {
        guard conflicts || current >= revision else { return }
        if conflicts {
            conflictCount += 1
        } else {
            reserve = min(max(16 * reserve, Self.firstReserve), Self.largestReserve)
        }
        (attempt, revision, ready) = (slot, current + reserve + 1, [])
    }
}

extension Applier {
    /// Executes the staged command in a transaction that sees this applier's state. It may run on any thread.
    package func prepareStaged(
        as member: ProcessID, in transaction: any StagingTransaction, within allowance: WorkAllowance? = nil
    ) throws -> PreparedCommand? {
        guard let staged else { return nil }
        return try PreparedCommand(
            staged.entry, at: staged.revision, on: ledger, journal: recording.journal,
            unixMilliseconds: recording.unixMilliseconds,
            responseBudget: staged.id.process == member ? ResponseBudget() : .unwanted, in: transaction,
            within: allowance)
    }
}
