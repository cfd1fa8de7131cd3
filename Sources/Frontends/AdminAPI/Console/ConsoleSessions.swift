import Endpoints
import NIOCore
import Synchronization

/// The logins of the console on this member, by their random tokens. A restart ends them.
final class ConsoleSessions: Sendable {
    private struct Session: Sendable {
        let login: Login
        let isVerified: Bool
        let end: NIODeadline
    }

    static let maxSessions: Int = 1024
    static let lifetime: TimeAmount = .hours(8)

    private let sessions: Mutex<[String: Session]> = Mutex([:])

    /// Returns the token. A full table drops its oldest session, and one that anybody could have opened before any other.
    func begin(_ login: Login, isVerified: Bool, at now: NIODeadline) -> String {
        let token: String =
            "session-"
            + (0..<4).map { _ in String(UInt64.random(in: 0 ... .max), radix: 36) }.joined(separator: "-")
        sessions.withLock { (sessions: inout [String: Session]) in
            sessions = sessions.filter { $0.value.end > now }
            sessions[token] = Session(login: login, isVerified: isVerified, end: now + Self.lifetime)
            guard sessions.count > Self.maxSessions,
                let dropped = sessions.min(by: {
                    ($0.value.isVerified ? 1 : 0, $0.value.end) < ($1.value.isVerified ? 1 : 0, $1.value.end)
                })
            else { return }
            sessions[dropped.key] = nil
        }
        return token
    }

    func login(of token: String, at now: NIODeadline) -> Login? {
        sessions.withLock { $0[token].flatMap { $0.end > now ? $0.login : nil } }
    }

    func end(_ token: String) { sessions.withLock { $0[token] = nil } }
}
