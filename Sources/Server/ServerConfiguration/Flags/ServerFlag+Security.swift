import CommandSupport

extension ServerFlag {
    /// A flag whose name contains one of these words controls who can connect or what a client may do.
    /// Matching words covers a new flag without a further list to maintain.
    private static let securityWords: Set<Substring> = [
        "acl", "admin", "administrator", "apis", "auth", "ca", "cert", "cipher", "connections", "console",
        "key",
        "listen",
        "login", "mirror", "password", "reconfig", "schemes", "script", "super", "tls", "trust",
        "unification",
        "whitelist",
    ]

    /// Whether silently dropping this flag could leave the server less protected than the operator intended.
    var isSecuritySetting: Bool {
        if case .accepted = standing { return false }
        return section == .security || section == .auth
            || ["enable-grpc-gateway", "zookeeper-metrics-address"].contains(name)
            || name.split(separator: "-").contains(where: Self.securityWords.contains)
    }

    /// Whether two values of this flag mean the same, such as `1` and `true`.
    func isEquivalent(_ first: String, _ second: String) -> Bool {
        kind == .bool ? GoSyntax.bool(first) == GoSyntax.bool(second) : first == second
    }
}
