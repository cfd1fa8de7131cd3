import ChubbyProtocol

/// What a master asks of the log. It counts only in that master's epoch (Chandra, Griesemer and Redstone 2007, section 5.3).
package struct CellCommand: SpaceCommand {
    package static var space: SpaceID { .cell }
    package static var currentVersion: UInt8 { 1 }

    package enum Action: Hashable, Sendable {
        /// A client has asked a follower for the cell. A cluster that no client has asked has no master, and nothing of a cell.
        case summon
        /// Follows the command's epoch with the next. `key` counts only in the first.
        case beginEpoch(member: UInt64, master: String, key: CellKey, rules: CellRules, leaseMillis: UInt64)
        case setLongestLease(millis: UInt64)
        case beginSession(principal: String, keepsWhenIdle: Bool)
        /// The locks of sessions that have failed are delayed.
        case endSessions([UInt64], haveFailed: Bool)
        case write(NodeWrite)
        case release(HandleID, hasFailed: Bool)
        case endDelay(CellPath, number: UInt64)
    }

    package var epoch: UInt64
    package var action: Action

    package init(_ action: Action, in epoch: UInt64) { (self.action, self.epoch) = (action, epoch) }

    /// Sessions may begin on a full disk, or nobody could delete anything.
    package var takesRoom: Bool {
        guard case .write(let write) = action else { return false }
        switch write.change {
        case .create, .setContents, .setAccess: return true
        case .delete, .acquire: return false
        }
    }
}

/// A change of something that clients may have cached.
package struct NodeWrite: Hashable, Sendable {
    package enum Change: Hashable, Sendable {
        case create(isDirectory: Bool, isEphemeral: Bool, contents: [UInt8], access: AccessNames?)
        /// A generation of 0 stands for any.
        case setContents([UInt8], generation: Int64)
        case setAccess(AccessNames, generation: Int64)
        case delete
        case acquire(handle: UInt64, isShared: Bool, delayMillis: UInt64)
    }

    package var path: CellPath
    /// That of the node, or of the directory in which one is created.
    package var instance: Int64
    package var change: Change
    /// 0 where the master itself deletes an ephemeral node.
    package var session: UInt64 = 0
    /// Its place among the session's writes; 0 for none.
    package var number: UInt64 = 0
    package var sequencer: LockSequencer?
}

package enum CellOutcome: SpaceOutcome, Hashable {
    case epochBegun(UInt64)
    case sessionBegun(UInt64)
    /// The node as it is now; nil where it was deleted.
    case written(CellStat?)
    /// The session had made that write before, and this came of it.
    case repeated(CellStat?)
    /// These locks have lost a holder or a delay.
    case freed([CellPath])
    /// The lock is held or delayed.
    case busy
    /// The node that was to be created is there.
    case exists
    case refused(CellRefusal)
    /// The command is of an earlier epoch.
    case deposed

    package init(refused refusal: LedgerRefusal, revision: Int64) {
        self = .refused(
            refusal == .noSpace
                ? CellRefusal(
                    .overLimit,
                    "the cluster's store is full, or the write exceeds a storage quota (--api-quota-bytes, --prefix-quota-bytes)"
                )
                : CellRefusal(
                    .unavailable,
                    refusal == .readOnly
                        ? LedgerRefusal.readOnlyReason : "the cluster refuses commands: \(refusal)"))
    }

    package var operation: String? { nil }
}
