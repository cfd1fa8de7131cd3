import Endpoints

/// By which tokens users are known again who have given their password once. (etcd's `--auth-token`.)
public enum TokenSettings: Sendable {
    /// Of this server's own form; one lasts as long as it is used at least once in so many seconds.
    case own(seconds: Int64)
    /// JSON Web Tokens, which last for a time and until the rules change.
    case webToken(WebTokenKey, seconds: Int64)

    public static let standard = TokenSettings.own(seconds: 300)
}

/// How clients show who they are.
public struct AccessSettings: Sendable {
    public var tokens = TokenSettings.standard
    /// Of bcrypt, by which passwords are hashed: each is twice as much work as the one before.
    public var passwordCost = 10
    /// Whether the common name in a client's certificate is that of a user.
    public var takesCertificates = false
    /// Whether every TCP listener of the API demands a client certificate, which secures it without users.
    public var requiresCertificates: Bool = false
    /// Of pages in browsers that may read answers; `*` for all.
    public var origins: Set<String> = ["*"]
    /// Host names that a request over HTTP/1.1 in the clear may be for; `*` for all. A page in a browser that has its own
    /// name point to this server comes with that name (CVE-2018-5702).
    public var hosts: Set<String> = ["*"]

    public init() {}

    /// What a browser is to be told; nil where its page may not read the answer.
    func allowedOrigin(for origin: String?) -> String? {
        if origins.isEmpty || origins.contains("*") { return "*" }
        return origin.flatMap { origins.contains($0) ? $0 : nil }
    }

    /// - Parameter header: that named Host, with a port or without.
    func takes(host header: String?) -> Bool {
        if hosts.isEmpty || hosts.contains("*") { return true }
        guard let header else { return false }
        if hosts.contains(header) { return true }
        guard let colon = header.lastIndex(of: ":") else { return false }
        var host = header[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        return hosts.contains(String(host))
    }
}
