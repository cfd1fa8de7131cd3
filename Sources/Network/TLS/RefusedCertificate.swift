import CCrypto
import Glibc

/// Says what is wrong with a certificate that a handshake has refused; the handshake itself only says that it failed. Nothing
/// is let in or kept out by what is found here.
struct RefusedCertificate: ~Copyable {
    enum Use { case server, client }

    /// Of what a stranger's certificate may bring into a log, in characters.
    private static let textLimit = 300

    private let parsed: OpaquePointer

    /// Nil where the bytes are no certificate in DER.
    init?(_ bytes: [UInt8]) {
        guard let parsed = CertificateSubject.parsed(bytes) else { return nil }
        self.parsed = parsed
    }

    deinit {
        X509_free(parsed)
        ERR_clear_error()
    }

    /// Why no chain led from it to an authority.
    func fault(for use: Use) -> String {
        let whose = "its certificate (\(Self.text(ofName: X509_get_subject_name(parsed))))"
        let (begin, end) = (X509_get0_notBefore(parsed), X509_get0_notAfter(parsed))
        if X509_cmp_current_time(end) < 0 { return "\(whose) expired on \(Self.text(ofTime: end))" }
        if X509_cmp_current_time(begin) > 0 {
            return "\(whose) is not valid before \(Self.text(ofTime: begin))"
        }
        if X509_check_purpose(parsed, use == .server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT, 0)
            != 1
        {
            return "\(whose) has the wrong key usage: it does not allow \(use)Auth"
        }
        return
            "\(whose) is signed by \(Self.text(ofName: X509_get_issuer_name(parsed))), which is not a "
            + "trusted CA or has an invalid CA certificate"
    }

    /// For which names and addresses it is.
    var names: String {
        let place = X509_get_ext_by_NID(parsed, NID_subject_alt_name, -1)
        guard place >= 0, let part = X509_get_ext(parsed, place) else {
            return Self.text(ofName: X509_get_subject_name(parsed))
        }
        return Self.printed { X509V3_EXT_print($0, part, 0, 0) }
    }

    private static func text(ofName name: OpaquePointer?) -> String {
        printed { X509_NAME_print($0, name, 0) }
    }

    private static func text(ofTime time: UnsafePointer<ASN1_TIME>?) -> String {
        printed { ASN1_TIME_print($0, time) }
    }

    /// On one line, whatever the certificate holds.
    private static func printed(_ write: (OpaquePointer) -> Int32) -> String {
        let bytes = (writtenByLibrary(write) ?? []).prefix(textLimit)
        return String(
            decoding: bytes.map { (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
    }
}

/// What a function of libcrypto writes to a `BIO`; nil where it fails.
func writtenByLibrary(_ write: (OpaquePointer) -> Int32) -> [UInt8]? {
    guard let sink = BIO_new(BIO_s_mem()) else { return nil }
    defer { BIO_free(sink) }
    guard write(sink) > 0 else { return nil }
    let count = BIO_ctrl_pending(sink)
    var bytes = [UInt8](repeating: 0, count: count)
    return BIO_read(sink, &bytes, Int32(count)) == count ? bytes : nil
}
