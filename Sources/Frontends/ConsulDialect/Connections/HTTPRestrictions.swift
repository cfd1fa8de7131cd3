import HTTP
import NIOCore
import NIOHTTP1

/// The settings of Consul's `http_config` block, which servers and client agents apply to every HTTP request.
package struct HTTPRestrictions: Sendable {
    /// A range of IP addresses in CIDR notation.
    package struct Network: Sendable {
        private let address: [UInt8]
        private let prefixBits: Int

        /// Returns nil unless the text has the form `10.0.0.0/8` or `fd00::/8`.
        package init?(_ text: String) {
            let parts = text.split(separator: "/", omittingEmptySubsequences: false)
            guard parts.count == 2, let bits = UInt8(parts[1]),
                let socket = try? SocketAddress(ipAddress: String(parts[0]), port: 0),
                let address = Self.bytes(of: socket), Int(bits) <= 8 * address.count
            else { return nil }
            self.address = address
            prefixBits = Int(bits)
        }

        package func contains(_ socket: SocketAddress) -> Bool {
            guard var other = Self.bytes(of: socket) else { return false }
            // A listener on `::` sees an IPv4 client as `::ffff:a.b.c.d`.
            if address.count == 4, other.starts(with: Self.mappedPrefix) { other.removeFirst(12) }
            return other.count == address.count
                && (0..<prefixBits).allSatisfy { (address[$0 / 8] ^ other[$0 / 8]) & (0x80 >> ($0 % 8)) == 0 }
        }

        private static let mappedPrefix: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF]

        private static func bytes(of socket: SocketAddress) -> [UInt8]? {
            switch socket {
            case .v4(let v4): withUnsafeBytes(of: v4.address.sin_addr) { Array($0) }
            case .v6(let v6): withUnsafeBytes(of: v6.address.sin6_addr) { Array($0) }
            case .unixDomainSocket: nil
            }
        }
    }

    /// Requests whose decoded path starts with one of these get status 403.
    package var blockedPrefixes: [String] = []
    /// Unless this is empty, clients outside these networks may use only GET, HEAD and OPTIONS.
    package var writeNetworks: [Network] = []
    /// Headers that are added to every response. Names and values must be valid in HTTP.
    package var responseHeaders: [(name: String, value: String)] = []

    package init() {}

    /// Admits the web pages that the operator has named in `Access-Control-Allow-Origin`.
    package var browserCheck: BrowserCheck {
        BrowserCheck(
            origins: responseHeaders.filter { $0.name.lowercased() == "access-control-allow-origin" }.map(
                \.value))
    }

    var isEmpty: Bool { blockedPrefixes.isEmpty && writeNetworks.isEmpty && responseHeaders.isEmpty }

    /// Inserts the restrictions in front of the handler that serves the requests, if there are any.
    ///
    /// - Parameter exemption: a secret header that marks the requests which this process sends to itself.
    package func apply(
        to channel: any Channel, before handler: any ChannelHandler, exemption: (name: String, value: String)?
    ) throws {
        guard !isEmpty else { return }
        try channel.pipeline.syncOperations.addHandler(
            HTTPRestrictionHandler(self, exemption: exemption), position: .before(handler))
    }
}

extension HTTPRequestHead {
    /// Whether a request to Consul's HTTP port is for the web console, or is redirected to it.
    package var isForConsulUI: Bool { uri == "/" || uri == "/ui" || uri.hasPrefix("/ui/") }
}
