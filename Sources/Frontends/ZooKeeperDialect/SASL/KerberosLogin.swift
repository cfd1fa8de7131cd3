/// A principal and the keytab with its keys. Every exchange reads the keytab again, so the file can be replaced.
package struct KerberosLogin: Sendable {
    package let keytab: String
    /// With its realm. Nil accepts tickets for every principal in the keytab.
    package let principal: String?
    /// That of krb5.conf, or else the principal's.
    package let defaultRealm: String
    let library: KerberosLibrary

    /// Throws `SASLFailure` unless the keytab has a key for `name`, which may be `*`. It does not contact the KDC.
    package init(keytab: String, principal name: String) throws {
        library = try KerberosLibrary.shared.get()
        self.keytab = keytab
        let known: [String] = try library.principals(inKeytab: keytab)
        guard let first: String = known.first else {
            throw SASLFailure("the keytab \(keytab) has no entries")
        }
        defaultRealm = try library.defaultRealm() ?? (KerberosName(name) ?? KerberosName(first))?.realm ?? ""
        principal = name == "*" ? nil : name.contains("@") ? name : "\(name)@\(defaultRealm)"
        if let principal, !known.contains(principal) {
            throw SASLFailure(
                "the keytab \(keytab) has no entry for \(principal), only for \(known.joined(separator: ", "))"
            )
        }
    }

    /// The hosts for which clients can present a ticket.
    package func serviceHosts() throws -> [String] {
        try (principal.map { [$0] } ?? library.principals(inKeytab: keytab)).compactMap {
            KerberosName($0)?.host
        }
    }

    var ticketCache: String { "MEMORY:synod-\(principal ?? "")" }
}

/// A principal of the form `PRIMARY[/HOST]@REALM`, which is the only one that ZooKeeper accepts.
struct KerberosName {
    static let maxBytes: Int = 1024

    let primary: String
    let host: String?
    let realm: String

    /// Nil also for a name with an escaped character, which could pass for another name.
    init?(_ text: String) {
        func split(_ text: String, at separator: Unicode.Scalar) -> [String] {
            text.unicodeScalars.split(separator: separator, omittingEmptySubsequences: false).map {
                String($0)
            }
        }
        let halves: [String] = split(text, at: "@")
        guard halves.count == 2, text.utf8.count <= Self.maxBytes, !text.unicodeScalars.contains("\\"),
            PrincipalPattern.matches(Array(text.utf8))
        else { return nil }
        let components: [String] = split(halves[0], at: "/")
        (primary, host, realm) = (components[0], components.dropFirst().first, halves[1])
    }
}
