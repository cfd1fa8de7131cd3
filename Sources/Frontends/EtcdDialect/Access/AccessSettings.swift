import Endpoints

/// By which tokens users are known again who have given their password once. (etcd's `--auth-token`.)
package enum TokenSettings: Sendable {
    /// Of this server's own form; one lasts as long as it is used at least once in so many seconds.
    case own(seconds: Int64)
    /// JSON Web Tokens, which last for a time and until the rules change.
    case webToken(WebTokenKey, seconds: Int64)

    package static let standard = TokenSettings.own(seconds: 300)
}

/// How clients show who they are.
package struct AccessSettings: Sendable {
    package var tokens = TokenSettings.standard
    /// Of bcrypt, by which passwords are hashed: each is twice as much work as the one before.
    package var passwordCost = 10
    /// Whether the common name in a client's certificate is that of a user.
    package var takesCertificates = false
    /// Whether every TCP listener of the API demands a client certificate, which secures it without users.
    package var requiresCertificates: Bool = false
    /// The origins whose web pages may use the API; `*` for all.
    package var origins: Set<String> = []
    /// The names that a plaintext HTTP request may be for, besides the server's own; `*` for all. If there are none, only
    /// requests to a loopback address are checked.
    package var hosts: Set<String> = []

    package init() {}

    /// What a browser is to be told; nil where its page may not read the answer.
    func allowedOrigin(for origin: String?) -> String? {
        if origins.contains("*") { return "*" }
        return origin.flatMap { origins.contains($0) ? $0 : nil }
    }
}
