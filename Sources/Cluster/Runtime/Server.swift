import Automata
import Coordination
import Lifecycle
import NIOCore
import NIOPosix
import Paxos
import PeerLinks
import Replica
import Synchronization
import WriteAheadLog

/// A member of a cluster in production: the host that carries out what a `Replica` asks for, and the service
/// that dialects talk to.
///
///     replica thread   the replica, its timers, the applied state      (`ReplicaThread`)
///     log thread       writes and syncs the log                        (`LogThread`)
///     watch thread     every watcher                                   (`WatchThread`)
///     store thread     makes the store durable, and anew               (`StoreMaintenance`)
///     scrub thread     verifies the store on the disk                  (`StoreScrubber`)
///     apply thread     batches that take long                          (`ApplyThread`)
///     stage thread     a large command, ahead of its place in the log   (`CommandPreparer`)
///     backup thread    backups for commands on this machine            (`LocalBackups`)
///     join thread      adds servers, and records a new address         (`MemberAdmission`, `AddressPublisher`)
///     leave thread     `synod leave` on this machine                   (`LeaveSocket`)
///     event loops      the peers' connections                          (`PeerNetwork`)
package final class Server: CoordinationService, @unchecked Sendable {
    typealias StoreOpener = @Sendable (_ path: String) throws -> any ServerStore

    package let options: ServerOptions
    /// Whether the data directory belonged to this member before this start.
    let isRestart: Bool
    private let identity: Identity
    private let directory: DataDirectory
    private let ownLoops: MultiThreadedEventLoopGroup?
    private let inbox = Mailbox<HostInput>(capacity: 16_384)
    private let store: CurrentStore
    private let feed: WatchFeed
    private let board = StatusBoard()
    private let instruments: Instruments
    let network: PeerNetwork
    let lifecycle: LifecycleHost
    private let importer: CheckpointImporter
    private let exporter: CheckpointExporter
    private let keeper: StoreMaintenance
    private let applyThread: ApplyThread
    private let logThread: LogThread
    private let scrubber: StoreScrubber
    private let departure: MemberDeparture
    private let integrityMetrics: IntegrityMetrics = IntegrityMetrics()

    private var hostThread: DedicatedThread?
    private var logDedicated: DedicatedThread?
    private var hubThread: DedicatedThread?
    private var keeperThread: DedicatedThread?
    private var applyDedicated: DedicatedThread?
    private var scrubThread: DedicatedThread?
    private var backups: (socket: LocalBackups, thread: DedicatedThread)?
    private var joinThread: DedicatedThread?
    private var leaving: (socket: LeaveSocket, thread: DedicatedThread)?
    private let isStopped = Mutex(false)
    private let lastPort = Atomic<UInt64>(0)

    /// Recovers from the data directory, listens for peers and takes part. Blocks until the server serves;
    /// a leader need not be known by then. Throws `ServerError`.
    ///
    /// - Parameter wait: With it, a damaged store is repaired, which may mean waiting for another member. It waits for up to
    ///   that many milliseconds, and returns false to cancel the start. The caller must follow `ExitReason.sequel`.
    package static func start(_ options: ServerOptions, wait: (@Sendable (Int) -> Bool)? = nil) throws
        -> Server
    {
        try start(options, wait: wait, openStore: { path in try openLMDBStore(path, options) })
    }

    /// Tests bring stores that fail on purpose.
    static func start(
        _ options: ServerOptions, wait: StoreRepair.Wait? = nil, openStore: @escaping StoreOpener
    ) throws -> Server {
        var options: ServerOptions = options
        options.canRestart = wait != nil
        let ownLoops =
            options.peerEventLoops == nil ? MultiThreadedEventLoopGroup(numberOfThreads: 1) : nil
        do {
            return try Server(options, openStore, wait, ownLoops)
        } catch {
            try? ownLoops?.syncShutdownGracefully()
            throw serverError(error)
        }
    }

    private static func serverError(_ error: any Error) -> ServerError {
        do {
            throw error
        } catch let error as ServerError {
            return error
        } catch let error as DataDirectoryError {
            switch error.code {
            case .inUse: return ServerError(.directoryInUse, error.message)
            case .foreign: return ServerError(.foreignDirectory, error.message)
            case .damaged: return ServerError(.damaged, error.message)
            default: return ServerError(.failed, error.message)
            }
        } catch let error as WriteAheadLogError {
            switch error.code {
            case .damaged, .missingSegment: return ServerError(.damaged, error.message)
            case .foreign: return ServerError(.foreignDirectory, error.message)
            default: return ServerError(.failed, error.message)
            }
        } catch let error as ReplicaRecoveryError {
            return ServerError(.damaged, error.message)
        } catch let error as StoreError {
            return ServerError(error.code == .damaged ? .damaged : .failed, error.message)
        } catch {
            return ServerError(.failed, "\(error)")
        }
    }

    private init(
        _ options: ServerOptions, _ openStore: @escaping StoreOpener, _ wait: StoreRepair.Wait?,
        _ ownLoops: MultiThreadedEventLoopGroup?
    ) throws {
        (self.options, self.ownLoops) = (options, ownLoops)
        instruments = Instruments(options.families, prefixQuotas: options.prefixQuotas)
        let report = Reporter(from: options.logThreshold, log: options.log)
        let loop: any EventLoop = (options.peerEventLoops ?? ownLoops!).next()
        let listenURLs: [PeerURL] = try Self.listenURLs(options)

        let claimed = try ClaimedDirectory(options, report)
        (directory, identity, isRestart) = (claimed.directory, claimed.identity, claimed.isRestart)
        integrityMetrics.repairs.add(directory.correctedFiles.count)
        let storage = try MemberStorage(
            claimed, options, openStore: openStore, wait: wait, loop: loop, instruments: instruments,
            metrics: integrityMetrics, report: report)
        let (recovery, folders): (HostRecovery, StoreFolders) = (storage.recovery, storage.folders)
        store = recovery.store
        feed = WatchFeed(revision: recovery.member.applier.ledger.revision)
        departure = MemberDeparture(directory, control: options.control, report: report)
        lifecycle = LifecycleHost(
            options, own: identity.memberID,
            settings: Lifecycle.Settings(
                electionTimeout: options.electionTimeout, isRestart: storage.formation.known != nil),
            board: board, store: store)

        let inbox = inbox
        importer = CheckpointImporter(stores: folders, families: options.families, report: report) {
            inbox.send($0)
        }
        let times = LinkTimes(electionTimeout: options.electionTimeout)
        exporter = CheckpointExporter(
            store: store, families: options.families, loop: loop, clusterID: identity.clusterID,
            own: identity.memberID, formation: storage.formation, keys: storage.keys, times: times,
            encryption: options.peerEncryption, instruments: instruments, report: report
        ) { inbox.send($0) }
        network = PeerNetwork(
            clusterID: identity.clusterID, own: identity.memberID, formation: storage.formation, loop: loop,
            frameLimit: 2 * options.limits.commandBytes, times: times, encryption: options.peerEncryption,
            host: inbox, checkpoints: importer, instruments: instruments,
            commands: CommandVersions(of: options.families),
            hints: AddressHints(members: options.initialCluster),
            keys: storage.keys, report: report)
        keeper = StoreMaintenance(
            store: store, folders: folders, host: inbox, instruments: instruments, families: options.families,
            history: options.historyRetention)
        applyThread = ApplyThread(store: store, meter: instruments.storage, host: inbox)
        logThread = LogThread(
            log: recovery.log, markers: recovery.markers, host: inbox, network: network,
            instruments: instruments)
        scrubber = StoreScrubber(
            store: store, interval: options.scrubInterval,
            peers: KnownPeers(directory, own: identity.memberID),
            board: board, host: inbox,
            deletions: DeletionMonitor(logDirectory: claimed.logDirectory) { folders.requiredPaths },
            metrics: integrityMetrics, health: instruments.health,
            directories: (directory.path, claimed.logDirectory), report: report)

        try listen(on: listenURLs, storage, isRestored: claimed.isRestored)
        startThreads(recovery, storage.formation, isRestored: claimed.isRestored, report)
    }

    private static func listenURLs(_ options: ServerOptions) throws -> [PeerURL] {
        let urls: [PeerURL] = try options.listenPeerURLs.map { try PeerURL($0) }
        if options.peerEncryption == nil, let url: PeerURL = urls.first(where: \.isSecure) {
            throw ServerError(
                .badOptions,
                "cannot listen for peers on \(url): https needs a peer certificate (see --peer-cert-file)")
        }
        return urls
    }

    private func listen(on urls: [PeerURL], _ storage: MemberStorage, isRestored: Bool) throws {
        (network.exporter, network.lifecycle) = (exporter, lifecycle)
        (network.ownName, network.datacenterHash) = (options.name, options.datacenterHash)
        if options.canRestart, !identity.isJoining, !isRestored {
            network.restartToJoin = { [options] in
                try Rejoining.order(joining: [$0.description], for: options)
            }
        }
        network.locator = PeerLocator(options, own: identity.memberID, board: board)
        network.admission = MemberAdmission(
            options, identity: identity, droppedMembers: storage.droppedMembers, board: board,
            report: network.report)
        network.authenticator = options.peerAccess.map { PeerAuthenticator($0, server: self) }
        do {
            try network.listen(
                on: urls, limit: options.peerConnectionLimit, sharing: options.peerPortSharing,
                reusesPort: options.reusesPeerPort)
        } catch {
            network.close()
            storage.recovery.log.close()
            directory.close()
            throw error
        }
    }

    private func startThreads(
        _ recovery: HostRecovery, _ ownFormation: OwnFormation, isRestored: Bool, _ report: Reporter
    ) {
        if recovery.beginsLogRepair { instruments.logRepair.begin() }
        instruments.logRepair.hasLostVotes.store(recovery.member.replica.isRepairingLog, ordering: .relaxed)
        var founding = Founding.Settings(
            process: identity.memberID, disk: ownFormation.disk ?? DiskID(0),
            members: identity.members.filter { !$0.isLearner }.map(\.id),
            nonce: FormationStamp.newNonce(isDeliberate: isRestored))
        founding.learners = identity.members.filter(\.isLearner).map(\.id)
        founding.stampedAt = MonotonicClock.now()
        founding.isNew = !identity.isJoining
        let inbox = inbox
        let hub = UnsafeTransfer(
            WatchThread(feed: feed, store: store, instruments: instruments, families: options.families) {
                inbox.send(.failed($0))
            })
        let host = UnsafeTransfer(
            ReplicaThread(
                options: options, identity: identity, inbox: inbox, log: logThread, network: network,
                feed: feed, store: store, keeper: keeper, board: board, instruments: instruments,
                checkpointExporter: exporter, applyThread: applyThread, member: recovery.member,
                segments: recovery.segments, directory: directory, ownFormation: ownFormation,
                founding: Founding(settings: founding, formation: ownFormation.known), report: report))
        host.value.replayMarker = ReplayMarker(recovery, in: directory, report)
        host.value.departure = departure
        let log = UnsafeTransfer(logThread)
        let keeper = keeper
        let applyThread = applyThread
        keeperThread = DedicatedThread(name: "synod-store") { keeper.run() }
        applyDedicated = DedicatedThread(name: "synod-apply") { applyThread.run() }
        logDedicated = DedicatedThread(name: "synod-log") { log.value.run() }
        hubThread = DedicatedThread(name: "synod-watch") { hub.value.run() }
        hostThread = DedicatedThread(name: "synod-replica") { host.value.run() }
        scrubThread = DedicatedThread(name: "synod-scrub") { [scrubber] in scrubber.run() }
        backups = LocalBackups(directory: directory.path).map { [store, families = options.families] socket in
            let thread = DedicatedThread(name: "synod-backup") { [self] in
                socket.run(store, families, report) { try call(.linearizableRead, on: network.loop) }
            }
            return (socket, thread)
        }
        joinThread = DedicatedThread(name: "synod-join") { [self] in network.admission?.run(self, network) }
        leaving = LeaveSocket(directory: directory.path).map { socket in
            let thread: DedicatedThread = DedicatedThread(name: "synod-leave") { [self] in
                socket.run(report, leave: leave)
            }
            return (socket, thread)
        }
        network.locator?.start(in: network)
        report(
            .info,
            "\(member: identity.memberID, as: "local-member-id") of cluster "
                + "\(hex(identity.clusterID), as: "cluster-id") recovered up to "
                + "\(recovery.member.applier.applied, as: "applied") and listens for peers on "
                + "\(network.addresses.map(shown).joined(separator: ", "), as: "address")")
    }

    /// Removes this member from its cluster, or throws a `ServerError` that says why it stays. Not for event loops.
    package func leave() throws { try departure.leave(self, on: network.loop) }

    /// Whether the peer port is for members only.
    package var restrictsPeers: Bool { network.authenticator?.isRestricted == true }

    package var adminRelay: AdminRelay { network.adminRelay }

    /// Sends a request to the `adminRelay` of another member, and returns its response.
    package func relay(_ request: [UInt8], to member: ProcessID, within time: TimeAmount) async throws
        -> [UInt8]
    {
        try await network.relay(request, to: member, within: time)
    }

    /// The release that another member reported when it last connected.
    package func release(of member: ProcessID) -> Release? { network.release(of: member) }

    /// Whether a heartbeat arrives from a connected member within two election timeouts, or at most 5 s.
    package func awaitHeartbeat(of member: ProcessID) async -> Bool {
        await network.link(to: member)?.awaitHeartbeat(within: min(network.times.silence, .seconds(5)))
            == true
    }

    /// Tells this member's address to the server at a peer URL, which joins if it is still looking for a cluster.
    /// Returns whether that server is a member already. Throws if it does not answer. Not for event loops.
    package func invite(_ url: String) throws -> Bool {
        // Any process at a learned address can pose as a member, and the caller need not be an administrator.
        if network.authenticator?.admitsStrangers != false { network.locator?.learn([url]) }
        let answer: JoinAnswer = try PeerInquiry.join(
            JoinRequest(report: options.joinReport()), asking: try PeerURL(url), by: network.encryption,
            on: network.loop, within: .seconds(5)
        ).wait()
        switch answer {
        case .empty: return false
        case .running(identity.clusterID, _, _): return true
        default: throw ServerError(.failed, "it belongs to another cluster")
        }
    }

    /// Hands leadership over, when this member has it and another can take it, and returns when no member sends
    /// here any more what it wants proposed; after three seconds at the latest. Clients are served all the while
    /// and afterwards. The first half of an end that costs nobody an answer; `stop` is the second.
    package func handOver() async {
        await withCheckedContinuation { continuation in
            if !inbox.offer(.handOver(HandoverTicket { continuation.resume() })) { continuation.resume() }
        }
    }

    /// Stops in order: hands leadership over where that is quick, answers what waits with `.stopped`, makes
    /// the store durable, closes everything. Blocks until done; calling it again does nothing.
    package func stop() {
        let isFirst = isStopped.withLock { isStopped in
            defer { isStopped = true }
            return !isStopped
        }
        guard isFirst else { return }
        network.locator?.stop()
        backups?.socket.stop()
        inbox.send(.stop)
        hostThread?.join()
        // These three may wait for a request, which the replica thread has answered by now.
        network.admission?.stop()
        leaving?.socket.stop()
        backups.take()?.thread.join()
        joinThread?.join()
        leaving?.thread.join()
        leaving = nil
        scrubber.stop()
        scrubThread?.join()
        importer.stop()
        exporter.stop()
        logThread.stop()
        logDedicated?.join()
        logThread.takeDownBells()
        lifecycle.exchange.stop()
        network.close()
        feed.mailbox.send(.stop)
        hubThread?.join()
        applyThread.stop()
        applyDedicated?.join()
        keeper.stop()
        keeperThread?.join()
        instruments.storage.cancelScan()
        try? store.store.synchronize()
        store.replace(by: nil)
        directory.close()
        try? ownLoops?.syncShutdownGracefully()
    }

    /// Whether a checksum or a comparison has found damage in the store, which the next start repairs. Ask before `stop`.
    package var hasDamagedStore: Bool {
        store.checksumDamage != nil || OutvotedStore.read(from: directory) != nil
    }

    /// How the cluster was formed, once that is known.
    var formation: Formation? { network.formation.known }

    /// The addresses that peers can connect to, with the real port where 0 was asked for.
    package var peerAddresses: [SocketAddress] { network.addresses }

    // MARK: CoordinationService

    package func openPort(deliver: @escaping @Sendable ([ServiceDelivery]) -> Void) -> any ServicePort {
        let board = board
        let port = Port(
            number: lastPort.add(1, ordering: .relaxed).newValue, host: inbox, hub: feed.mailbox,
            isHostRunning: { board.isRunning }, deliver: deliver)
        inbox.send(.portOpened(port))
        return port
    }

    package func read<R>(_ body: (any OrderedReader) throws -> R) throws -> R {
        do { return try store.read(body) } catch {
            note(failedReading: error)
            throw error
        }
    }

    package func openView() throws -> any OrderedView { try store.openView() }

    package func note(failedReading error: any Error) { inbox.note(failedReading: error) }

    package var limits: ServiceLimits {
        var limits = options.limits
        limits.electionTimeout = options.electionTimeout
        return limits
    }

    package var status: ServiceStatus {
        let state = board.current
        let size = (try? store.store.size) ?? (total: 0, inUse: 0)
        var status = ServiceStatus()
        status.clusterID = identity.clusterID
        status.memberID = identity.memberID.rawValue
        status.leaderID = state.member.leader?.rawValue ?? 0
        status.leaderContact = state.member.leaderHeard.map { MonotonicClock.now().since($0) }
        status.ballotRound = state.member.ballotRound
        status.termBase = state.member.termBase
        status.chosenSlot = state.member.chosen.rawValue
        status.appliedSlot = state.member.applied.rawValue
        status.revision = state.member.revision
        status.compactRevision = state.member.compactRevision
        status.members = state.members
        status.storeBytes = size.total
        status.storeBytesInUse = size.inUse
        status.isLearner = state.isLearner
        status.configurationEpoch = state.epoch
        status.reachedMembers = network.links.compactMap { $0.isConnected ? $0.peer.rawValue : nil }
        status.membersWithoutVote = network.membersWithoutVote(
            in: state.configuration, own: identity.memberID)
        // Its votes no longer survive a restart, so the cluster must not count on them.
        if instruments.health.areFilesMissing, !state.isLearner,
            !status.membersWithoutVote.contains(status.memberID)
        {
            status.membersWithoutVote.append(status.memberID)
        }
        status.isRepairingWAL = instruments.logRepair.hasLostVotes.load(ordering: .relaxed)
        status.isStalledByFullDisk = instruments.health.isStalledByFullDisk
        status.alarms = state.member.alarms
        (status.isReadOnly, status.sourceClusterID) = (state.member.isReadOnly, state.member.sourceClusterID)
        status.importedSpace = state.member.importedSpace
        status.needsMigrationFollower = state.member.needsMigrationFollower
        return status
    }

    package var coreMetrics: [ServiceMetric] {
        let pending: Double = Double(board.current.member.pendingProposals)
        return instruments.coreReadings + [ServiceMetric(name: "proposals_pending", value: .gauge(pending))]
    }

    package var metrics: [ServiceMetric] {
        let member = board.current.member
        var metrics: [ServiceMetric] = instruments.otherReadings
        metrics.reserveCapacity(128)
        metrics += coreMetrics
        metrics += integrityMetrics.readings
        metrics += instruments.comparisons.readings
        metrics += QuorumHealth(status).metrics
        metrics += conflictMetrics
        metrics += options.processMetrics()
        if options.historyRetention != nil { metrics += (try? read(HistoryMetrics.readings)) ?? [] }
        metrics += [
            ServiceMetric(name: "leases", value: .gauge(Double(member.leases))),
            ServiceMetric(name: "pending_events", value: .gauge(Double(feed.pendingEvents))),
        ]
        metrics += network.links.map { link in
            ServiceMetric(
                name: "peer_round_trip_seconds", labels: [("To", hex(link.peer.rawValue))],
                value: link.roundTrips.value)
        }
        return metrics
    }
}

/// Carries a value to the one thread that will use it from then on.
private struct UnsafeTransfer<Value>: @unchecked Sendable {
    let value: Value
    init(_ value: Value) { self.value = value }
}
