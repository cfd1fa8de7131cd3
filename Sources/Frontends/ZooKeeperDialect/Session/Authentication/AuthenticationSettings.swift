import Coordination

/// By what clients may prove who they are beside digests, and what is asked of them.
package struct AuthenticationSettings: Sendable {
    /// Of users who are known by SASL's DIGEST-MD5, by their names.
    package var passwords: [String: String] = [:]
    /// One of them, whom no access list binds. (`superUser`.)
    package var superUser: String?
    /// The other SASL superusers (`superUser.SUFFIX`).
    package var moreSuperUsers: [String] = []
    /// Nil unless SASL's GSSAPI mechanism is offered.
    package var kerberos: (login: KerberosLogin, mapping: PrincipalMapping)?
    package var digestAlgorithm = DigestAlgorithm()
    /// Whether there is a port on which clients may show certificates.
    package var takesCertificates = false
    /// The name in the certificate of whom no access list binds. (`X509AuthenticationProvider.superUser`.)
    package var certificateSuperUser: String?
    /// A client may ask for nothing before it is known by one of these schemes; none binds nobody.
    package var requiredSchemes: [String] = []

    package init() {}

    var offersSASL: Bool { kerberos != nil || !passwords.isEmpty }

    func isSuperUser(_ name: String) -> Bool { name == superUser || moreSuperUsers.contains(name) }

    /// Schemes by which a client can be known here.
    package var schemes: [String] {
        ["ip", "digest"] + (offersSASL ? ["sasl"] : []) + (takesCertificates ? ["x509"] : [])
    }

    /// Whether an access list may name it. Of schemes that are always there the tree judges by itself; of the others it
    /// takes everything, as it does not know who can be known at which server.
    func mayName(_ identity: ClientIdentity) -> Bool {
        switch identity.scheme {
        case ClientIdentity.sasl: offersSASL && PrincipalPattern.matches(identity.id)
        case ClientIdentity.certificate:
            takesCertificates && NamePattern.matches(String(decoding: identity.id, as: UTF8.self))
        default: true
        }
    }

    /// The same changes. An entry of an access list that may not stand there becomes one that the tree refuses in its turn.
    func judged(_ operations: [TreeOperation]) -> [TreeOperation] {
        guard operations.contains(where: { !$0.access.allSatisfy { mayName($0.identity) } }) else {
            return operations
        }
        func judged(_ access: [AccessEntry]) -> [AccessEntry] {
            access.map {
                mayName($0.identity) ? $0 : AccessEntry($0.permissions, ClientIdentity(scheme: [], id: []))
            }
        }
        return operations.map { operation in
            switch operation {
            case .create(var create):
                create.access = judged(create.access)
                return .create(create)
            case .setAccess(let path, let access, let version):
                return .setAccess(path, judged(access), version: version)
            default: return operation
            }
        }
    }
}

extension TreeOperation {
    /// The list that it gives to a node.
    fileprivate var access: [AccessEntry] {
        switch self {
        case .create(let create): create.access
        case .setAccess(_, let access, _): access
        case .delete, .setData, .check, .collect: []
        }
    }
}

/// Whether a text is a user as Kerberos has them, which Apache's server asks of whoever a list names by SASL: a name alone,
/// or `NAME@REALM` and `NAME/HOST@REALM`.
enum PrincipalPattern {
    static func matches(_ id: [UInt8]) -> Bool {
        let parts = id.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        guard parts.count > 1 else { return true }
        return parts.count == 2 && !parts[1].contains(UInt8(ascii: "/"))
            && parts[0].count { $0 == UInt8(ascii: "/") } <= 1
    }
}
