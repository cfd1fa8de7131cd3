/// What an operator says of the encryption of a port.
package struct TLSSettings: Sendable, Equatable {
    /// A file with certificates, as PEM or PKCS #12.
    package struct Store: Sendable, Equatable {
        package var path: String
        /// Of the whole file in PKCS #12, of the key in PEM; empty for none.
        package var password: String

        package init(path: String, password: String = "") {
            self.path = path
            self.password = password
        }
    }

    /// Whether clients show who they are by a certificate.
    package enum ClientCertificates: String, Sendable, CaseIterable {
        /// They are not asked.
        case none
        /// Who has none is served as well; one that nobody trusted has signed is refused.
        case want
        case need
    }

    package enum Version: String, Sendable, CaseIterable, Comparable {
        case tls10 = "TLSv1"
        case tls11 = "TLSv1.1"
        case tls12 = "TLSv1.2"
        case tls13 = "TLSv1.3"

        package static func < (a: Version, b: Version) -> Bool {
            allCases.firstIndex(of: a)! < allCases.firstIndex(of: b)!
        }
    }

    /// As whom the server shows itself.
    package enum Identity: Sendable, Equatable {
        /// The server's certificate and those between it and its root; `key` where it is in another file.
        case stored(Store, key: Store?)
        /// A certificate that the server makes itself, for these names and addresses, valid for so many years.
        case made(names: [String], years: Int)
        /// Certificates derived from a secret that both sides know. They replace `authorities` and the host name.
        case sharedKey([UInt8])
        /// No certificate, for a process that only dials.
        case anonymous
    }

    package var identity: Identity
    /// With `Identity.sharedKey`, further secrets whose holders are trusted while the key is rotated.
    package var secondaryKeys: [[UInt8]] = []
    /// The folder in which a certificate that the server has made stays until it expires, as `cert.pem` and `key.pem`; nil
    /// where each start makes another.
    package var madeIdentityFolder: String?
    /// Who signs the other side's certificates. With nil, a dialer trusts the system's CAs, and a listener cannot ask for
    /// certificates.
    package var authorities: Store?
    /// A CA certificate in PEM that is trusted beside `authorities`, if those are set.
    package var extraAuthority: String?
    /// What is asked of a client's certificate besides.
    package var clientLimits = ClientLimits()
    /// Spoken on top of it, by their names in ALPN (RFC 7301), the best first.
    package var protocols: [String] = []
    package var clientCertificates = ClientCertificates.need
    /// Whether the certificate of a dialed server must be valid for its host, besides being signed by a trusted CA.
    package var verifiesHostName: Bool = true
    package var versions = Version.tls12...Version.tls13
    /// For versions before 1.3, whose own are always offered; nil for what is thought safe now. Names that are not in
    /// `CipherSuites` are passed over.
    package var cipherSuites: [String]?

    package init(identity: Identity, authorities: Store?) {
        self.identity = identity
        self.authorities = authorities
    }

    package init(identity: Store, authorities: Store?) {
        self.init(identity: .stored(identity, key: nil), authorities: authorities)
    }

    /// Every file that says something of it.
    var files: [String] {
        let stores: [Store] =
            [authorities].compactMap(\.self) + (clientLimits.forbiddenAuthorities?.stores ?? [])
        var files: [String] = stores.flatMap { [$0.path] + (CADirectory.files(in: $0.path) ?? []) }
        if case .stored(let store, let key) = identity {
            files += [store.path, key?.path].compactMap(\.self)
        }
        return files
    }
}

/// Which certificates of clients are refused although somebody trusted has signed them.
package struct ClientLimits: Sendable, Equatable {
    /// A listener that trusts one of these does not start. If a changed file makes it trust one, it refuses every client.
    package var forbiddenAuthorities: ForbiddenAuthorities?
    /// Names of which a certificate must have one; empty for any.
    package var hostNames: [String] = []
    /// The same of the common name in its subject.
    package var commonNames: [String] = []

    package init() {}
}

/// Why a port cannot be encrypted as its operator wants it.
package struct TLSFailure: Error, CustomStringConvertible, Equatable {
    package let description: String

    /// The other side has closed the connection without TLS's closing message.
    package static let closed: TLSFailure = TLSFailure(description: "the connection was closed")
}
