import Synchronization

/// Turns a Kerberos principal into the ID that `sasl` ACLs name, with ZooKeeper's `auth_to_local` rules.
package final class PrincipalMapping: Sendable {
    private static let maxRulesBytes: Int = 64 << 10

    /// `Regex` must not be shared between threads.
    private let rules: Mutex<[PrincipalRule]>
    private let defaultRealm: String
    private let removesHost: Bool
    private let removesRealm: Bool

    /// Throws `SASLFailure` for an invalid rule.
    package init(rules text: String, defaultRealm: String, removesHost: Bool, removesRealm: Bool) throws {
        guard text.utf8.count <= Self.maxRulesBytes else {
            throw SASLFailure("the auth_to_local rules exceed \(Self.maxRulesBytes) bytes")
        }
        rules = Mutex(try PrincipalRule.list(text))
        (self.defaultRealm, self.removesHost, self.removesRealm) = (defaultRealm, removesHost, removesRealm)
    }

    /// A principal for which the rules give no simple name keeps its host and realm, so it cannot pass for a local user.
    func identity(of principal: String) throws -> String {
        guard let name = KerberosName(principal) else {
            throw SASLFailure(
                "the principal \(principal) is not NAME[/HOST]@REALM with at most \(KerberosName.maxBytes) bytes"
            )
        }
        let short: String? = rules.withLock { rules in
            for rule in rules {
                if let result: String = rule.apply(to: name, defaultRealm: defaultRealm) { return result }
            }
            return nil
        }
        guard let short, !short.unicodeScalars.contains(where: { $0 == "/" || $0 == "@" }) else {
            return principal
        }
        let host: String = name.host.map { "/" + $0 } ?? ""
        return short + (removesHost ? "" : host) + (removesRealm ? "" : "@" + name.realm)
    }
}
