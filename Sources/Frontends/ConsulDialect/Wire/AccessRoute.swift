import Coordination

/// What a path below `/v1/acl/` is about, or one that sets the tokens of an agent.
enum AccessRoute: Equatable {
    case bootstrap, login, logout, replication
    case tokens, ownToken
    case clone(String)
    /// All of a kind.
    case list(CatalogDocument.Kind)
    /// One by its id; nil for a new one.
    case one(CatalogDocument.Kind, String?)
    case named(CatalogDocument.Kind, String)
    case templates
    case template(String)
    case preview(String)
    case agentToken(String)
    /// What servers had before 1.4.
    case former

    private static let kinds: [(one: String, all: String, kind: CatalogDocument.Kind)] = [
        ("token", "tokens", .token), ("policy", "policies", .policy), ("role", "roles", .role),
        ("auth-method", "auth-methods", .loginMethod), ("binding-rule", "binding-rules", .bindingRule),
    ]

    /// - Parameter path: behind `acl/`.
    init(path: String) {
        func behind(_ prefix: String) -> String? {
            path.hasPrefix(prefix) && path != prefix ? String(path.dropFirst(prefix.count)) : nil
        }
        switch path {
        case "bootstrap": self = .bootstrap
        case "login": self = .login
        case "logout": self = .logout
        case "replication": self = .replication
        case "token/self": self = .ownToken
        case "templated-policies": self = .templates
        default:
            if let name = behind("templated-policy/name/") {
                self = .template(name)
            } else if let name = behind("templated-policy/preview/") {
                self = .preview(name)
            } else if path.hasSuffix("/clone"), let id = behind("token/")?.dropLast(6) {
                self = .clone(String(id))
            } else {
                self = Self.document(path) ?? .former
            }
        }
    }

    private static func document(_ path: String) -> AccessRoute? {
        for (one, all, kind) in kinds {
            if path == all { return .list(kind) }
            if path == one { return .one(kind, nil) }
            guard path.hasPrefix(one + "/") else { continue }
            let rest = String(path.dropFirst(one.count + 1))
            if rest.hasPrefix("name/"), kind == .policy || kind == .role {
                return .named(kind, String(rest.dropFirst(5)))
            }
            return rest.isEmpty ? nil : .one(kind, rest)
        }
        return nil
    }

    var methods: [String] {
        switch self {
        case .bootstrap, .clone, .agentToken, .one(_, nil): ["PUT"]
        case .login, .logout, .preview: ["POST"]
        case .one: ["GET", "PUT", "DELETE"]
        case .former: ["GET", "PUT"]
        default: ["GET"]
        }
    }
}
