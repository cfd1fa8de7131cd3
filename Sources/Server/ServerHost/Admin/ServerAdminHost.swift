import AdminAPI
import Automata
import ChubbyProtocol
import CommandSupport
import ConsulDialect
import Coordination
import Glibc
import Lifecycle
import Migration
import NIOPosix
import Runtime
import ScheduledBackups
import ServerConfiguration
import ZooKeeperDialect

/// Gives the admin API what it needs from this process.
struct ServerAdminHost: AdminHost {
    let server: Server
    let doors: FrontDoors
    let backups: BackupState
    let backupDirectory: String?
    let consul: ConsulSettings
    let zookeeper: ZooKeeperSettings
    var changeable: ChangeableSettings?
    /// All listeners of the process, as its startup log lists them.
    let listeners: @Sendable () -> [ListenerSummary]

    var configuration: MemberConfiguration {
        let options: ServerOptions = server.options
        var configuration = MemberConfiguration()
        configuration.release = Versions.synod
        configuration.dataDirectory = Self.absolute(options.dataDirectory)
        configuration.freeDiskBytes = DiskSpace(at: options.dataDirectory)?.freeBytes
        configuration.usesFsync = options.synchronises
        if case .off = options.autoCompaction {} else { configuration.compactsAutomatically = true }
        configuration.openListeners = listeners().filter { $0.name != "metrics" && $0.isExposed }.map {
            ($0.name, $0.address)
        }
        let chubby: [ListenerSummary] = doors.summaries(of: server).filter { $0.name == "chubby" }
        configuration.servesChubby = !chubby.isEmpty
        configuration.servesChubbyRemotely = chubby.contains { !$0.isLocal }
        configuration.backupFailure = backups.failure
        configuration.trialRestoreFailure = backups.trialFailure
        configuration.backupBeforeLoss = backups.backupBeforeLoss
        configuration.conflicts = server.conflicts.map(Self.describe)
        configuration.archiveFailure = backups.archiveFailure
        configuration.archiveStartUnixSeconds = backups.archiveStartUnixSeconds
        configuration.backsUpIntoDataDirectory =
            backupDirectory.map { (Self.absolute($0) + "/").hasPrefix(configuration.dataDirectory + "/") }
            ?? false
        configuration.historyBytes = options.historyRetention?.bytes ?? 0
        configuration.unixSeconds = time(nil)
        return configuration
    }

    var servedAPIs: [String] { doors.summaries(of: server).map(\.name) }

    private static func describe(_ conflict: Conflict) -> ConflictingServer {
        let kind: ConflictingServer.Kind =
            switch conflict.kind {
            case .split: .split
            case .outnumbered: .outnumbered
            case .staleServer: .stale
            }
        return ConflictingServer(kind, label: conflict.server, address: conflict.address)
    }

    private static func absolute(_ path: String) -> String {
        guard let resolved: UnsafeMutablePointer<CChar> = realpath(path, nil) else { return path }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    func relay(_ request: [UInt8], to member: UInt64, timeoutSeconds: Int64) async throws -> [UInt8] {
        try await server.relay(request, to: ProcessID(member), within: .seconds(timeoutSeconds))
    }

    func awaitHeartbeat(of member: UInt64) async -> Bool {
        await server.awaitHeartbeat(of: ProcessID(member))
    }

    func release(of member: UInt64) -> String? { server.release(of: ProcessID(member))?.description }

    func cellWaits() async -> CellWaits { await doors.cellWaits() }

    func restore(_ writes: [CellRestoration], for client: ClientLabel) async -> [CellRefusal?] {
        await doors.restore(writes, for: client)
    }

    func check(_ request: MigrationCheckRequest) async throws -> (findings: [Finding], notes: [String]) {
        try await onOwnThread {
            MigrationCheck(request, on: server, consul: consul, zookeeper: zookeeper).run()
        }
    }

    func leave() async throws { try await NIOThreadPool.singleton.runIfActive { try server.leave() } }

    func stopForPromotedStandby(at address: String) { server.stopForPromotedStandby(at: address) }

    var logPosition: LogPosition? { server.options.control.logPosition }

    func recover(joining urls: [String]) async throws {
        try await NIOThreadPool.singleton.runIfActive {
            try Rejoining.order(joining: urls, for: server.options)
        }
    }

    func flagValue(of key: ClusterSettings.Key) -> String? {
        if key == .clusterSize, let size: Int = try? changeable?.configuredSize(), size > 0 {
            return "\(size)"
        }
        return key.name.flatMap { changeable?.flags.given[$0] }
    }

    func objection(toSetting key: ClusterSettings.Key, to value: String) -> String? {
        var trial: ChangeableSettings? = changeable
        do { try trial?.set(key, to: value) } catch { return String(error.message.trimmingPrefix("--")) }
        guard let priorities: [AutopilotSettings.Priority] = trial?.autopilot.priorities, !priorities.isEmpty
        else { return nil }
        let names: [String] = server.status.members.map(\.name).sorted()
        return priorities.contains { names.contains(where: $0.matches) }
            ? nil
            : "leader-priorities: no item matches a member; the members are \(names.joined(separator: ", "))"
    }

    func setLogLevel(_ name: String) -> Bool {
        guard let level = ServerOptions.LogLevel(flag: name) else { return false }
        server.options.logThreshold.level = level
        return true
    }
}
