import Coordination
import Glibc
import Listening
import NIOCore

/// Where a client's connection comes from. One instance serves all requests of the connection.
package final class ClientOrigin: Sendable {
    /// The address, without a principal.
    package let label: ClientLabel
    /// Whether the connection is encrypted. If its listener demands certificates, the client has shown one.
    package let isEncrypted: Bool
    /// The user ID of a client on a Unix socket, if that is root or the server's own user. Such a process can
    /// read the data directory and signal the server, so it counts as an administrator.
    package let localAdministrator: uid_t?

    package static let unknown = ClientOrigin(of: nil, isEncrypted: false)

    /// Call this on the channel's event loop.
    package init(of channel: (any Channel)?, isEncrypted: Bool) {
        let relayed: RelayedConnection? = channel.flatMap(RelayedConnection.of)
        let address: SocketAddress? = relayed == nil ? channel?.remoteAddress : relayed?.remoteAddress
        label = ClientLabel(address: address.map { $0.ipAddress ?? "a Unix socket" } ?? "an unknown address")
        self.isEncrypted = isEncrypted
        let user: uid_t? = (relayed?.client ?? channel).flatMap(Self.peerUser)
        localAdministrator = user == 0 || user == geteuid() ? user : nil
    }

    package var address: String { label.address }

    /// The layout of Linux's `struct ucred`.
    private struct PeerCredentials: Sendable {
        let process: pid_t
        let user: uid_t
        let group: gid_t
    }

    private static func peerUser(of channel: any Channel) -> uid_t? {
        guard case .unixDomainSocket? = channel.localAddress,
            let socket = channel as? any SocketOptionProvider
        else { return nil }
        let credentials: EventLoopFuture<PeerCredentials> = socket.unsafeGetSocketOption(
            level: SocketOptionLevel(SOL_SOCKET), name: SocketOptionName(SO_PEERCRED))
        // On the channel's event loop the future is already complete, so the callback runs at once.
        var user: uid_t?
        // A server's own Consul agent sends requests through a socket pair of this process, which has no
        // name. Its credentials are the server's own and say nothing about the client.
        let isNamed: Bool = channel.localAddress?.pathname?.isEmpty == false
        credentials.assumeIsolated().whenSuccess { if isNamed || $0.process != getpid() { user = $0.user } }
        return user
    }
}
