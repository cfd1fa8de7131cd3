import Coordination
import Endpoints
import NIOCore
import Synchronization

/// Makes tokens, and knows whose they are.
///
/// A token of the server's own form says whose it is, when the password was set and when it was made, under a code that only
/// the members can make (`AccessRules.tokenKey`). So each of them knows every token, after a restart as well, and nothing of it
/// goes through the log. How long one has not been used each member counts for itself, as etcd's do.
final class TokenKeeper: Sendable {
    /// Of whom a token speaks, and what must still be so.
    struct Bearer: Hashable {
        var name: [UInt8]
        /// As `UserRecord.passwordRevision`; nil where it does not matter.
        var passwordRevision: Int64?
        /// That of the rules under which the token was made; nil for those of today.
        var rulesRevision: Int64?
    }

    /// Seen tokens of which so many are kept before those are looked for whose time is over.
    private static let sweepCount = 1_024

    private struct Seen {
        var ends: [String: NIODeadline] = [:]
        var sweepAt = TokenKeeper.sweepCount
    }

    private let settings: TokenSettings
    private let seen = Mutex(Seen())

    init(_ settings: TokenSettings) { self.settings = settings }

    /// Nil where tokens of the form can only be judged here.
    func make(for name: [UInt8], _ user: UserRecord, _ rules: AccessRules) -> String? {
        switch settings {
        case .own:
            let text = [
                String(user.passwordRevision), String(Self.now), Base64URL.encode(name),
            ].joined(separator: ".")
            return text + "." + Base64URL.encode(MessageCode.make(of: Array(text.utf8), rules.tokenKey))
        case .webToken(let key, let seconds):
            return key.token(
                WebTokenClaims(
                    username: String(decoding: name, as: UTF8.self), revision: rules.revision,
                    exp: Self.now + seconds))
        }
    }

    /// Nil where the token is none of ours, or its time is over. To ask for it is to use it.
    func bearer(of token: String, _ rules: AccessRules) -> Bearer? {
        switch settings {
        case .own(let seconds):
            guard let (bearer, made) = Self.read(token, rules.tokenKey) else { return nil }
            return use(token, madeAt: made, seconds: seconds) ? bearer : nil
        case .webToken(let key, _):
            guard let claims = key.etcdClaims(of: token), claims.isValid(at: Self.now) else {
                return nil
            }
            return Bearer(name: Array(claims.username.utf8), rulesRevision: claims.revision)
        }
    }

    // MARK: Tokens of the server's own form

    private static func read(_ token: String, _ key: [UInt8]) -> (Bearer, madeAt: Int64)? {
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 4, !key.isEmpty, let revision = Int64(parts[0]), let made = Int64(parts[1]),
            let name = Base64URL.decode(parts[2]), let code = Base64URL.decode(parts[3])
        else { return nil }
        let text = token.utf8.dropLast(parts[3].utf8.count + 1)
        guard MessageCode.areEqual(code, MessageCode.make(of: Array(text), key)) else { return nil }
        return (Bearer(name: name, passwordRevision: revision), made)
    }

    /// Whether its time is not over, which begins anew.
    private func use(_ token: String, madeAt made: Int64, seconds: Int64) -> Bool {
        let now = NIODeadline.now()
        let end = now + .seconds(seconds)
        return seen.withLock { seen in
            if let known = seen.ends[token] {
                guard known > now else { return false }
                seen.ends[token] = end
                return true
            }
            // Clocks of members may differ a little, in either direction.
            guard abs(Self.now - made) <= seconds else { return false }
            if seen.ends.count >= seen.sweepAt {
                seen.ends = seen.ends.filter { $0.value > now }
                seen.sweepAt = max(Self.sweepCount, 2 * seen.ends.count)
            }
            seen.ends[token] = end
            return true
        }
    }

    /// Seconds since 1970.
    private static var now: Int64 { ClientTraffic.unixMilliseconds / 1000 }
}
