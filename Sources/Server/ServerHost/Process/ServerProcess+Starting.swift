import CLinux
import CommandSupport
import Endpoints
import Glibc
import LMDBStore
import NIOCore
import NIOPosix
import Runtime
import ScheduledBackups
import ServerConfiguration
import Synchronization
import TLS

// The steps before the server runs.
extension ServerProcess {
    var warn: @Sendable (String) -> Void { { [log] in log(.warning, LogLine($0)) } }

    /// Call it before the first thread is made, which would not have the signal mask.
    func makeParts() throws -> ProcessParts {
        let auditFile: AuditFileWriter? = try settings.history.auditLogPath.map {
            try AuditFileWriter(path: $0, dataDirectory: settings.server.dataDirectory, log: log)
        }
        let signals = Signals([SIGTERM, SIGINT, Self.exitSignal]) { onHangup(auditFile) }
        settings.server.control.signalExit(with: Self.exitSignal)
        Glibc.signal(SIGPIPE, SIG_IGN)
        MemoryFaults.install()
        // Reads that are too large for the event loops share these, so that a few do not wait for each other.
        NIOSingletons.blockingPoolThreadCountSuggestion = max(4, System.coreCount)
        // The first line, so that a log says what wrote it.
        log(
            .info,
            "starting \(Versions.line, as: "version") as \(settings.server.name, as: "name") with data in "
                + "\(settings.server.dataDirectory, as: "data-dir")")
        settings.notices.forEach(warn)
        // The limit on file descriptors is checked before the event loops take theirs.
        let peerLimit: PeerConnectionLimit? = try settings.resourceLimits.install(log: warn)
            .peerConnectionLimit
        return ProcessParts(
            signals: signals, control: settings.server.control, auditFile: auditFile,
            peerConnectionLimit: peerLimit,
            authorizer: makeAuthorizer(auditFile: auditFile),
            backups: settings.backups?.makeState() ?? BackupState(),
            archive: settings.backups?.archiveInterval ?? .zero > .zero ? ArchiveQueue() : nil)
    }

    private func onHangup(_ auditFile: AuditFileWriter?) {
        output.reopenFiles()
        auditFile?.reopen()
        let reloads: [@Sendable () -> Void] = settings.frontends.compactMap(\.reloadConfiguration)
        log(
            .info,
            reloads.isEmpty
                ? "received SIGHUP and reopened the log files. Certificates are reloaded when their files change; other settings need a restart."
                : "received SIGHUP and reopened the log files; reloading the configuration")
        for reload: @Sendable () -> Void in reloads { reload() }
    }

    func makeOptions(_ parts: ProcessParts) throws -> ServerOptions {
        var options: ServerOptions = settings.server
        options.log = output.write
        options.archive = parts.archive?.add
        options.peerAccess = settings.makePeerAccessPolicy(personality, parts.authorizer)
        options.processMetrics = { [frontends = options.processMetrics] in
            CertificateMetrics.current() + parts.backups.metrics + parts.follower.metrics
                + parts.authorizer.traffic.metrics + frontends()
        }
        options.peerEncryption = try settings.makePeerEncryption(notice: warn)
        if let quorum: QuorumProtection = settings.zooKeeperFrontend?.quorum {
            options.peerEncryption = options.peerEncryption.map { quorum.protect($0, notice: warn) }
        }
        options.isInTLSTransition = settings.acceptsPlaintextPeers
        options.peerConnectionLimit = parts.peerConnectionLimit
        settings.allowHostNames()
        return options
    }

    func listen(_ parts: ProcessParts) throws -> ProcessListeners {
        try parts.wait {
            let console = try await ConsoleListener(
                settings.console, for: settings.frontends, on: parts.loops, notice: warn)
            let admin = try await AdminListeners(
                settings.admin, authorizer: parts.authorizer, on: parts.loops, notice: warn)
            let doors: FrontDoors = try await FrontDoors.listen(
                frontends(securedBy: parts.authorizer, console: console.console), on: parts.loops,
                notice: warn)
            return ProcessListeners(doors: doors, admin: admin, console: console)
        }
    }

    /// Throws an `Interruption` if a signal comes while the store is being repaired.
    func startServer(_ options: ServerOptions, _ parts: ProcessParts) throws -> Server {
        let interruption = Mutex<Interruption?>(nil)
        do {
            let server: Server = try Server.start(options) { (milliseconds: Int) in
                guard let found: Interruption = parts.interruption(withinMilliseconds: milliseconds) else {
                    return true
                }
                interruption.withLock { $0 = found }
                return false
            }
            settings.membership?.use(server)
            return server
        } catch {
            throw interruption.withLock { $0 } ?? error
        }
    }
}
