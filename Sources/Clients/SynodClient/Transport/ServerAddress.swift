import NIOCore

#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

/// Where a server listens.
struct ServerAddress: Hashable, Sendable, CustomStringConvertible {
    /// A path where `port` is nil.
    private(set) var host: String
    let port: Int?
    let isEncrypted: Bool
    /// The name that `host` was found under.
    private var name: String?

    /// What the server's certificate must have.
    var certifiedName: String { name ?? host }

    /// Whether `host` is a name, which may stand for several servers.
    var isName: Bool { port != nil && (try? SocketAddress(ipAddress: host, port: 0)) == nil }

    /// For HTTP's `:authority`, by which a proxy may choose the server.
    var authority: String { port.map { port in name.map { "\($0):\(port)" } ?? description } ?? "localhost" }

    /// One for each address that the name has, as a cluster lists its members in DNS under one name. It blocks.
    var resolved: [ServerAddress] {
        var (hints, list) = (addrinfo(), UnsafeMutablePointer<addrinfo>?.none)
        #if canImport(Glibc)
            hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        #else
            hints.ai_socktype = SOCK_STREAM
        #endif
        guard isName, getaddrinfo(host, nil, &hints, &list) == 0, let list else { return [self] }
        defer { freeaddrinfo(list) }
        let found = sequence(first: list) { $0.pointee.ai_next }.compactMap { entry -> ServerAddress? in
            var text = [CChar](repeating: 0, count: 1025)
            guard
                getnameinfo(
                    entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, 1025, nil, 0, NI_NUMERICHOST) == 0
            else {
                return nil
            }
            var address = self
            (address.host, address.name) = (
                String(decoding: text.prefix { $0 != 0 }.map { UInt8($0) }, as: UTF8.self), host
            )
            return address
        }
        // A name with one address is looked up at each connection attempt.
        return found.count > 1 ? found : [self]
    }

    var description: String {
        guard let port else { return "unix://\(host)" }
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// The addresses of ``ClientSettings/endpoints``.
    static func all(of settings: ClientSettings, defaultPort: Int) throws(ClientError) -> [ServerAddress] {
        var addresses: [ServerAddress] = []
        for text in settings.endpoints.flatMap({ $0.split { $0 == "," || $0.isWhitespace } }) {
            addresses.append(
                try ServerAddress(text, defaultPort: defaultPort, canEncrypt: settings.encryption != nil))
        }
        guard !addresses.isEmpty else { throw ClientError(.invalid, "at least one endpoint is required") }
        return addresses
    }

    init(_ text: Substring, defaultPort: Int, canEncrypt: Bool) throws(ClientError) {
        func wrong(_ reason: String) -> ClientError {
            ClientError(.invalid, "endpoint \"\(text)\": \(reason)")
        }
        let scheme = text.firstRange(of: "://").map { (text[..<$0.lowerBound].lowercased(), $0.upperBound) }
        var rest = text[(scheme?.1 ?? text.startIndex)...]
        switch scheme?.0 {
        case nil: isEncrypted = canEncrypt
        case "http": isEncrypted = false
        case "https":
            guard canEncrypt else { throw wrong("https needs the setting `encryption`, from SynodClientTLS") }
            isEncrypted = true
        case "unix":
            guard !rest.isEmpty else { throw wrong("the path is missing") }
            (host, port, isEncrypted) = (String(rest), nil, false)
            return
        default: throw wrong("expected http://, https:// or unix://")
        }
        if rest.last == "/" { rest.removeLast() }
        let name: Substring
        if rest.first == "[", let close = rest.firstIndex(of: "]") {
            (name, rest) = (rest[..<close].dropFirst(), rest[close...].dropFirst())
        } else {
            name = rest.prefix { $0 != ":" }
            rest = rest[name.endIndex...]
        }
        guard !name.isEmpty, !name.contains("/"),
            let number = rest.isEmpty ? defaultPort : rest.first == ":" ? Int(rest.dropFirst()) : nil,
            (1...65_535).contains(number)
        else { throw wrong("expected HOST:PORT, with an IPv6 address in brackets") }
        (host, port) = (String(name), number)
    }
}
