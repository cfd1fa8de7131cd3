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
        if storage.space.isOverQuota {
            shortages.append(
                .quota(usedBytes: storage.space.countedBytes, quotaBytes: settings.limits.quotaBytes))
        }
        if storage.space.isStoreFull || storage.space.isStoreSpaceLow { shortages.append(.storeDisk) }
        if storage.space.isLogFull || storage.space.isLogSpaceLow { shortages.append(.logDisk) }
        return shortages
    }

    /// Whether a full disk keeps this member from writing anything, even the NOSPACE alarm.
    package var isStalledByFullDisk: Bool { storage.space.isStoreFull || storage.space.isLogFull }

    /// Whether a shortage justifies the alarm without a `QuotaCheck`. The only voter cannot be behind.
    var isShortageCertain: Bool {
        storage.space.isDiskShort || storage.space.isOverQuota && replica.configuration.voters == [me]
    }

    /// Such a member is not behind either. When it refuses a write it raises the alarm at once, as etcd does, even if a
    /// flush would bring the store back under the quota for a moment.
    var isLeadingWithoutBacklog: Bool {
        replica.hasAppliedInherited && !applier.hasWork && !hasCompactionLeft
    }

    /// Advances the `QuotaCheck` after a measurement of the store.
    mutating func checkQuota(_ outputs: inout [MemberOutput]) {
        guard storage.space.isOverQuota, !isShortageCertain, leader != nil, !isStopping,
            !applier.ledger.alarms.contains(Alarm(member: me.rawValue, kind: .noSpace))
        else {
            storage.space.quotaCheck = .idle
            return
        }
        switch storage.space.quotaCheck {
        case .idle:
            storage.space.quotaCheck = .catchingUp
            reads.arrived.append(.quotaCheck)
        case .catchingUp: break
        case .compacting:
            guard !hasCompactionLeft, !storage.renewal.isUnderWay, !storage.durablePoint.isUnderWay else {
                return
            }
            storage.space.quotaCheck = .flushing
            storage.durablePoint.begin(at: now)
            outputs.append(.makeDurable(upTo: applier.applied))
        case .flushing:
            guard !storage.durablePoint.isUnderWay else { return }
            storage.space.quotaCheck = .idle
            raiseNoSpaceAlarm(&outputs)
        }
    }

    mutating func onQuotaCheckRead(succeeded: Bool) {
        if storage.space.quotaCheck == .catchingUp {
            storage.space.quotaCheck = succeeded ? .compacting : .idle
        }
    }
}
