import CLinux
import CommandSupport
import ConsulDialect
import Endpoints
import Glibc
import LMDBStore
import Migration
import NIOCore
import NIOPosix
import Runtime
import ScheduledBackups
import ServerConfiguration
import Synchronization
import TLS
import WriteAheadLog

/// One server in this process: makes ready what the operating system gives, starts it, says where it
/// listens, and waits for the signal that ends it.
struct ServerProcess: Sendable {
    let settings: ServeSettings
    let personality: Personality
    let log: Reporter
    /// What `log` writes to.
    let output: Log

    /// The exit code: 0 after SIGTERM or SIGINT, 1 when the server could not start or not go on.
    func run() -> Int32 {
        // Before the first thread, which would not have the mask. SIGUSR1 is the backtracer's.
        let failure = SIGUSR2
        let reloads: [@Sendable () -> Void] = settings.frontends.compactMap(\.reloadConfiguration)
        let auditFile: AuditFileWriter?
        do {
            auditFile = try settings.history.auditLogPath.map {
                try AuditFileWriter(path: $0, dataDirectory: settings.server.dataDirectory, log: log)
            }
        } catch {
            log(.fatal, "\(error)")
            return 1
        }
        let signals = Signals([SIGTERM, SIGINT, failure]) { [log, output] in
            output.reopenFiles()
            auditFile?.reopen()
            guard reloads.isEmpty else {
                log(.info, "received SIGHUP and reopened the log files; reloading the configuration")
                for reload in reloads { reload() }
                return
            }
            log(
                .info,
                "received SIGHUP and reopened the log files. Certificates are reloaded when their files change; "
                    + "other settings need a restart.")
        }
        prepareProcess()
        let start: ContinuousClock.Instant = .now

        // The first line, so that a log says what wrote it.
        log(
            .info,
            "starting \(Versions.line, as: "version") as \(settings.server.name, as: "name") with data in "
                + "\(settings.server.dataDirectory, as: "data-dir")")
        for notice in settings.notices { log(.warning, LogLine(notice)) }
        var options = settings.server
        options.log = output.write
        let backups: BackupState = settings.backups?.makeState() ?? BackupState()
        let archive: ArchiveQueue? = settings.backups?.archiveInterval ?? .zero > .zero ? ArchiveQueue() : nil
        options.archive = archive?.add
        let authorizer: ClusterAuthorizer = makeAuthorizer(auditFile: auditFile)
        options.peerAccess = settings.makePeerAccessPolicy(personality, authorizer)
        let follower: MigrationFollower = MigrationFollower()
        options.processMetrics = { [frontends = options.processMetrics] in
            CertificateMetrics.current() + backups.metrics + follower.metrics + authorizer.traffic.metrics
                + frontends()
        }
        let rejoins: Atomic<Bool> = Atomic(false)
        options.failed = { [log] message in
            if shouldRejoin(after: message) {
                rejoins.store(true, ordering: .releasing)
            } else if message != Server.newDiskIDReason {
                log(.fatal, LogLine(message))
            }
            kill(getpid(), failure)
        }
        let hasLeft: Atomic<Bool> = Atomic(false)
        options.left = {
            hasLeft.store(true, ordering: .releasing)
            kill(getpid(), SIGTERM)
        }
        let repairSignal: Mutex<Int32?> = Mutex(nil)
        options.waitDuringStoreRepair = { milliseconds in
            guard let signal = signals.wait(milliseconds: milliseconds) else { return true }
            repairSignal.withLock { $0 = signal }
            return false
        }
        do {
            options.peerEncryption = try settings.makePeerEncryption { [log] in log(.warning, LogLine($0)) }
            if let quorum: QuorumProtection = settings.zooKeeperFrontend?.quorum {
                options.peerEncryption = options.peerEncryption.map {
                    quorum.protect($0) { [log] in log(.warning, LogLine($0)) }
                }
            }
            options.isInTLSTransition = settings.acceptsPlaintextPeers
        } catch {
            log(.fatal, "\(error)")
            return 1
        }
        do {
            let limiter = try settings.resourceLimits.install { [log] in log(.warning, LogLine($0)) }
            options.peerConnectionLimit = limiter.peerConnectionLimit
        } catch {
            log(.fatal, LogLine(error.message))
            return 1
        }
        settings.allowHostNames()
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: clientLoops)
        func wait<R: Sendable>(for body: @escaping @Sendable () async throws -> R) throws -> R {
            try loops.any().makeFutureWithTask(body).wait()
        }
        let doors: FrontDoors
        let admin: AdminListeners
        let console: ConsoleListener
        do {
            console = try wait { [settings, log] in
                try await ConsoleListener(settings.console, for: settings.frontends, on: loops) {
                    log(.warning, LogLine($0))
                }
            }
            admin = try wait { [settings, log] in
                try await AdminListeners(settings.admin, authorizer: authorizer, on: loops) {
                    log(.warning, LogLine($0))
                }
            }
            doors = try wait {
                [frontends = frontends(securedBy: authorizer, console: console.console), log] in
                try await FrontDoors.listen(frontends, on: loops) { log(.warning, LogLine($0)) }
            }
        } catch {
            log(.fatal, "\(error)")
            return 1
        }
        let server: Server
        do {
            // A survivor that has set its data aside must not import another product's old files again.
            let isRecovering: Bool = try RecoveryOrder.follow(&options, log)
            for var frontend in settings.frontends where !isRecovering {
                frontend.logEvents(to: { [log] (event: String) in log(.info, LogLine(event)) })
                try frontend.inherit(options) { log(.warning, LogLine($0)) }
            }
            if options.join != nil || listMayNameClientAgents, !DataDirectory.isClaimed(options.dataDirectory)
            {
                try wait { try await doors.openDuringClusterSearch() }
            }
            if let signal = try waitForPlace(&options, signals) {
                log(.info, "stopping on signal \(signal, as: "signal")")
                try? wait { await doors.close() }
                return 0
            }
            server = try Server.start(options)
            settings.membership?.use(server)
        } catch {
            try? wait { await doors.close() }
            if let signal = repairSignal.withLock({ $0 }) {
                log(.info, "stopping on signal \(signal, as: "signal")")
                return 0
            }
            log(.fatal, "cannot start: \(error, as: "error")")
            return 1
        }
        let listeners: @Sendable () -> [ListenerSummary] = {
            doors.summaries(of: server) + admin.summaries(of: server)
                + console.summaries(isSecured: authorizer.isAnyAPISecured(server))
        }
        let host: ServerAdminHost = ServerAdminHost(
            server: server, doors: doors, backups: backups, backupDirectory: settings.backups?.directory,
            consul: settings.frontends.lazy.compactMap { ($0 as? ConsulFrontend)?.server }.first ?? .init(),
            zookeeper: settings.frontends.lazy.compactMap { ($0 as? ZooKeeperFrontend)?.server }.first
                ?? .init()
        ) {
            listeners() + peerListeners(of: server)
        }
        var scheduler: BackupScheduler?
        var signal: Int32?
        func open(waitingForCluster: Bool) -> Bool {
            do {
                if !waitingForCluster {
                    try wait {
                        try await admin.open(host, with: console, on: loops) { log(.warning, LogLine($0)) }
                    }
                }
                signal = waitUntilMeasured(server, signals)
                try wait {
                    try await doors.open(waitingForCluster: waitingForCluster, server, on: loops.any())
                }
            } catch {
                log(.fatal, "cannot accept clients: \(reason(of: error), as: "error")")
                server.stop()
                return false
            }
            return true
        }
        auditFile?.prepare(server)
        guard open(waitingForCluster: false) else { return 1 }
        follower.start(on: server, consul: host.consul, quorum: host.zookeeper.sourceQuorum, log: log)
        signal = signal ?? waitUntilPublished(server, signals, for: Self.doorPatience)
        if signal == nil {
            guard open(waitingForCluster: true) else { return 1 }
            logListeners(listeners() + peerListeners(of: server))
            announce(
                doors.welcomes + [console.welcome].compactMap(\.self),
                onStandardOutput: auditFile?.usesStandardOutput != true)
            signal = signal ?? waitUntilPublished(server, signals, for: nil)
        }
        if signal == nil {
            auditFile?.start(server)
            for line in personality.readiness(name: settings.server.name) { log(.info, line) }
            noteStrangers(among: server.status.members)
            Supervisor.tell(.ready)
            scheduler = settings.backups.map { BackupScheduler($0, of: server, state: backups, log: log) }
            scheduler?.start(archiving: archive)
            let tuning = Task { await AllocatorTuning.follow(server) }
            signal = signals.wait()
            tuning.cancel()
        }
        scheduler?.stop()
        follower.stop()
        let restarts: Bool = signal == failure && (server.hasDamagedStore || server.hasNewDiskID)
        if restarts, options.control.isRecovering {
            log(.warning, "restarting to complete the recovery")
        } else if restarts {
            log(
                .warning, server.hasNewDiskID ? "restarting without a vote" : "restarting to repair the store"
            )
        } else if signal == failure, rejoins.load(ordering: .acquiring) {
            log(
                .warning,
                "this observer was removed from the ensemble; restarting to wait until it is added again")
        } else {
            log(
                .info,
                signal == failure
                    ? "stopping after a fatal error" : "stopping on signal \(signal!, as: "signal")"
            )
            Supervisor.tell(.stopping)
        }
        if signal != failure {
            leaveIfConfigured(after: signal)
            signals.release()
            let limit: Duration = hasLeft.load(ordering: .acquiring) ? Self.drainAfterLeaving : drainLimit
            try? wait {
                async let isHandedOver: Void = server.handOver()
                async let isAdminDrained: Void = admin.drain(limit: limit)
                await doors.drain(limit: limit)
                await isAdminDrained
                await isHandedOver
            }
        }
        try? wait {
            await console.close()
            await admin.close()
            await doors.close()
        }
        server.adminRelay.serve(nil)
        if signal != failure { auditFile?.stop() }
        server.stop()
        if let scheduler { try? wait { await scheduler.finishArchive() } }
        try? loops.syncShutdownGracefully()
        if restarts { return restart(to: "repair its store", startedAt: start, signals) }
        if signal == failure, rejoins.load(ordering: .acquiring) { return rejoin(startedAt: start, signals) }
        return signal == failure ? 1 : 0
    }

    /// Every request that has arrived is answered by then, well or not: this is the time that requests have.
    private var drainLimit: Duration {
        .nanoseconds(Int64(settings.server.limits.requestTimeout.nanoseconds))
    }

    /// A member that has left can only send the responses that it has. The Consul sessions of its node are over, and
    /// their clients must learn that well within the lock-delay.
    private static let drainAfterLeaving: Duration = .seconds(1)

    /// As etcd does, a server opens its doors when there is a leader and the cluster knows what clients are told about
    /// it; but not later than after some seconds, so that a member without a quorum can be asked what it lacks. It says that
    /// it is ready only when both hold.
    private static let doorPatience = Duration.seconds(5)

    /// Keeps clients out while a quota would miss the data in the store. Returns a signal that came meanwhile.
    private func waitUntilMeasured(_ server: Server, _ signals: Signals) -> Int32? {
        guard server.options.control.awaitsUsage else { return nil }
        log(.info, "measuring the store for its quotas before accepting clients")
        while server.options.control.awaitsUsage {
            if let signal: Int32 = signals.wait(milliseconds: 20) { return signal }
        }
        return nil
    }

    /// - Parameter limit: nil for as long as it takes.
    /// - Returns: a signal that came meanwhile.
    private func waitUntilPublished(_ server: Server, _ signals: Signals, for limit: Duration?) -> Int32? {
        let start = ContinuousClock.now
        let catchUp: CatchUpCheck? = limit == nil ? CatchUpCheck(of: server) : nil
        while limit.map({ ContinuousClock.now - start < $0 }) ?? true {
            let hasCaughtUp: Bool = catchUp?.poll() ?? true
            let status = server.status
            let isKnown =
                settings.server.advertiseClientURLs.isEmpty
                || status.members.contains { $0.id == status.memberID && !$0.clientURLs.isEmpty }
            // A member without its vote accepts connections, but is not ready. One that is behind may be
            // looking at an outdated configuration.
            let mayLackVote: Bool = !hasCaughtUp || status.membersWithoutVote.contains(status.memberID)
            let awaitsVote: Bool = limit == nil && (mayLackVote || status.isRepairingWAL)
            if status.leaderID != 0, isKnown, !awaitsVote, !server.options.control.awaitsUsage {
                // A server that has failed during its start still has a status, but must not say that it serves.
                return signals.wait(milliseconds: 0)
            }
            if let signal = signals.wait(milliseconds: limit == nil ? 20 : 5) { return signal }
        }
        return nil
    }

    /// Event loops for clients. One carries more than the rest of the server on two cores can take in, and
    /// the fewer there are, the more requests it hands over at a time.
    private var clientLoops: Int { max(1, min(4, System.coreCount / 2)) }

    private func prepareProcess() {
        Glibc.signal(SIGPIPE, SIG_IGN)
        MemoryFaults.install()
        // Reads that are too large for the event loops share these, so that a few do not wait for each other.
        NIOSingletons.blockingPoolThreadCountSuggestion = max(4, System.coreCount)
    }

    private func announce(_ welcomes: [Welcome], onStandardOutput: Bool) {
        let peers: LogLine =
            "peers on \(settings.server.listenPeerURLs.joined(separator: ", "), as: "peer-urls")"
        if let unnamed = welcomes.first(where: \.isUnnamedInLog) {
            log(.info, "serving clients on \(unnamed.address, as: "client-urls"), " + peers)
        } else {
            log(.info, "serving " + peers)
        }
        for welcome in welcomes where !welcome.isUnnamedInLog {
            log(.info, "serving \(welcome.clients, as: "clients") on \(welcome.address, as: "address")")
        }
        // Who starts an etcd reads its log and nothing else.
        guard personality != .etcd, onStandardOutput else { return }
        for welcome in welcomes {
            writeAll(
                "Synod \(Versions.synod) serves \(welcome.clients) on \(welcome.address); data in "
                    + settings.server.dataDirectory + "\n", to: 1)
            if let example = welcome.example { writeAll("Try: \(example)\n", to: 1) }
        }
    }
}
