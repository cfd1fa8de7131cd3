import NIOSSL

/// CA certificates that a listener must not trust, because they sign the certificates of less privileged clients.
package struct ForbiddenAuthorities: Sendable, Equatable {
    let stores: [TLSSettings.Store]
    /// The consequence of trusting one of them, and the remedy.
    private let advice: String

    package init(stores: [TLSSettings.Store], advice: String) {
        (self.stores, self.advice) = (stores, advice)
    }

    /// A message if `trusted` has a CA in common with one of the stores, and otherwise nil.
    ///
    /// It compares public keys, because a renewed CA certificate still verifies what the old one has signed.
    func conflict(with trusted: TLSSettings.Store) throws(TLSFailure) -> String? {
        let keys: Set<[UInt8]> = try Self.publicKeys(in: trusted)
        for store in stores where try !keys.isDisjoint(with: Self.publicKeys(in: store)) {
            return
                "a CA in \(trusted.path) also verifies the clients of another port (\(store.path)), so \(advice)"
        }
        return nil
    }

    private static func publicKeys(in store: TLSSettings.Store) throws(TLSFailure) -> Set<[UInt8]> {
        let certificates: [NIOSSLCertificate] = try StoreContent.authorities(in: store)
        do { return Set(try certificates.map { try $0.extractPublicKey().toSPKIBytes() }) } catch {
            throw TLSFailure(description: "\(store.path): the public key of a certificate cannot be read")
        }
    }
}
