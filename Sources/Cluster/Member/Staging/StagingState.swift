import Coordination

/// A member's part in staging: its own commands that wait, and its progress with the one that the cluster has staged.
struct StagingState: Sendable {
    var queue = StagingQueue()
    var progress: StagingProgress?

    /// The API whose writes would make the members start over.
    var heldAccount: SpaceID? { progress?.isProposed == false ? progress?.account : nil }
}
