import FileAccess
import Listening
import NIOCore
import NIOHTTP1
import Synchronization
import TextForms

/// Applies the `BrowserPolicy` to the requests of one connection.
///
/// It checks `Host` on plaintext connections to a loopback address. Elsewhere clients use names that the server cannot
/// know, and with TLS a rebound name does not match the certificate.
package struct BrowserCheck {
    private static let configuredNames: Mutex<[String]> = Mutex([])

    /// Adds to the names that all listeners of this process accept. Call it before they accept connections.
    package static func allow(hostNames: [String]) { configuredNames.withLock { $0 += hostNames } }

    /// Whether a `Host` header has an IP address or a name of this server.
    package static func isOwn(host: String) -> Bool { BrowserCheck().policy.isOwn(host: host) }

    package var isEncrypted: Bool
    private let policy: BrowserPolicy
    private let checksHostOnEveryAddress: Bool
    /// Clients repeat their `Host`, which then needs no second look.
    private var acceptedHost: String?

    /// - Parameters:
    ///   - origins: the origins whose pages may use this listener, or `*`.
    ///   - hostNames: further names for this listener, or `*`. If there are any, `Host` is checked on every address.
    package init(origins: [String] = [], hostNames: [String] = [], isEncrypted: Bool = false) {
        self.isEncrypted = isEncrypted
        checksHostOnEveryAddress = !hostNames.isEmpty
        policy = BrowserPolicy(origins: origins) {
            hostNames + Self.configuredNames.withLock { $0 } + MachineNames.all
        }
    }

    /// Takes an inbound event of the connection, from which it learns of a TLS handshake.
    package mutating func note(_ event: Any) {
        if case .done? = event as? ClientListener.Encryption { isEncrypted = true }
    }

    /// Call it on the channel's event loop.
    ///
    /// - Parameter isForPage: whether the request is for the server's own pages, to which other sites may link.
    package mutating func refusal(
        of head: HTTPRequestHead, on channel: any Channel, isForPage: @autoclosure () -> Bool
    ) -> (status: HTTPResponseStatus, reason: String)? {
        var headers = BrowserPolicy.Headers()
        for (name, value) in head.headers { headers.add(name: name, value: value) }
        guard headers.namesPage || headers.host != acceptedHost else { return nil }
        let client: any Channel = RelayedConnection.of(channel)?.client ?? channel
        let checksHost: Bool =
            !isEncrypted
            && (checksHostOnEveryAddress || BrowserPolicy.isLoopback(client.localAddress?.ipAddress ?? ""))
        guard let refusal = policy.refusal(of: headers, checksHost: checksHost, isForPage: isForPage()) else {
            acceptedHost = headers.host
            return nil
        }
        let remedy: String =
            switch refusal {
            case .foreignHost: ", or add the name to --host-whitelist (SYNOD_HOST_WHITELIST)"
            case .foreignPage:
                "; open the address directly, or list the origin in --cors for etcd's API or in "
                    + "http_config.response_headers for Consul's"
            }
        return (HTTPResponseStatus(statusCode: refusal.status), refusal.reason + remedy)
    }
}
