import Glibc
import NIOCore

/// An upstream DNS server as the configuration names it: by an IP address or a host name, with an optional port.
package struct RecursorAddress: Hashable, Sendable {
    package struct Unresolved: Error, CustomStringConvertible {
        let host: String

        package var description: String {
            "cannot resolve the DNS recursor \(host); check the name, or use an IP address"
        }
    }

    private static let defaultPort: Int = 53
    private static let maxNameBytes: Int = 253

    let host: String
    let port: Int

    /// Parses `HOST`, `HOST:PORT`, `IPv6` or `[IPv6]:PORT`. It looks nothing up.
    package init?(_ text: String) {
        var (host, port): (Substring, Int) = (text[...], Self.defaultPort)
        if let colon: String.Index = text.lastIndex(of: ":"),
            text.hasPrefix("[") ? text[..<colon].last == "]" : text.firstIndex(of: ":") == colon
        {
            host = text[..<colon]
            port = Int(text[text.index(after: colon)...]) ?? 0
        }
        self.host = String(host.drop { $0 == "[" }.prefix { $0 != "]" })
        self.port = port
        guard (1...65_535).contains(port), literal != nil || Self.isHostName(host) else { return nil }
    }

    /// Looks a host name up, which blocks. Like Consul, it prefers an IPv4 address.
    package func resolve() throws(Unresolved) -> SocketAddress {
        if let literal { return literal }
        var hints: addrinfo = addrinfo()
        hints.ai_family = AF_INET
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, "\(port)", &hints, &found) == 0, let found else {
            do { return try SocketAddress.makeAddressResolvingHost(host, port: port) } catch {
                throw Unresolved(host: host)
            }
        }
        defer { freeaddrinfo(found) }
        return SocketAddress(UnsafeRawPointer(found.pointee.ai_addr).load(as: sockaddr_in.self), host: host)
    }

    private var literal: SocketAddress? { try? SocketAddress(ipAddress: host, port: port) }

    /// A name whose last label is a number is a mistyped IPv4 address.
    private static func isHostName(_ text: Substring) -> Bool {
        text.utf8.count <= maxNameBytes && text.wholeMatch(of: #/([A-Za-z0-9_-]{1,63}(\.|$))+/#) != nil
            && text.split(separator: ".").last?.allSatisfy(\.isNumber) == false
    }
}
