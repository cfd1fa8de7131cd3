import ChubbyProtocol
import Coordination

/// What the admin API needs from the server process beside its `CoordinationService`. Called on any thread.
package protocol AdminHost: Sendable {
    var configuration: MemberConfiguration { get }
    /// The names of the client APIs that have a listener on this member.
    var servedAPIs: [String] { get }
    /// Sends a request to `AdminServer.serveRelayed` on another member, and returns the response.
    func relay(_ request: [UInt8], to member: UInt64, timeoutSeconds: Int64) async throws -> [UInt8]
    /// Whether another member still sends heartbeats on its established peer connection. It waits for the next one.
    func awaitHeartbeat(of member: UInt64) async -> Bool
    /// The release that another member reported when it last connected.
    func release(of member: UInt64) -> String?
    /// Empty unless this member is the Chubby master.
    func cellWaits() async -> CellWaits
    /// Has the Chubby master make the writes. It returns nil for each one that has succeeded.
    func restore(_ writes: [CellRestoration], for client: ClientLabel) async -> [CellRefusal?]
    /// Asks the source of a migration, which may take as long as reading all of its data.
    func check(_ request: MigrationCheckRequest) async throws -> (findings: [Finding], notes: [String])
    /// Removes this member from the cluster and makes it exit.
    func leave() async throws
    /// Stops this member and the others for good, because the cluster's standby has taken over.
    func stopForPromotedStandby(at address: String)
    /// Nil while the member knows a leader.
    var logPosition: LogPosition? { get }
    /// Restarts the member, which then joins the survivor at these peer URLs, or forces a new cluster if there are none.
    func recover(joining urls: [String]) async throws
    /// What this member uses unless the cluster has the setting.
    func flagValue(of key: ClusterSettings.Key) -> String?
    /// Why the value is invalid; nil if it is valid.
    func objection(toSetting key: ClusterSettings.Key, to value: String) -> String?
    /// Returns false for an unknown level.
    func setLogLevel(_ name: String) -> Bool
}

/// The settings and surroundings of one member, as far as `synod admin doctor` checks them.
package struct MemberConfiguration: Sendable {
    package var release: String = ""
    package var dataDirectory: String = ""
    /// Nil if the file system does not say.
    package var freeDiskBytes: Int?
    package var usesFsync: Bool = true
    package var compactsAutomatically: Bool = false
    /// The listeners that other machines can reach and that ask for no credentials.
    package var openListeners: [(name: String, address: String)] = []
    package var servesChubby: Bool = false
    /// Whether a Chubby listener has an address other than loopback.
    package var servesChubbyRemotely: Bool = false
    /// Why the latest scheduled backup failed; nil if it succeeded.
    package var backupFailure: String?
    /// Why the latest attempt to archive changes failed; nil if it succeeded.
    package var archiveFailure: String?
    /// Why the latest trial restore failed; nil if it succeeded.
    package var trialRestoreFailure: String?
    /// A backup with a higher revision than a later state of this cluster.
    package var backupBeforeLoss: String?
    /// The servers of other clusters that the member has heard from in the last few seconds.
    package var conflicts: [ConflictingServer] = []
    /// When the member began to archive changes; 0 before that.
    package var archiveStartUnixSeconds: Int = 0
    /// Whether the scheduled backups are saved inside the data directory.
    package var backsUpIntoDataDirectory: Bool = false
    package var historyBytes: Int = .max
    package var unixSeconds: Int = 0

    package init() {}

    var recordsHistory: Bool { historyBytes > 0 }

    /// Whether the member's server is running, but in another cluster.
    func isInSeparateCluster(_ member: ServiceMember) -> Bool {
        conflicts.contains { $0.label == "\"\(member.name)\"" || $0.label == member.hexadecimalID }
    }
}
