/// `https://127.0.0.1:2379` or `unix://NAME`, as etcd's flags take them.
package struct ServerURL: Hashable, Sendable {
    /// `http` or `unix`, each with an `s` where TLS is spoken.
    package var scheme: String
    /// The path of a socket's file, absolute or from the working directory; nil for an address of the network. What
    /// looks like a host and a port in `unix://localhost:2379` is the name of a file.
    package var socketPath: String?
    /// Without the brackets of an IPv6 address.
    package var host: String
    package var port: UInt16

    /// The canonical text, which is what members are told and compared by.
    package var text: String {
        if let socketPath { return "\(scheme)://\(socketPath)" }
        return "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }

    package init(scheme: String = "http", host: String, port: UInt16) {
        self.scheme = scheme
        self.host = host
        self.port = port
    }

    package init(_ text: String) throws(UsageError) {
        guard let mark = text.firstRange(of: "://") else {
            throw UsageError(message: "URL scheme must be http, https, unix, or unixs: \(text)")
        }
        scheme = String(text[..<mark.lowerBound])
        switch scheme {
        case "http", "https": break
        case "unix", "unixs":
            let path = String(text[mark.upperBound...])
            // The name has its place in an address of the system, which ends with a zero byte.
            guard (1...107).contains(path.utf8.count) else {
                throw UsageError(message: "URL must name a socket file of 1 to 107 bytes: \(text)")
            }
            socketPath = path
            host = ""
            port = 0
            return
        default:
            throw UsageError(message: "URL scheme must be http, https, unix, or unixs: \(text)")
        }
        var address = text[mark.upperBound...]
        if address.hasSuffix("/") { address = address.dropLast() }
        guard !address.contains("/") else {
            throw UsageError(message: "URL must not contain a path: \(text)")
        }
        guard let colon = address.lastIndex(of: ":"), !address[colon...].contains("]"),
            let port = UInt16(address[address.index(after: colon)...])
        else {
            throw UsageError(message: "URL address does not have the form \"host:port\": \(text)")
        }
        self.port = port
        var host = address[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            throw UsageError(message: "URL address does not have the form \"host:port\": \(text)")
        }
        self.host = String(host)
    }

    package var isEncrypted: Bool { scheme == "https" || scheme == "unixs" }

    package static func list(_ text: String) throws(UsageError) -> [ServerURL] {
        var urls: [ServerURL] = []
        for piece in SettingList.items(text) {
            urls.append(try ServerURL(piece))
        }
        return urls
    }

    /// Only an address can be bound: a name could mean several, or another machine.
    package var canBeBound: Bool {
        if socketPath != nil { return true }
        if host == "localhost" || host.contains(":") { return true }
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        return parts.count == 4 && parts.allSatisfy { UInt8($0) != nil }
    }
}

/// Without the blanks at both ends.
package func trimmed(_ text: some StringProtocol) -> String {
    let start = text.firstIndex { !$0.isWhitespace } ?? text.endIndex
    let end = text.lastIndex { !$0.isWhitespace }.map { text.index(after: $0) } ?? start
    return String(text[start..<end])
}
