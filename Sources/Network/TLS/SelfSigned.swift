import CCrypto
import Glibc
import NIOSSL

/// A certificate that a server makes for itself, for encryption without anybody who vouches for it.
struct SelfSigned: Sendable {
    let certificate: NIOSSLCertificate
    let key: NIOSSLPrivateKey

    /// That of an earlier start, which clients may have been given; nil where there is none or it has expired.
    init?(keptIn folder: String) {
        guard let certificate = try? StoreContent(.init(path: "\(folder)/cert.pem")).certificates.first,
            let key = try? StoreContent.key(.init(path: "\(folder)/key.pem")),
            certificate.notValidAfter > time(nil)
        else { return nil }
        (self.certificate, self.key) = (certificate, key)
    }

    /// - Parameter names: host names and addresses for which it is.
    init(names: [String], years: Int, keepingIn folder: String?) throws(TLSFailure) {
        defer { ERR_clear_error() }
        func must<Value>(_ value: Value?) throws(TLSFailure) -> Value {
            guard let value else {
                throw TLSFailure(description: "libcrypto cannot generate a self-signed certificate")
            }
            return value
        }
        func must(_ result: Int32) throws(TLSFailure) { _ = try must(result > 0 ? result : nil) }
        let maker = try must(EVP_PKEY_CTX_new_id(EVP_PKEY_EC, nil))
        defer { EVP_PKEY_CTX_free(maker) }
        var pair: OpaquePointer?
        try must(EVP_PKEY_keygen_init(maker))
        try must(EVP_PKEY_CTX_set_ec_paramgen_curve_nid(maker, NID_X9_62_prime256v1))
        try must(EVP_PKEY_keygen(maker, &pair))
        defer { EVP_PKEY_free(pair) }
        let paper = try must(X509_new())
        defer { X509_free(paper) }
        try must(X509_set_version(paper, 2))
        let number = try must(ASN1_INTEGER_new())
        defer { ASN1_INTEGER_free(number) }
        try must(ASN1_INTEGER_set_uint64(number, UInt64.random(in: 1 ... .max >> 1)))
        try must(X509_set_serialNumber(paper, number))
        // Clocks differ a little.
        _ = try must(X509_gmtime_adj(X509_getm_notBefore(paper), -300))
        _ = try must(X509_gmtime_adj(X509_getm_notAfter(paper), max(1, years) * 365 * 86_400))
        let subject = try must(X509_get_subject_name(paper))
        try must(X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_UTF8, "synod", -1, -1, 0))
        try must(X509_set_issuer_name(paper, subject))
        try must(X509_set_pubkey(paper, pair))
        let alternatives = names.map { (Self.isAddress($0) ? "IP:" : "DNS:") + $0 }.joined(separator: ",")
        for (kind, value) in [
            (NID_subject_alt_name, alternatives), (NID_ext_key_usage, "serverAuth,clientAuth"),
            (NID_key_usage, "critical,digitalSignature"),
        ] where !value.isEmpty {
            let part = try must(X509V3_EXT_conf_nid(nil, nil, kind, value))
            defer { X509_EXTENSION_free(part) }
            try must(X509_add_ext(paper, part, -1))
        }
        try must(X509_sign(paper, pair, EVP_sha256()))
        if let folder {
            // The certificate comes last, so that none lies beside another's key.
            unlink("\(folder)/cert.pem")
            let secret = try must(
                writtenByLibrary { PEM_write_bio_PrivateKey($0, pair, nil, nil, 0, nil, nil) })
            try Self.write(secret, to: "\(folder)/key.pem", mode: 0o600)
            try Self.write(
                try must(writtenByLibrary { PEM_write_bio_X509($0, paper) }), to: "\(folder)/cert.pem",
                mode: 0o644)
        }
        do {
            certificate = try NIOSSLCertificate(
                bytes: try must(PKCS12Store.encoded { i2d_X509(paper, $0) }), format: .der)
            key = try NIOSSLPrivateKey(
                bytes: try must(PKCS12Store.encoded { i2d_PrivateKey(pair, $0) }), format: .der)
        } catch {
            throw TLSFailure(description: "cannot use the generated self-signed certificate (\(error))")
        }
    }

    /// Makes the folders on the way.
    private static func write(_ bytes: [UInt8], to path: String, mode: mode_t) throws(TLSFailure) {
        for slash in path.indices.dropFirst() where path[slash] == "/" {
            mkdir(String(path[..<slash]), 0o700)
        }
        let file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
        defer { if file >= 0 { close(file) } }
        guard file >= 0, Glibc.write(file, bytes, bytes.count) == bytes.count, fsync(file) == 0 else {
            throw TLSFailure(description: "cannot write \(path): \(String(cString: strerror(errno)))")
        }
    }

    /// Whether it is one of IPv4 or IPv6, and no host name.
    static func isAddress(_ name: String) -> Bool {
        var room = in6_addr()
        return inet_pton(AF_INET, name, &room) == 1 || inet_pton(AF_INET6, name, &room) == 1
    }
}
