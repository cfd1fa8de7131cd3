import Coordination
import Lifecycle
import NIOCore
import WriteAheadLog

/// A member's store and WAL, repaired if they were damaged, and forced into a new cluster if that was asked for.
struct MemberStorage {
    let keys: DialbackKeys
    let folders: StoreFolders
    let formation: OwnFormation
    /// The members that this start has dropped by forcing a new cluster.
    let droppedMembers: [Identity.Member]
    let recovery: HostRecovery

    init(
        _ claimed: ClaimedDirectory, _ options: ServerOptions, openStore: @escaping Server.StoreOpener,
        wait: StoreRepair.Wait?, loop: any EventLoop, instruments: Instruments, metrics: IntegrityMetrics,
        report: Reporter
    ) throws {
        let (directory, identity): (DataDirectory, Identity) = (claimed.directory, claimed.identity)
        let keys = DialbackKeys(in: directory)
        let folders = try StoreFolders(directory, toleratesDamage: wait != nil, openStore: openStore)
        func recover(_ formation: OwnFormation, isForcing: Bool) throws -> HostRecovery {
            let fetcher = CheckpointFetcher(
                options: options, identity: identity, formation: formation, keys: keys, folders: folders,
                loop: loop, instruments: instruments, report: report)
            let repair = StoreRepair(
                isForcing: isForcing, wait: wait, identity: identity, directory: directory, folders: folders,
                fetcher: fetcher, metrics: metrics, report: report)
            return try repair.recovering {
                try HostRecovery(
                    options: options, identity: identity, directory: directory,
                    logDirectory: claimed.logDirectory, folders: folders, ownFormation: formation,
                    acceptsLoss: isForcing, report: report, marksOlderStore: true)
            }
        }
        var formation: OwnFormation = claimed.formation
        var dropped: [Identity.Member] = []
        if case .force(let declaresSuccessor) = claimed.start, formation.known != nil {
            dropped = KnownPeers.read(from: directory, identity)
            formation = try SoleSurvivor.beginAnew(
                from: try recover(formation, isForcing: true), in: directory, formation,
                succeeding: declaresSuccessor ? dropped : nil,
                jump: declaresSuccessor ? RevisionJump(toClockAt: 0) : options.revisionJump, report)
        }
        recovery = try recover(formation, isForcing: false)
        (self.keys, self.folders, self.formation, droppedMembers) = (keys, folders, formation, dropped)
    }
}
