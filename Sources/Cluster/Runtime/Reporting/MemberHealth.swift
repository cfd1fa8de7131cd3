import Automata
import Coordination
import Member
import Synchronization

/// The faults that only this member can see. The replica and scrub threads record them, and any thread reads them.
final class MemberHealth: Sendable {
    private struct State {
        var alarms: [Alarm] = []
        var shortages: [SpaceShortage] = []
        var isUnconfirmedCopy: Bool = false
        var lacksVoteSince: Instant?
        var hasRegainedVote: Bool = false
        var areFilesMissing: Bool = false
        var isWALDamaged: Bool = false
        var reversedPeers: Int = 0
        var storeDisk, logDisk: DiskSpace?
    }

    /// A member that replays old configurations lacks its vote for a moment, which its peers need not know.
    private static let lostVoteGrace: TimeSpan = .seconds(10)

    private let state = Mutex(State())
    /// Every response of the etcd API reads these two.
    private let hasSteppedAside = Atomic(false)
    private let hasStalled = Atomic(false)

    var isAside: Bool { hasSteppedAside.load(ordering: .relaxed) }
    var isStalledByFullDisk: Bool { hasStalled.load(ordering: .relaxed) }

    func record(_ member: borrowing MemberCore, at now: Instant) {
        let (alarms, shortages): ([Alarm], [SpaceShortage]) = (member.glance.alarms, member.spaceShortages)
        let isCopy: Bool = member.voteMemory.isUnconfirmedCopy
        let votes: Bool = member.replica.takesPart
        hasSteppedAside.store(member.participation != .full, ordering: .relaxed)
        hasStalled.store(member.isStalledByFullDisk, ordering: .relaxed)
        let lacksVote: Bool = member.replica.hasLostItsVote
        state.withLock {
            if votes, $0.lacksVoteSince != nil { $0.hasRegainedVote = true }
            ($0.alarms, $0.shortages, $0.isUnconfirmedCopy) = (alarms, shortages, isCopy)
            $0.lacksVoteSince = lacksVote ? $0.lacksVoteSince ?? now : nil
        }
    }

    func record(isWALDamaged: Bool) { state.withLock { $0.isWALDamaged = isWALDamaged } }

    /// - Parameter reversedPeers: how many peers are reached only by a reverse connection.
    func record(reversedPeers: Int) { state.withLock { $0.reversedPeers = reversedPeers } }

    func measureDisks(store: String, log: String) {
        let (storeDisk, logDisk) = (DiskSpace(at: store), DiskSpace(at: log))
        state.withLock { ($0.storeDisk, $0.logDisk) = (storeDisk, logDisk) }
    }

    /// The latest result of the `DeletionMonitor`.
    var areFilesMissing: Bool {
        get { state.withLock { $0.areFilesMissing } }
        set { state.withLock { $0.areFilesMissing = newValue } }
    }

    /// Whether the peers must not count this member as a healthy voter. Its disk ID does not tell them that its files
    /// are deleted, that its disk is full, or that its store has another cluster's configuration.
    func disclaimsVote(at now: Instant) -> Bool {
        state.withLock { state in
            state.areFilesMissing || state.shortages.contains(.storeDisk)
                || state.shortages.contains(.logDisk)
                || state.lacksVoteSince.map { $0 + Self.lostVoteGrace <= now } == true
        }
    }

    var readings: [ServiceMetric] {
        let state: State = state.withLock { $0 }
        func flag(_ name: String, _ isSet: Bool, _ labels: (String, String)...) -> ServiceMetric {
            ServiceMetric(name: name, labels: labels, value: .gauge(isSet ? 1 : 0))
        }
        func space(_ disk: String, _ space: DiskSpace?) -> [ServiceMetric] {
            guard let space else { return [] }
            return [
                ServiceMetric(
                    name: "disk_free_bytes", labels: [("disk", disk)], value: .gauge(Double(space.freeBytes))),
                ServiceMetric(
                    name: "disk_size_bytes", labels: [("disk", disk)], value: .gauge(Double(space.totalBytes))
                ),
            ]
        }
        let flags: [ServiceMetric] = [
            flag("alarm_active", state.alarms.contains { $0.kind == .noSpace }, ("alarm", "NOSPACE")),
            flag("alarm_active", state.alarms.contains { $0.kind != .noSpace }, ("alarm", "CORRUPT")),
            flag("disk_full", state.shortages.contains(.storeDisk), ("disk", "store")),
            flag("disk_full", state.shortages.contains(.logDisk), ("disk", "wal")),
            flag("files_missing", state.areFilesMissing),
            flag("wal_damaged", state.isWALDamaged),
            ServiceMetric(name: "reverse_connections", value: .gauge(Double(state.reversedPeers))),
            flag("vote_restored", state.hasRegainedVote),
            flag("unconfirmed_copy", state.isUnconfirmedCopy),
        ]
        // The samples of one metric must be adjacent.
        return flags
            + (space("store", state.storeDisk) + space("wal", state.logDisk)).sorted { $0.name < $1.name }
    }
}
