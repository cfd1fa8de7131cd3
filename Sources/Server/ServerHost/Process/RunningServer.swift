import CommandSupport
import ConsulDialect
import Glibc
import Lifecycle
import Migration
import NIOCore
import NIOPosix
import Runtime
import ScheduledBackups
import ServerConfiguration

/// Opens the listeners of a started server as its `Readiness` allows, and closes them in the end.
struct RunningServer {
    private typealias Interruption = ServerProcess.Interruption

    /// A member that has left can only send the responses that it has. The Consul sessions of its node are over, and
    /// their clients must learn that well within the lock-delay.
    private static let drainAfterLeaving: Duration = .seconds(1)

    private let server: Server
    private let process: ServerProcess
    private let parts: ProcessParts
    private let listeners: ProcessListeners
    private var scheduler: BackupScheduler?

    init(_ server: Server, of process: ServerProcess, _ parts: ProcessParts, _ listeners: ProcessListeners) {
        (self.server, self.process, self.parts, self.listeners) = (server, process, parts, listeners)
    }

    private var settings: ServeSettings { process.settings }
    private var log: Reporter { process.log }

    // MARK: Serving

    /// Returns when the server is to stop.
    mutating func serve() -> ServerProcess.Interruption {
        let host: ServerAdminHost = makeAdminHost()
        parts.auditFile?.prepare(server)
        do {
            try parts.wait { [parts, listeners, process] in
                try await listeners.admin.open(
                    host, with: listeners.console, on: parts.loops, notice: process.warn)
            }
            if parts.control.awaitsUsage {
                log(.info, "measuring the store for its quotas before accepting clients")
            }
            try openDoors(at: .listening)
            try wait(for: .waitingForLeader)
            listeners.doors.admitClients()
            parts.follower.start(
                on: server, consul: host.consul, quorum: host.zookeeper.sourceQuorum, log: log)
            try openDoors(at: .serving)
            process.logListeners(host.listeners())
            announce(listeners.doors.welcomes + [listeners.console.welcome].compactMap(\.self))
            try wait(for: .ready)
        } catch {
            return error as? Interruption ?? .exit(.failure("cannot accept clients: \(reason(of: error))"))
        }
        parts.auditFile?.start(server)
        for line: LogLine in process.personality.readiness(name: settings.server.name) { log(.info, line) }
        process.noteStrangers(among: server.status.members)
        Supervisor.tell(.ready)
        scheduler = settings.backups.map { BackupScheduler($0, of: server, state: parts.backups, log: log) }
        scheduler?.start(archiving: parts.archive)
        let tuning = Task { [server] in await AllocatorTuning.follow(server) }
        defer { tuning.cancel() }
        return parts.interruption(by: parts.signals.wait())
    }

    private func openDoors(at stage: Readiness) throws {
        try wait(for: stage)
        try parts.wait { [parts, listeners, server] in
            try await listeners.doors.open(
                waitingForCluster: stage == .serving, server, on: parts.loops.any())
        }
    }

    /// Throws an `Interruption`.
    private func wait(for stage: Readiness) throws {
        let catchUp = CatchUpCheck(of: server)
        var isRefusing: Bool = false
        while true {
            let readiness: Readiness = server.readiness(hasCaughtUp: catchUp.poll())
            if isRefusing != (readiness == .aside) {
                isRefusing.toggle()
                try parts.wait { [listeners, isRefusing] in try await listeners.doors.setRefusing(isRefusing)
                }
            }
            // A server that has failed during its start still has a status, but must not say that it serves.
            let pause: Int = readiness >= stage ? 0 : readiness == .aside || stage == .ready ? 20 : 5
            if let interruption: Interruption = parts.interruption(withinMilliseconds: pause) {
                throw interruption
            }
            if readiness >= stage { return }
        }
    }

    private func makeAdminHost() -> ServerAdminHost {
        ServerAdminHost(
            server: server, doors: listeners.doors, backups: parts.backups,
            backupDirectory: settings.backups?.directory,
            consul: settings.frontends.lazy.compactMap { ($0 as? ConsulFrontend)?.server }.first ?? .init(),
            zookeeper: settings.zooKeeperFrontend?.server ?? .init()
        ) { [server, process, parts, listeners] in
            listeners.doors.summaries(of: server) + listeners.admin.summaries(of: server)
                + listeners.console.summaries(isSecured: parts.authorizer.isAnyAPISecured(server))
                + process.peerListeners(of: server)
        }
    }

    private func announce(_ welcomes: [Welcome]) {
        let peers: LogLine =
            "peers on \(settings.server.listenPeerURLs.joined(separator: ", "), as: "peer-urls")"
        if let unnamed: Welcome = welcomes.first(where: \.isUnnamedInLog) {
            log(.info, "serving clients on \(unnamed.address, as: "client-urls"), " + peers)
        } else {
            log(.info, "serving " + peers)
        }
        for welcome: Welcome in welcomes where !welcome.isUnnamedInLog {
            log(.info, "serving \(welcome.clients, as: "clients") on \(welcome.address, as: "address")")
        }
        // An operator of etcd reads its log and nothing else.
        guard process.personality != .etcd, parts.auditFile?.usesStandardOutput != true else { return }
        let greetings: [String] = welcomes.map { (welcome: Welcome) in
            "Synod \(Versions.synod) serves \(welcome.clients) on \(welcome.address); data in "
                + settings.server.dataDirectory + "\n" + (welcome.example.map { "Try: \($0)\n" } ?? "")
        }
        // The log has its own thread, and often shares a terminal with the standard output.
        process.output.flush()
        writeAll(greetings.joined(), to: 1)
    }

    // MARK: Stopping

    /// Returns what the process does next.
    func stop(after interruption: ServerProcess.Interruption) -> ExitReason.Sequel {
        let sequel: ExitReason.Sequel = logSequel(of: interruption)
        let isOrderly: Bool = sequel == .exit(code: 0)
        scheduler?.stop()
        parts.follower.stop()
        if case .exit = sequel { Supervisor.tell(.stopping) }
        if case .signal(let signal) = interruption { process.leaveIfConfigured(after: signal) }
        if isOrderly { drain() }
        try? parts.wait { [listeners] in
            await listeners.console.close()
            await listeners.admin.close()
            await listeners.doors.close()
        }
        server.adminRelay.serve(nil)
        if isOrderly { parts.auditFile?.stop() }
        server.stop()
        if let scheduler { try? parts.wait { await scheduler.finishArchive() } }
        try? parts.loops.syncShutdownGracefully()
        return sequel
    }

    private func logSequel(of interruption: Interruption) -> ExitReason.Sequel {
        guard case .exit(let reason) = interruption else {
            if case .signal(let signal) = interruption {
                log(.info, "stopping on signal \(signal, as: "signal")")
            }
            return .exit(code: 0)
        }
        let sequel: ExitReason.Sequel = reason.sequel(
            isStoreDamaged: server.hasDamagedStore,
            rejoinsAfterRemoval: reason == .removed && settings.rejoinsAfterRemoval?() == true)
        switch reason {
        case .left: break
        case .newDiskID: log(.warning, "restarting without a vote")
        case .recovery: log(.warning, "restarting to complete the recovery")
        case .steppingAside: log(.warning, "restarting to keep the clients out")
        case .removed where sequel == .rejoin:
            log(
                .warning,
                "this observer was removed from the ensemble; restarting to wait until it is added again")
        case .removed, .duplicate, .replaced, .failure:
            log(.fatal, LogLine(reason.message(directory: settings.server.dataDirectory)))
            if sequel == .restart {
                log(.warning, "restarting to repair the store")
            } else {
                log(.info, "stopping after a fatal error")
            }
        }
        return sequel
    }

    /// Answers every request that has arrived, well or not. A second signal ends the process at once.
    private func drain() {
        parts.signals.release()
        let limit: Duration =
            parts.control.exitReason == .left
            ? Self.drainAfterLeaving : .nanoseconds(Int64(settings.server.limits.requestTimeout.nanoseconds))
        try? parts.wait { [server, listeners] in
            async let isHandedOver: Void = server.handOver()
            async let isAdminDrained: Void = listeners.admin.drain(limit: limit)
            await listeners.doors.drain(limit: limit)
            await isAdminDrained
            await isHandedOver
        }
    }
}
