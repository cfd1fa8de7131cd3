import Automata
import Coordination
import Paxos

/// The steps between finding the store over its quota and raising the NOSPACE alarm, which stops all members.
///
/// A member that was down or cut off can be over the quota with data that the cluster has long deleted. It refuses its
/// own clients' writes at once, but raises the alarm only if it is still over the quota after these steps.
enum QuotaCheck: Sendable {
    case idle
    /// Waits for a linearizable read, after which everything that was committed before it is applied.
    case catchingUp
    /// Waits until compacted history has been removed.
    case compacting
    /// Waits for a flush, because removed rows count until then.
    case flushing
}

/// A reason for the NOSPACE alarm.
package enum SpaceShortage: Hashable, Sendable {
    case quota(usedBytes: Int, quotaBytes: Int)
    case storeDisk
    case logDisk
}

extension MemberCore {
    package var spaceShortages: [SpaceShortage] {
        var shortages: [SpaceShortage] = []
        if room.isOverQuota {
            shortages.append(.quota(usedBytes: room.countedBytes, quotaBytes: settings.limits.quotaBytes))
        }
        if room.isStoreFull || room.isStoreSpaceLow { shortages.append(.storeDisk) }
        if room.isLogFull || room.isLogSpaceLow { shortages.append(.logDisk) }
        return shortages
    }

    /// Whether a full disk keeps this member from writing anything, even the NOSPACE alarm.
    package var isStalledByFullDisk: Bool { room.isStoreFull || room.isLogFull }

    /// Whether a shortage justifies the alarm without a `QuotaCheck`. The only voter cannot be behind.
    var isShortageCertain: Bool {
        room.isDiskShort || room.isOverQuota && replica.configuration.voters == [me]
    }

    /// Such a member is not behind either. When it refuses a write it raises the alarm at once, as etcd does, even if a
    /// flush would bring the store back under the quota for a moment.
    var isLeadingWithoutBacklog: Bool {
        replica.hasAppliedInherited && !applier.hasWork && !hasCompactionLeft
    }

    /// Advances the `QuotaCheck` after a measurement of the store.
    mutating func checkQuota(_ outputs: inout [MemberOutput]) {
        guard room.isOverQuota, !isShortageCertain, leader != nil, !isStopping,
            !applier.ledger.alarms.contains(Alarm(member: me.rawValue, kind: .noSpace))
        else {
            room.quotaCheck = .idle
            return
        }
        switch room.quotaCheck {
        case .idle:
            room.quotaCheck = .catchingUp
            newReaders.append(.quotaCheck)
        case .catchingUp: break
        case .compacting:
            guard !hasCompactionLeft, !renewal.isUnderWay, !durablePoint.isUnderWay else { return }
            room.quotaCheck = .flushing
            durablePoint.begin(at: now)
            outputs.append(.makeDurable(upTo: applier.applied))
        case .flushing:
            guard !durablePoint.isUnderWay else { return }
            room.quotaCheck = .idle
            raiseNoSpaceAlarm(&outputs)
        }
    }

    mutating func onQuotaCheckRead(succeeded: Bool) {
        if room.quotaCheck == .catchingUp { room.quotaCheck = succeeded ? .compacting : .idle }
    }
}
