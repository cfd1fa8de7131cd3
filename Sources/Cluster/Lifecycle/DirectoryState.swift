/// What a data directory says about its member's place in a cluster.
package struct DirectoryState: Hashable, Sendable {
    /// Whether the directory belongs to a member.
    package var isClaimed: Bool = false
    /// Nil until the member's cluster is formed.
    package var formation: UInt64?
    package var hasLeft: Bool = false
    /// Whether another process was found to run as this member.
    package var isDuplicate: Bool = false
    package var replacement: ReplacementMark?
    package var order: RecoveryOrder?
    /// Whether a new cluster was forced, and the server has not started without that request since.
    package var wasForced: Bool = false

    package init() {}
}

/// The record of a `Replacement`. It does not apply to a cluster that is forced from the same data later.
package struct ReplacementMark: Hashable, Sendable {
    /// Nil if it cannot be read. The mark then applies to any formation.
    package let formation: UInt64?
    package let replacement: Replacement

    package init(formation: UInt64?, _ replacement: Replacement) {
        (self.formation, self.replacement) = (formation, replacement)
    }
}

/// A survivor's part in `synod admin recover`. It stays in the data directory until the member runs again, so a recovery
/// goes on after a crash at any step. An empty server that finds its cluster restored rejoins in the same way.
package enum RecoveryOrder: Hashable, Sendable {
    /// The member forces a new cluster, which succeeds the former one.
    case force
    /// The member moves its data into that folder, and then has the order `join`.
    case setAside(folder: String, joining: [String])
    /// The member joins the server at these peer URLs.
    case join([String])
}
