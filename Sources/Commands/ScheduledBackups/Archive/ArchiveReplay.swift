import Automata
import CommandSupport
import Coordination

/// Applies archived commands to a store, up to a revision or a time.
struct ArchiveReplay {
    private static let commandsPerTransaction: Int = 1024

    private let store: any OrderedStore
    private let target: PointInTime?
    private var ledger: Ledger
    private(set) var slot: UInt64
    private var replayedCommands: Int = 0
    private var lastChangeTime: Int64
    private var isPastTargetTime: Bool = false

    init(_ store: any OrderedStore, to target: PointInTime?, backupTime: Int64) throws {
        (self.store, self.target, lastChangeTime) = (store, target, backupTime)
        (ledger, slot) = try store.read { (try Ledger(from: $0), try AppliedState.slot(in: $0)) }
    }

    var hasReachedTarget: Bool { isPastTargetTime || target == .revision(ledger.revision) }

    var result: ArchiveRecovery.Result {
        ArchiveRecovery.Result(
            slot: slot, revision: ledger.revision, replayedCommands: replayedCommands,
            unixMilliseconds: lastChangeTime)
    }

    /// The segment must hold the slot after `slot`.
    mutating func apply(_ segment: AppliedCommands, of file: StoredFile) throws {
        var items: ArraySlice<AppliedCommands.Item> = segment.items.drop { [slot] in $0.slot <= slot }
        if case .time(let time)? = target {
            // A command that a member applied late can carry a later time than those that follow it.
            let end: Int = items.lastIndex { $0.unixMilliseconds <= time }.map { $0 + 1 } ?? items.startIndex
            isPastTargetTime = end < items.endIndex
            items = items[..<end]
        }
        while !items.isEmpty, target != .revision(ledger.revision) {
            let group: ArraySlice<AppliedCommands.Item> = items.prefix(Self.commandsPerTransaction)
            items = items.dropFirst(group.count)
            let store: any OrderedStore = store
            try store.write { (transaction: any OrderedTransaction) in
                var turn = Turn(in: transaction)
                turn.responseBudget = .unwanted
                try ledger.settle(in: &turn)
                for item in group where target != .revision(ledger.revision) {
                    try apply(item, of: file, in: &turn)
                }
            }
        }
        if !hasReachedTarget { slot = segment.slots.upperBound }
        try store.synchronize()
    }

    private mutating func apply(_ item: AppliedCommands.Item, of file: StoredFile, in turn: inout Turn) throws
    {
        let before: Int64 = ledger.revision
        var expected: Int64 = item.revision
        try EntryPayload.withCommand(in: item.payload) {
            (command: UnsafeRawBufferPointer, version: UInt8, space: SpaceID) in
            guard case .revision(let revision)? = target, revision < item.revision else {
                _ = try ledger.apply(command, version: version, of: space, in: &turn)
                return
            }
            // Only the expiry of several leases takes more than one revision.
            expected = revision
            for lease in Self.expiredLeases(command, version: version, of: space)
            where ledger.revision < revision {
                _ = try ledger.apply(FamilyLeaseExpiry(leases: [lease]).command, in: &turn)
            }
        }
        guard ledger.revision == expected else {
            throw UsageError(
                message:
                    "the archive segment \(file.name) does not continue the backup: its slot \(item.slot) leads to revision "
                    + "\(ledger.revision), not \(expected). The cluster may have lost data, or been forced to a new membership, in "
                    + "between. To restore the state before that, use --to=\(before)")
        }
        (slot, replayedCommands) = (item.slot, replayedCommands + 1)
        if ledger.revision > before { lastChangeTime = item.unixMilliseconds }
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
