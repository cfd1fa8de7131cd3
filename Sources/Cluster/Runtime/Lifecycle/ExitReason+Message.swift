import Lifecycle

extension ExitReason {
    /// The cause and the remedy, for the server log. No remedy may destroy data of which there could be no other copy.
    package func message(directory: String) -> String {
        switch self {
        case .left:
            """
            the member in \(directory) has left its cluster with synod leave. To join as a new member, delete that \
            directory and start the server with --join
            """
        // Scripts of container images look for its first words.
        case .removed:
            """
            the member has been permanently removed from the cluster; to rejoin, add it as a new member and start it \
            with an empty data directory and --initial-cluster-state=existing. With --join or Consul's retry_join, it is \
            enough to empty the data directory
            """
        case .duplicate(let evidence):
            """
            another process is already running as this member (\(evidence)), so \(directory) is a duplicate. To add a \
            server, start it with an empty data directory and a name of its own. To use this directory instead, stop the \
            other process for good and delete \(directory)/\(LifecycleFiles.duplicate)
            """
        case .replaced(let replacement):
            """
            \(replacement.cause): \(replacement.evidence). \(directory) may hold writes that the other cluster lacks; save \
            them with synod backup FILE --stale --data-dir=\(directory). To join the other cluster, then move that \
            directory and any --wal-dir aside, and start the server with --join. To keep this cluster instead, stop the \
            other one for good and delete \(directory)/\(LifecycleFiles.replaced). See docs/operations/lifecycle.md
            """
        case .newDiskID: "this member must restart with a new disk ID"
        case .recovery: "this member must restart to complete the recovery"
        case .steppingAside: "this member has no quorum, and another cluster in its place has one"
        case .failure(let text): text
        }
    }
}

extension Replacement {
    fileprivate var cause: String {
        switch kind {
        case .accident:
            "this member belongs to a second cluster, which was bootstrapped by wiped members of a running cluster"
        case .recovery: "this member's cluster has been replaced by the one that synod admin recover made"
        case .promotion: "this member's cluster has been replaced by its promoted standby"
        }
    }
}
