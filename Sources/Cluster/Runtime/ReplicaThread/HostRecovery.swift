import Automata
import Coordination
import Glibc
import Member
import Paxos
import Replica
import WriteAheadLog

/// What a process finds when it starts: its store, and the log from which the replica continues.
struct HostRecovery {
    let store: CurrentStore
    let log: WriteAheadLog
    let member: MemberCore
    let segments: LogSegments
    let markers: LogMarkers
    /// Whether this start replaced a damaged WAL, or found a repair that an earlier start began.
    let beginsLogRepair: Bool

    init(
        options: ServerOptions, identity: Identity, directory: DataDirectory, logDirectory: String,
        folders: StoreFolders, ownFormation: OwnFormation, acceptsLoss: Bool = false, report: Reporter,
        marksOlderStore: Bool = false
    ) throws {
        store = CurrentStore(try folders.open(folders.current))
        let first = HostRecovery.firstConfiguration(ownFormation, identity)
        let applied = try HostRecovery.appliedState(of: try store.store, first, ownFormation.known)
        // What was restored has no configuration before its cluster is formed.
        if ownFormation.known == nil, applied.slot > 0, applied.configuration != .unknown {
            throw ServerError(
                .damaged,
                """
                \(directory.path(of: "identity")) says that this member has never joined a cluster, but the \
                store in \(directory.path) contains applied entries. One of them is an older copy or from \
                another member: restore the correct one
                """)
        }
        var logOptions = WriteAheadLog.Options()
        logOptions.synchronises = options.synchronises
        logOptions.segmentBytes = options.walSegmentBytes
        logOptions.files = options.logFiles
        logOptions.identity = HostRecovery.logIdentity(identity)
        logOptions.recordsEnd = true
        // Only a server that is going to take part marks its store.
        let takesPart: Bool = marksOlderStore && !acceptsLoss
        let recovered: RecoveredLog
        do {
            recovered = try RecoveredLog.open(
                logDirectory, options: logOptions,
                stored: ReplicaDurableState(storedUpTo: Slot(applied.slot), applied.configuration),
                member: identity.memberID, acceptsLoss: acceptsLoss, report: report,
                giveUpVote: takesPart ? { try ownFormation.replaceDisk(in: directory) } : nil)
        } catch let error as ReplicaRecoveryError {
            throw ServerError(
                storeBehindWAL: "the WAL in \(logDirectory) does not match the store in "
                    + "\(directory.path(of: folders.current.name)): \(error)")
        }
        var durable: ReplicaDurableState = recovered.durable
        if ownFormation.known == nil, durable.acceptor.promised > .none {
            throw ServerError(
                .damaged,
                """
                \(directory.path(of: "identity")) says that this member has never joined a cluster, but the \
                WAL in \(logDirectory) contains votes. One of them is an older copy or from another member: \
                restore the correct one
                """)
        }
        log = recovered.log
        segments = recovered.segments
        markers = recovered.markers
        beginsLogRepair = recovered.wasReplaced || durable.lostVotes != nil
        if log.isOfEarlierFormat {
            report(
                .warning,
                """
                \(directory.path) was created by synod 0.1, which cannot open it after synod \
                \(Release.current) has written to it. A downgrade needs a copy from before the upgrade
                """)
        }
        if let unfinished = log.recovery.unfinished {
            report(
                .info,
                "discarded \(unfinished.bytes, as: "bytes") bytes of an incomplete write at the end "
                    + "of the WAL segment \(unfinished.file, as: "file")"
            )
        }

        if marksOlderStore { HostRecovery.markIfFromOlderRelease(try store.store, folders, directory) }
        var settings = Replica.Settings(process: identity.memberID)
        settings.disk = ownFormation.disk
        settings.incarnationFloor = UInt64(time(nil))
        settings.heartbeatInterval = options.heartbeatInterval
        settings.electionTimeout = options.electionTimeout
        settings.secondQuestionDelay = TimeSpan(nanoseconds: options.heartbeatInterval.nanoseconds / 50)
        settings.commitPiggyback = CommitPiggyback.Policy(
            shortPause: .milliseconds(1), runLength: 32, maxDelay: .milliseconds(5))
        // The limit in bytes grows with the limit in entries, which it would otherwise make void.
        let factor: Double = min(
            max(Double(options.catchUpEntries) / Double(settings.catchUpEntries), 1), 1e6)
        settings.catchUpBytes = Int(Double(settings.catchUpBytes) * factor)
        settings.catchUpEntries = options.catchUpEntries
        settings.leaseReadsClockDriftPPM = options.leaseReadsClockDriftPPM
        let voteMemory = VoteMemory(
            stored: takesPart ? VoteFile.read(from: directory) : nil, settings: settings,
            run: .random(in: .min ... .max), isCopy: takesPart && DirectoryOrigin.isCopy(directory),
            recovered: &durable)
        let replica = Replica(settings: settings, recovered: durable)
        member = try store.read { reader in
            var applier = try Applier(options.families, from: reader)
            applier.recording = ChangeRecording(
                retention: options.historyRetention, keepsCommands: options.archive != nil)
            return try MemberCore(
                settings: HostRecovery.memberSettings(options, identity), replica: replica,
                applier: applier, voteMemory: voteMemory, from: reader, now: MonotonicClock.now())
        }
    }

    /// Releases before 0.4 keep no `StoreLineage`, and no file of peers. Unless such a store is the directory's first,
    /// it may have come from any member. A full disk must not prevent the start, so errors are left to later writes.
    private static func markIfFromOlderRelease(
        _ store: any ServerStore, _ folders: StoreFolders, _ directory: DataDirectory
    ) {
        guard folders.current.number > 1, !KnownPeers.isPresent(in: directory) else { return }
        try? store.write { transaction in
            var lineage: StoreLineage = try StoreLineage(from: transaction)
            lineage.sources = nil
            try lineage.write(to: transaction)
        }
        try? store.synchronize()
    }

    /// The configuration of the first slot: from the formation, or from the options where the cluster was formed
    /// before that was written down. A store that is lost beside a log that holds everything is made from there.
    private static func firstConfiguration(_ formation: OwnFormation, _ identity: Identity) -> Configuration {
        guard let known = formation.known else { return .unknown }
        if formation.disk == nil, !identity.isJoining {
            return Configuration(epoch: 1, voters: identity.members.map(\.id))
        }
        return known.configuration
    }

    private static func appliedState(
        of store: any OrderedStore, _ first: Configuration, _ formation: Formation?
    ) throws -> (slot: UInt64, configuration: Configuration) {
        let applied = try store.read { try AppliedState(from: $0) }
        if !applied.configuration.isEmpty {
            return (applied.slot, try ConfigurationCodec.decode(applied.configuration))
        }
        guard first.epoch > 0 else { return (applied.slot, first) }
        try store.write { transaction in
            try AppliedState.setSlot(applied.slot, in: transaction)
            try AppliedState.setConfiguration(ConfigurationCodec.encode(first), in: transaction)
            try JumpRecord.onFormed(atUnixMilliseconds: formation?.unixMilliseconds ?? 0, in: transaction)
        }
        return (applied.slot, first)
    }

    private static func memberSettings(_ options: ServerOptions, _ identity: Identity) -> MemberCore.Settings
    {
        var settings = MemberCore.Settings(
            electionTimeout: options.electionTimeout, firstNumber: .random(in: 1 ... .max >> 1))
        settings.limits = options.limits
        settings.pendingRequestLimit = options.pendingRequestLimit
        settings.pendingBytesLimit = options.pendingBytesLimit
        settings.autoCompaction = options.autoCompaction
        settings.checkpointEntries = options.checkpointEntries
        settings.followerLogBytes = options.followerLogBytes
        settings.restoresVotes = options.restoresVotes
        settings.disarmsNoSpace = options.disarmsNoSpace
        settings.comparisonInterval = options.comparisonInterval
        settings.comparesAtStart = options.comparesAtStart
        settings.name = options.name
        settings.clientURLs = options.advertiseClientURLs
        settings.peerURLs = identity.members.first { $0.id == identity.memberID }?.peerURLs
        if settings.peerURLs.map(ServiceMember.areUnreachable) == true {
            settings.peerURLs = options.advertisePeerURLs
        }
        return settings
    }

    private static func logIdentity(_ identity: Identity) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendLittleEndian(identity.clusterID)
        bytes.appendLittleEndian(identity.memberID.rawValue)
        return bytes
    }
}
