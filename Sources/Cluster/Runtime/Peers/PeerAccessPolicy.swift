import Coordination
import NIOCore

/// What the runtime cannot know by itself to decide who may use the peer port. `PeerAuthenticator` has the rule.
package struct PeerAccessPolicy: Sendable {
    /// What the other side of an accepted connection has presented.
    package enum Credentials: Sendable, Equatable {
        case none
        /// Credentials that only the servers of this cluster have.
        case ofMember
        /// A trusted certificate with this name, which may belong to an application.
        case otherCertificate(String)
    }

    /// Whether the port is for members only. It may read the store, and is called on the peers' event loop.
    var isRestricted: @Sendable (any CoordinationService) -> Bool
    /// Whether an ACL hides stored data from anonymous clients, which restricts the port too. It scans the store, so it is
    /// not called on an event loop.
    var holdsRestrictedData: @Sendable (any CoordinationService) -> Bool
    /// Called on the channel's event loop.
    var credentials: @Sendable (_ channel: any Channel, _ memberHosts: [String]) -> Credentials
    /// Whether only servers with credentials take part in a bootstrap by `JoinOptions`.
    var bootstrapNeedsCredentials: Bool

    package init(
        isRestricted: @escaping @Sendable (any CoordinationService) -> Bool,
        holdsRestrictedData: @escaping @Sendable (any CoordinationService) -> Bool,
        credentials: @escaping @Sendable (any Channel, [String]) -> Credentials,
        bootstrapNeedsCredentials: Bool
    ) {
        self.isRestricted = isRestricted
        self.holdsRestrictedData = holdsRestrictedData
        self.credentials = credentials
        self.bootstrapNeedsCredentials = bootstrapNeedsCredentials
    }
}
