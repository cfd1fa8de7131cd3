import Coordination
import Endpoints

/// Recognizes etcd's administrators, the users with the role `root`, by their tokens.
package struct EtcdAdministrators: AdministratorCheck {
    static let name: String = "etcd"

    private let requiresCertificates: Bool
    private let tokens: TokenKeeper

    package init(_ settings: AccessSettings) {
        requiresCertificates = settings.requiresCertificates
        tokens = TokenKeeper(settings.tokens)
    }

    package var api: String { Self.name }

    package func isSecured(in view: any OrderedReader) throws -> Bool {
        try requiresCertificates || Self.isAuthenticationEnabled(in: view)
    }

    /// Whether `etcdctl auth enable` is in effect.
    package static func isAuthenticationEnabled(in view: any OrderedReader) throws -> Bool {
        try UserReader(view).rules().areEnabled
    }

    package func administrator(with secret: String, in view: any OrderedReader) throws -> String? {
        let users = UserReader(view)
        var book = AccessBook()
        try book.turn(to: users)
        do {
            guard let user = try book.user(with: .token(secret), tokens, in: users),
                user.grants.areAdministrators, user.acting.rulesRevision >= book.rules.revision
            else { return nil }
            return user.auditName
        } catch is EtcdFault { return nil }
    }

    package func administrator(named name: String, password: String, in view: any OrderedReader) throws
        -> String?
    {
        let users = UserReader(view)
        let bytes: [UInt8] = Array(name.utf8)
        guard try users.rules().areEnabled, let hash: [UInt8] = try users.user(bytes)?.passwordHash,
            try users.grants(of: bytes).areAdministrators, PasswordHash.matches(hash, password)
        else { return nil }
        return "user \(AuditEvent.quoted(name))"
    }
}

extension AccessBook.User {
    var auditName: String { "user \(AuditEvent.quoted(bytes: acting.name))" }
}
