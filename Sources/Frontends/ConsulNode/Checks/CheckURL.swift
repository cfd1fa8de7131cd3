import TextForms

/// The URL of an HTTP check, read as Go's client reads it.
package struct CheckURL: Sendable {
    let host: String
    let port: Int
    /// The path and the query, with spaces and non-ASCII bytes percent-encoded.
    let path: String
    let isEncrypted: Bool
    /// The value of the `Authorization` header, if the URL has a user name.
    let authorization: String?
    /// The URL without its user name and password, for the check's output.
    let redacted: String

    /// Returns nil unless the text is an HTTP or HTTPS URL.
    package init?(_ url: String) {
        let scheme: String = url.prefix(8).lowercased()
        isEncrypted = scheme == "https://"
        guard isEncrypted || scheme.hasPrefix("http://") else { return nil }
        let rest: Substring = url.dropFirst(isEncrypted ? 8 : 7).prefix { $0 != "#" }
        let authority: Substring = rest.prefix { $0 != "/" && $0 != "?" }
        let target: String = Self.targetEncoding.encode(String(rest[authority.endIndex...]))
        path = target.hasPrefix("/") ? target : "/" + target
        let at: String.Index? = authority.lastIndex(of: "@")
        authorization = at.map { Self.basicAuthorization(authority[..<$0]) }
        let address: Substring = at.map { authority[$0...].dropFirst() } ?? authority
        redacted = String(url[..<authority.startIndex] + url[address.startIndex...])
        let colon: String.Index? = address.hasSuffix("]") ? nil : address.lastIndex(of: ":")
        let name: Substring = address[..<(colon ?? address.endIndex)].drop { $0 == "[" }.prefix { $0 != "]" }
        let digits: Substring = colon.map { address[$0...].dropFirst() } ?? ""
        guard let port: Int = digits.isEmpty ? (isEncrypted ? 443 : 80) : Int(digits),
            (1...65_535).contains(port),
            !name.isEmpty || !digits.isEmpty
        else { return nil }
        host = name.isEmpty ? "127.0.0.1" : String(name)
        self.port = port
    }

    private static let targetEncoding = PercentEncoding(printableExcept: " \"<>\\^`{|}")

    private static func basicAuthorization(_ userInfo: Substring) -> String {
        let credentials: [UInt8] = PercentEncoding.decodeBytes(
            userInfo.contains(":") ? userInfo : userInfo + ":"
        ).bytes
        var header: [UInt8] = Array("Basic ".utf8)
        Base64.encode(credentials, into: &header)
        return String(decoding: header, as: UTF8.self)
    }

    /// The value of the `Host` header.
    var authority: String {
        (host.contains(":") ? "[\(host)]" : host) + (port == (isEncrypted ? 443 : 80) ? "" : ":\(port)")
    }

    /// Resolves the `Location` of a redirect against this URL (RFC 3986, 5.2).
    func moved(to location: String) -> CheckURL? {
        let scheme = isEncrypted ? "https:" : "http:"
        let reference = location.prefix { $0 != "#" }
        if reference.hasPrefix("//") { return CheckURL(scheme + reference) }
        let (target, base) = (reference.prefix { $0 != "?" }, path.prefix { $0 != "?" })
        if target.prefix(while: { $0 != "/" }).contains(":") { return CheckURL(location) }
        let directory = base.lastIndex(of: "/").map { base[...$0] } ?? "/"
        let merged = target.isEmpty ? base : target.hasPrefix("/") ? target : directory + target
        var segments: [Substring] = []
        let parts = merged.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
        for part in parts where part != "." {
            if part == ".." { _ = segments.popLast() } else { segments.append(part) }
        }
        if parts.last == "." || parts.last == ".." { segments.append("") }
        let query = reference[target.endIndex...]
        return CheckURL("\(scheme)//\(authority)/\(segments.joined(separator: "/"))\(query)")
    }
}
