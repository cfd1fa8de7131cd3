import CCrypto

/// The common name in a certificate's subject, by which etcd knows a user.
package enum CertificateSubject {
    /// Nil where the bytes are no certificate in DER, or it has none.
    package static func commonName(of certificate: [UInt8]) -> String? {
        defer { ERR_clear_error() }
        guard let parsed = parsed(certificate) else { return nil }
        defer { X509_free(parsed) }
        return commonName(of: parsed)
    }

    /// The caller frees it.
    static func parsed(_ certificate: [UInt8]) -> OpaquePointer? {
        certificate.withUnsafeBufferPointer { buffer in
            var start = buffer.baseAddress
            return d2i_X509(nil, &start, buffer.count)
        }
    }

    /// The last, as Go has it.
    static func commonName(of parsed: OpaquePointer) -> String? {
        let subject = X509_get_subject_name(parsed)
        var place: Int32 = -1
        while case let next = X509_NAME_get_index_by_NID(subject, NID_commonName, place), next >= 0 {
            place = next
        }
        guard place >= 0, let text = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, place)) else {
            return nil
        }
        var bytes: UnsafeMutablePointer<UInt8>?
        let count = ASN1_STRING_to_UTF8(&bytes, text)
        guard count >= 0, let bytes else { return nil }
        defer { CRYPTO_free(bytes, nil, 0) }
        return String(decoding: UnsafeBufferPointer(start: bytes, count: Int(count)), as: UTF8.self)
    }
}
