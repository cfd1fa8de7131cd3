/// An operation that affects the whole cluster or a whole member, whichever API's port it arrives on.
///
/// A handler that offers one must call `ClusterAuthorizer.authorize` first.
package enum ClusterOperation: String, Sendable {
    case backup = "a backup or snapshot"
    /// It holds only Consul's state.
    case consulSnapshot = "a Consul snapshot"
    case membership = "a membership change"
    case leadership = "a leadership transfer"
    case alarm = "raising or clearing an alarm"
    case compaction = "compaction"
    case defragmentation = "defragmentation"
    case logLevel = "changing the log level"
    case logStream = "streaming the server log"
    /// Reports that name the keys, locks and listeners of all APIs.
    case inspection = "inspecting the cluster"
    case history = "reading the change history"
    case undo = "undoing changes"
    case migration = "a migration"
    /// A request of the attached standby cluster, which presents its own secret.
    case replication = "replication to a standby"
    case shutdown = "stopping a member"
    /// Creates or changes an API's own administrators: etcd's users and roles, or Consul's first token. An
    /// anonymous caller could otherwise make itself an administrator of the other APIs this way.
    case administratorSetup = "setting up an API's administrators"

    /// Whether the caller can reach the data of all APIs with it, at once or as a new member or administrator.
    var exposesAllData: Bool {
        switch self {
        case .backup, .membership, .history, .undo, .replication, .administratorSetup: true
        case .consulSnapshot, .leadership, .alarm, .compaction, .defragmentation, .logLevel, .logStream,
            .inspection, .migration, .shutdown:
            false
        }
    }
}
