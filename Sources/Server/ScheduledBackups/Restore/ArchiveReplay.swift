import Automata
import CommandSupport
import Coordination

/// Applies archived commands to a store, up to a target.
struct ArchiveReplay {
    private static let commandsPerTransaction: Int = 1024
    private static let bytesPerSync: Int = 16 << 20

    private let store: any OrderedStore
    private let target: ArchiveRecovery.Target
    private var ledger: Ledger
    private(set) var slot: UInt64
    /// Of the last command up to `slot`.
    private(set) var link: CommandLink
    /// The segment with that command.
    private(set) var lastFile: String?
    private var replayedCommands: Int = 0
    private var lastChangeTime: Int64
    private var isPastTarget: Bool = false
    private var unsyncedBytes: Int = 0

    init(_ store: any OrderedStore, to target: ArchiveRecovery.Target, backupTime: Int64) throws {
        (self.store, self.target, lastChangeTime) = (store, target, backupTime)
        (ledger, slot, link) = try store.read {
            (try Ledger(from: $0), try AppliedState.slot(in: $0), try CommandLink(from: $0))
        }
    }

    /// A revision stands for the last state that has it, because commands such as those on users take none.
    var hasReachedTarget: Bool { isPastTarget || target == .slot(slot) }

    var isAtTargetRevision: Bool { target == .point(.revision(ledger.revision)) }

    var result: ArchiveRecovery.Result {
        ArchiveRecovery.Result(
            slot: slot, revision: ledger.revision, replayedCommands: replayedCommands,
            unixMilliseconds: lastChangeTime)
    }

    /// Whether a segment that begins at `slot + 1` can still matter. A member that has applied commands late has given some of
    /// them late times, so the first segment that is past a target time does not have the last word.
    var mayContinue: Bool { if case .point(.time) = target { true } else { !hasReachedTarget } }

    /// The slots between `slot` and the segment must have held no command.
    mutating func apply(_ segment: AppliedCommands, of file: String) throws {
        guard mayContinue, segment.slots.upperBound > slot else { return }
        var items: ArraySlice<AppliedCommands.Item> = segment.items.drop { [slot] in $0.slot <= slot }
        // A command that a member applied late can carry a later time than those that follow it.
        let end: Int = items.lastIndex(where: isWithinTarget).map { $0 + 1 } ?? items.startIndex
        let beyond: AppliedCommands.Item? = items[end...].first
        items = items[..<end]
        if case .point(.revision(let revision)) = target, let beyond,
            items.last?.revision ?? ledger.revision < revision
        {
            items.append(beyond)
        }
        while !items.isEmpty {
            let group: ArraySlice<AppliedCommands.Item> = items.prefix(Self.commandsPerTransaction)
            items = items.dropFirst(group.count)
            let store: any OrderedStore = store
            try store.write { (transaction: any OrderedTransaction) in
                var turn = Turn(in: transaction)
                turn.responseBudget = .unwanted
                try ledger.settle(in: &turn)
                for item in group { try apply(item, of: file, in: &turn) }
            }
            guard unsyncedBytes >= Self.bytesPerSync else { continue }
            unsyncedBytes = 0
            try store.synchronize()
        }
        isPastTarget = beyond != nil
        slot = max(slot, beyond.map { $0.slot - 1 } ?? segment.slots.upperBound)
        if case .slot(let last) = target, slot >= last { isPastTarget = true }
    }

    private func isWithinTarget(_ item: AppliedCommands.Item) -> Bool {
        switch target {
        case .point(.time(let time)): item.unixMilliseconds <= time
        case .slot(let last): item.slot <= last
        case .point(.revision(let revision)): item.revision <= revision
        case .latest: true
        }
    }

    private mutating func apply(_ item: AppliedCommands.Item, of file: String, in turn: inout Turn) throws {
        let before: Int64 = ledger.revision
        var expected: Int64 = item.revision
        try EntryPayload.withWholeCommand(in: item.payload) {
            (command: UnsafeRawBufferPointer, version: UInt8, space: SpaceID) in
            guard case .point(.revision(let revision)) = target, revision < item.revision else {
                _ = try ledger.apply(command, version: version, of: space, in: &turn)
                return
            }
            // A command takes more than one revision if several leases expire, or if a forced cutover raises the revision.
            let leases: [LeaseID] = Self.expiredLeases(command, version: version, of: space)
            guard !leases.isEmpty else {
                throw UsageError(
                    message:
                        "this timeline has no revision \(revision): it went from \(before) to \(item.revision)"
                )
            }
            expected = revision
            for lease in leases where ledger.revision < revision {
                _ = try ledger.apply(FamilyLeaseExpiry(leases: [lease]).command, in: &turn)
            }
        }
        guard ledger.revision == expected else {
            throw UsageError(
                message:
                    "the archive segment \(file) does not continue the backup: its slot \(item.slot) leads to revision "
                    + "\(ledger.revision), not \(expected). The cluster may have lost data, or been forced to a new membership, in "
                    + "between. To restore the state before that, use --to=\(before)")
        }
        (slot, link, lastFile, replayedCommands) = (item.slot, item.link, file, replayedCommands + 1)
        // A small command still writes several rows.
        unsyncedBytes += item.payload.count + 256
        lastChangeTime = item.unixMilliseconds
    }

    private static func expiredLeases(_ command: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID)
        -> [LeaseID]
    {
        if space == FamilyLeaseExpiry.space, version == FamilyLeaseExpiry.currentVersion {
            return (try? FamilyLeaseExpiry(decoding: command, version: version))?.leases ?? []
        }
        guard space == LedgerCommand.space,
            case .expireLeases(let leases)? = try? LedgerCommand(decoding: command, version: version)
        else { return [] }
        return leases
    }
}
