import Endpoints
import FoundationEssentials

/// What etcd's JSON Web Tokens say.
struct WebTokenClaims: Codable, Hashable {
    var username: String
    /// Of the rules.
    var revision: Int64
    /// Seconds since 1970.
    var exp: Int64?
    /// The start of the validity period in seconds since 1970. Only tokens from other issuers have it.
    var nbf: Double?

    func isValid(at now: Int64) -> Bool { now < exp ?? .max && Double(now) >= nbf ?? 0 }
}

extension WebTokenKey {
    func token(_ claims: WebTokenClaims) -> String? {
        (try? JSONEncoder().encode(claims)).flatMap { token(claims: Array($0)) }
    }

    /// Nil where the token is not signed by the key, or says something else.
    func etcdClaims(of token: String) -> WebTokenClaims? {
        claims(of: token).flatMap { try? JSONDecoder().decode(WebTokenClaims.self, from: Data($0)) }
    }
}
