/// The one rule by which every HTTP listener keeps out the web pages that a browser has open.
///
/// 1. A request that a page of another origin has caused is refused, unless that origin is listed. The browser reveals
///    the page in `Origin`, and for images, scripts and links in `Sec-Fetch-Site`.
/// 2. A page can also point its own DNS name at this server, and so become its origin (DNS rebinding). Where the
///    listener asks for it, a request is therefore refused unless its `Host` is a name of this server.
///
/// Other clients send neither of the two headers, so only the second rule can refuse them.
package struct BrowserPolicy: Sendable {
    /// The headers of one request that the rule depends on.
    package struct Headers: Sendable {
        package private(set) var host: String?
        private var origin: String?
        private var site: String?
        private var destination: String?

        package init() {}

        /// Every header of every request passes here, so the length of the name decides first.
        package mutating func add(name: String, value: String) {
            switch name.utf8.count {
            case 4 where Self.matches(name, "host"): host = value
            case 6 where Self.matches(name, "origin"): origin = value
            case 14 where Self.matches(name, "sec-fetch-site"): site = value
            case 14 where Self.matches(name, "sec-fetch-dest"): destination = value
            default: break
            }
        }

        package var namesPage: Bool { origin != nil || site != nil }

        private static func matches(_ name: String, _ lowercase: String) -> Bool {
            name.utf8.elementsEqual(lowercase.utf8) { $0 | 0x20 == $1 }
        }

        fileprivate func foreignPage(besides origins: [String], isForPage: Bool, isOwnHost: () -> Bool)
            -> String?
        {
            // Only the browser knows the origin of a page behind a proxy that replaces `Host`. It sends this header
            // over HTTPS and to loopback names alone, which a rebound name is not.
            if site == "same-origin" || origins.contains("*") { return nil }
            guard let origin else {
                let followsLink: Bool = isForPage && destination == "document"
                return site == nil || site == "none" || followsLink ? nil : "another site"
            }
            if origins.contains(origin) { return nil }
            let isSameOrigin: Bool =
                host.map { origin == "http://" + $0 || origin == "https://" + $0 } ?? false
            return site == nil && isSameOrigin && (isForPage || isOwnHost()) ? nil : "the origin \(origin)"
        }
    }

    package enum Refusal: Sendable, Equatable {
        case foreignHost(String)
        /// The text describes where the page comes from.
        case foreignPage(String)

        package var status: Int { if case .foreignHost = self { 421 } else { 403 } }

        package var reason: String {
            switch self {
            case .foreignHost(let host):
                "the Host \(host) is not a name of this server; use an IP address or localhost"
            case .foreignPage(let page): "a web page of \(page) may not use this port"
            }
        }
    }

    /// The origins whose pages may use the listener. `*` stands for all.
    private let origins: [String]
    /// The DNS names of this server, in any case. `*` stands for all. Most requests are decided without them.
    private let hostNames: @Sendable () -> [String]

    package init(origins: [String] = [], hostNames: @escaping @Sendable () -> [String]) {
        (self.origins, self.hostNames) = (origins, hostNames)
    }

    /// - Parameters:
    ///   - checksHost: whether the second rule applies.
    ///   - isForPage: whether the request is for the server's own pages, to which other sites may link.
    package func refusal(of headers: Headers, checksHost: Bool, isForPage: Bool) -> Refusal? {
        let host: String = headers.host ?? ""
        if checksHost, !isOwn(host: host) { return .foreignHost(host) }
        return headers.foreignPage(besides: origins, isForPage: isForPage) { isOwn(host: host) }
            .map(Refusal.foreignPage)
    }

    /// Whether the numeric local address of a connection is a loopback address.
    package static func isLoopback(_ address: String) -> Bool {
        // A listener on `::` sees an IPv4 address as `::ffff:a.b.c.d`.
        address.hasPrefix("127.") || address == "::1" || address.hasPrefix("::ffff:127.")
    }

    /// Whether a `Host` header, with or without a port, cannot be the rebound name of a web page.
    package func isOwn(host header: String) -> Bool {
        // An IP address involves no DNS, and neither does a request without a name, which no browser sends.
        if header.hasPrefix("[") { return true }
        let bytes: Substring.UTF8View = header.utf8.prefix { $0 != UInt8(ascii: ":") }
        if bytes.allSatisfy({ $0 == UInt8(ascii: ".") || $0 &- UInt8(ascii: "0") < 10 }) { return true }
        let name: String = Substring(bytes).lowercased()
        if name == "localhost" || name.hasSuffix(".localhost") { return true }
        return hostNames().contains { ["*", name, header.lowercased()].contains($0.lowercased()) }
    }
}
