/// Why a server stops without a signal.
package enum ExitReason: Hashable, Sendable {
    /// The member has left its cluster at the operator's request.
    case left
    case removed
    /// Another process runs as this member.
    case duplicate(evidence: String)
    case replaced(Replacement)
    /// The member has given up its vote, and continues with a new disk ID.
    case newDiskID
    /// The next start carries out a `RecoveryOrder`.
    case recovery
    /// The next start keeps the clients out; see `Readiness.aside`.
    case steppingAside
    case failure(String)

    /// What the process does once the server has stopped.
    package enum Sequel: Hashable, Sendable {
        case exit(code: Int32)
        case restart
        /// The process moves its data aside, and restarts as a new member.
        case rejoin
    }

    /// - Parameters:
    ///   - isStoreDamaged: whether the next start would repair the store.
    ///   - rejoinsAfterRemoval: whether the settings ask for a removed member to be added again.
    package func sequel(isStoreDamaged: Bool, rejoinsAfterRemoval: Bool) -> Sequel {
        switch self {
        case .left: .exit(code: 0)
        case .removed: rejoinsAfterRemoval ? .rejoin : .exit(code: 1)
        case .duplicate, .replaced: .exit(code: 1)
        case .newDiskID, .recovery, .steppingAside: .restart
        case .failure: isStoreDamaged ? .restart : .exit(code: 1)
        }
    }
}

/// Another cluster has taken the place of this one, which must not serve again.
package struct Replacement: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        /// This cluster was bootstrapped by wiped members of the other one.
        case accident
        /// The other cluster was made by `synod admin recover`.
        case recovery
        /// The other cluster was this one's standby.
        case promotion
    }

    package let kind: Kind
    /// A clause about the other cluster, for the operator.
    package let evidence: String

    package init(_ kind: Kind, evidence: String) { (self.kind, self.evidence) = (kind, evidence) }
}
