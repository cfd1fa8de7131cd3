import CCrypto

/// Holds a client's certificate, which somebody trusted has signed, against what is asked of it besides.
struct ClientJudge: Sendable {
    private let hostNames: [String]
    private let commonNames: [String]
    /// If set, no certificate counts, for this reason.
    var refusal: String?

    init(_ limits: ClientLimits) {
        hostNames = limits.hostNames
        commonNames = limits.commonNames
    }

    /// Why the certificate, in DER, does not count; nil where it does.
    func fault(of certificate: [UInt8]) -> String? {
        if let refusal { return refusal }
        guard RevocationLists.areInUse || !hostNames.isEmpty || !commonNames.isEmpty else { return nil }
        defer { ERR_clear_error() }
        guard let parsed = CertificateSubject.parsed(certificate) else {
            return "its certificate cannot be read"
        }
        defer { X509_free(parsed) }
        if RevocationLists.contain(parsed) { return "its certificate was revoked" }
        if !commonNames.isEmpty {
            let name = CertificateSubject.commonName(of: parsed) ?? ""
            guard commonNames.contains(name) else {
                return
                    "its certificate has the common name \"\(name)\", not "
                    + "\(commonNames.joined(separator: " or "))"
            }
        }
        guard !hostNames.isEmpty else { return nil }
        let hasName = hostNames.contains {
            X509_check_host(parsed, $0, $0.utf8.count, 0, nil) == 1 || X509_check_ip_asc(parsed, $0, 0) == 1
        }
        return hasName ? nil : "its certificate is not valid for \(hostNames.joined(separator: " or "))"
    }
}
