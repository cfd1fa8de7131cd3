import Automata
import Coordination
import Member
import Paxos
import Replica
import WriteAheadLog

/// Replaces a damaged store before the member starts.
///
/// The store is only the result of applying committed entries, and the member's votes are all in its WAL. Any
/// intact store will therefore do, provided that the WAL continues from it: an empty one if the WAL still holds
/// slot 1, and otherwise a checkpoint from another member. The member keeps its vote, and needs no quorum for this.
///
/// The damaged store is deleted only after the WAL has been recovered on top of its replacement. A repair that is
/// interrupted starts again with the next start.
///
/// A store that has lost a comparison (`OutvotedStore`) is always replaced from another member, because a replay
/// could repeat the error.
struct StoreRepair {
    /// Waits for up to that many milliseconds, and returns false if the process is to stop instead.
    typealias Wait = @Sendable (_ milliseconds: Int) -> Bool

    /// Whether a new cluster is about to be forced from this store.
    let isForcing: Bool
    /// Without it, nothing is repaired.
    let wait: Wait?
    let identity: Identity
    let directory: DataDirectory
    let folders: StoreFolders
    let fetcher: CheckpointFetcher
    let metrics: IntegrityMetrics
    let report: Reporter

    private static let firstPauseMilliseconds: Int = 250
    private static let longestPauseMilliseconds: Int = 8_000

    /// Calls `recover`, which opens the active store and the WAL, and repairs the store if that finds it damaged.
    func recovering(_ recover: () throws -> HostRecovery) throws -> HostRecovery {
        guard let wait else { return try recover() }
        // An operator who forces a new cluster has chosen this store.
        if isForcing { try OutvotedStore.remove(from: directory) }
        // After a fork of the log, even a damaged store may hold the only copy of acknowledged writes.
        if VoteFile.read(from: directory)?.conflict != nil { return try recover() }
        let outvoted: OutvotedStore? = OutvotedStore.read(from: directory)
        let cause: String
        do {
            if outvoted != nil { throw StoreError(.damaged, "its contents differ from the majority's") }
            if let damage = folders.damage { throw StoreError(.damaged, damage.message) }
            return try recover()
        } catch let error as StoreError where error.code == .damaged {
            cause = error.message
        } catch let error as ServerError where error.isStoreBehindWAL {
            cause = error.message
        }
        report(.warning, "the store is damaged: \(cause, as: "error")")
        if outvoted == nil, let recovery = try rebuildFromWAL(recover) { return recovery }
        let peers: [Identity.Member] = KnownPeers.read(from: directory, identity)
        guard !peers.isEmpty, !isForcing, fetcher.formation.known != nil
        else {
            throw ServerError(
                .damaged,
                "\(cause). There is no other member to repair the store from, and the WAL cannot rebuild it. "
                    + "Restore a backup; see docs/operations/damage.md")
        }
        return try fetchCheckpoint(from: peers, replacing: outvoted, wait, recover)
    }

    private func rebuildFromWAL(_ recover: () throws -> HostRecovery) throws -> HostRecovery? {
        guard fetcher.formation.known != nil else { return nil }
        let folder: StoreFolders.Folder = try folders.makeIncoming()
        guard let recovery = try attempt(folder, try folders.open(folder), recover) else { return nil }
        guard recovery.member.replica.canRebuildStore(initialMembers: identity.members.count) else {
            recovery.log.close()
            folders.discardCandidate()
            return nil
        }
        try adoptCandidate()
        let entries: [Entry] = recovery.member.replica.acceptedEntries(after: .zero)
        report(
            .warning,
            "repaired the store: rebuilding it from the \(entries.count, as: "entries") entries of the WAL")
        return recovery
    }

    private func fetchCheckpoint(
        from known: [Identity.Member], replacing outvoted: OutvotedStore?, _ wait: Wait,
        _ recover: () throws -> HostRecovery
    ) throws -> HostRecovery {
        var peers: [Identity.Member] = known
        var pause: Int = Self.firstPauseMilliseconds
        while true {
            for peer in (outvoted?.sources(among: peers) ?? peers).shuffled() {
                guard let arrival = try fetcher.fetch(from: peer, wait), let folder = arrival.folder else {
                    continue
                }
                if let objection = try outvoted?.objection(to: arrival, from: peer.id) {
                    folders.discard(folder)
                    report(.warning, "cannot repair the store from \(member: peer.id): \(objection)")
                    continue
                }
                guard let recovery = try attempt(folder, arrival.store, recover) else {
                    report(
                        .warning,
                        "cannot repair the store from \(member: peer.id): its checkpoint at "
                            + "\(arrival.slot, as: "slot") is older than this member's WAL")
                    continue
                }
                try adoptCandidate()
                report(
                    .warning,
                    "repaired the store with a checkpoint at \(arrival.slot, as: "slot") from \(member: peer.id)"
                )
                return recovery
            }
            report(
                .error,
                "cannot repair the store yet: no intact copy has been received and stored. This member serves no "
                    + "clients and does not vote until then; see docs/operations/damage.md")
            guard wait(pause) else { throw CheckpointFetcher.interrupted }
            pause = min(2 * pause, Self.longestPauseMilliseconds)
            peers = fetcher.currentMembers(asking: peers)
        }
    }

    /// Recovers with another store in place of the active one. Returns nil if the WAL does not continue from it.
    private func attempt(
        _ folder: StoreFolders.Folder, _ store: any ServerStore, _ recover: () throws -> HostRecovery
    ) throws -> HostRecovery? {
        folders.useAsCandidate(folder, store)
        do { return try recover() } catch {
            folders.discardCandidate()
            guard (error as? ServerError)?.isStoreBehindWAL == true else { throw error }
            return nil
        }
    }

    private func adoptCandidate() throws {
        try folders.adoptCandidate()
        try OutvotedStore.remove(from: directory)
        metrics.repairs.add(1)
    }
}
