import CCrypto

/// What a file of the form PKCS #12 holds, which is what Java's keytool writes: in DER, in the file's order.
///
/// NIOSSL reads such files as well, but ends the process at one without a key, as every store of authorities is.
struct PKCS12Store {
    /// That of the key first, where there is one.
    private(set) var certificates: [[UInt8]] = []
    private(set) var key: [UInt8]?
    private var marked: [[UInt8]] = []

    /// The certificates that keytool has marked as trusted, which are all that Java trusts. OpenSSL marks none, so a
    /// file without a mark and without a key is taken as the list of CAs that it must be.
    var trusted: [[UInt8]] { marked.isEmpty && key == nil ? certificates : marked }

    /// The attribute that marks a trusted-certificate entry (Oracle's trustedKeyUsage).
    private static let trustAttribute: String = "2.16.840.1.113894.746875.1.1"

    /// Java 8 encrypts the certificates with RC2, which OpenSSL 3 has only in this provider.
    private static let hasLegacyCiphers: Bool = OSSL_PROVIDER_try_load(nil, "legacy", 1) != nil

    init(_ bytes: [UInt8], password: String) throws(TLSFailure) {
        defer { ERR_clear_error() }
        let store = bytes.withUnsafeBufferPointer { buffer in
            var start = buffer.baseAddress
            return d2i_PKCS12(nil, &start, buffer.count)
        }
        guard let store else { throw TLSFailure(description: "the file is neither PEM nor PKCS #12 nor JKS") }
        defer { PKCS12_free(store) }
        var (key, own, others): (OpaquePointer?, OpaquePointer?, OpaquePointer?)
        if PKCS12_parse(store, password, &key, &own, &others) != 1 {
            guard PKCS12_verify_mac(store, password, -1) == 1 else {
                throw TLSFailure(description: "the password is wrong, or the PKCS #12 file was altered")
            }
            guard Self.hasLegacyCiphers, PKCS12_parse(store, password, &key, &own, &others) == 1 else {
                throw TLSFailure(
                    description:
                        "the private key has another password than the store, or OpenSSL lacks the file's cipher"
                )
            }
        }
        defer {
            EVP_PKEY_free(key)
            X509_free(own)
        }
        marked = Self.markedCertificates(in: store, password: password)
        self.key = key.flatMap { key in Self.encoded { i2d_PrivateKey(key, $0) } }
        if let own, let bytes = Self.encoded({ i2d_X509(own, $0) }) { certificates.append(bytes) }
        guard let others else { return }
        for _ in 0..<OPENSSL_sk_num(others) {
            let certificate = OpaquePointer(OPENSSL_sk_shift(others))
            if let bytes = Self.encoded({ i2d_X509(certificate, $0) }) { certificates.append(bytes) }
            X509_free(certificate)
        }
        OPENSSL_sk_free(others)
    }

    /// `PKCS12_parse` drops the attributes, so this walks the file's bags.
    private static func markedCertificates(in store: OpaquePointer, password: String) -> [[UInt8]] {
        let attribute: OpaquePointer? = OBJ_txt2obj(trustAttribute, 1)
        defer { ASN1_OBJECT_free(attribute) }
        var certificates: [[UInt8]] = []
        for element in elements(of: PKCS12_unpack_authsafes(store)) {
            let safe: UnsafeMutablePointer<PKCS7> = element.assumingMemoryBound(to: PKCS7.self)
            defer { PKCS7_free(safe) }
            let bags: OpaquePointer? =
                PKCS12_unpack_p7data(safe) ?? PKCS12_unpack_p7encdata(safe, password, -1)
            for bag in elements(of: bags).map({ OpaquePointer($0) }) {
                defer { PKCS12_SAFEBAG_free(bag) }
                guard X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), attribute, -1) >= 0,
                    let certificate: OpaquePointer = PKCS12_SAFEBAG_get1_cert(bag)
                else { continue }
                if let bytes: [UInt8] = encoded({ i2d_X509(certificate, $0) }) { certificates.append(bytes) }
                X509_free(certificate)
            }
        }
        return certificates
    }

    /// Frees one of OpenSSL's stacks. The caller frees the elements.
    private static func elements(of stack: OpaquePointer?) -> [UnsafeMutableRawPointer] {
        guard let stack else { return [] }
        defer { OPENSSL_sk_free(stack) }
        return (0..<OPENSSL_sk_num(stack)).compactMap { OPENSSL_sk_value(stack, $0) }
    }

    /// Asks for the length first, and then for the bytes.
    static func encoded(
        _ write: (UnsafeMutablePointer<UnsafeMutablePointer<UInt8>?>?) -> Int32
    ) -> [UInt8]? {
        let count = Int(write(nil))
        guard count > 0 else { return nil }
        return [UInt8](unsafeUninitializedCapacity: count) { buffer, written in
            var end = buffer.baseAddress
            written = max(0, Int(write(&end)))
        }
    }
}
