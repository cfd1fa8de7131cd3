import CommandSupport
import Endpoints
import Migration
import NIOCore
import NIOPosix
import Runtime
import ScheduledBackups

/// What the process creates before its server, and shares with it.
struct ProcessParts: Sendable {
    let signals: Signals
    let control: MemberControl
    let auditFile: AuditFileWriter?
    let peerConnectionLimit: PeerConnectionLimit?
    let authorizer: ClusterAuthorizer
    let backups: BackupState
    let archive: ArchiveQueue?
    let follower = MigrationFollower()
    /// For clients. One loop carries more than the rest of the server on two cores can take in, and the fewer there are, the
    /// more requests each hands over at a time.
    let loops = MultiThreadedEventLoopGroup(numberOfThreads: max(1, min(4, System.coreCount / 2)))

    /// Blocks until `body` has returned.
    func wait<Value: Sendable>(for body: @escaping @Sendable () async throws -> Value) throws -> Value {
        try loops.any().makeFutureWithTask(body).wait()
    }

    /// Returns what has come within that time, if anything has.
    func interruption(withinMilliseconds limit: Int) -> ServerProcess.Interruption? {
        signals.wait(milliseconds: limit).map(interruption(by:))
    }

    func interruption(by signal: Int32) -> ServerProcess.Interruption {
        guard signal == ServerProcess.exitSignal else { return .signal(signal) }
        return .exit(control.exitReason ?? .failure("received signal \(signal)"))
    }
}

/// The addresses of all APIs. They are taken before the member starts, so one that is in use costs the cluster nothing.
struct ProcessListeners: Sendable {
    let doors: FrontDoors
    let admin: AdminListeners
    let console: ConsoleListener
}
