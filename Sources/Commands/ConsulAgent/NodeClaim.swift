import Synchronization

/// Records that another running agent has this agent's node name. This agent must then not change the node.
final class NodeClaim: Sendable {
    private let reason: Mutex<String?> = Mutex(nil)

    /// The message for the log and for clients, or nil if the name is this agent's.
    var conflict: String? {
        get { reason.withLock { $0 } }
        set { reason.withLock { $0 = newValue } }
    }
}
