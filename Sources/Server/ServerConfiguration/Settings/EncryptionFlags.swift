import CommandSupport
import TLS

/// The flags that say how one kind of listener is encrypted.
package struct EncryptionFlags {
    let certificate, key, makesOwn, wantsCertificates, authorities, hostNames: String
    var commonNames: String?

    package static let clients = EncryptionFlags(
        certificate: "cert-file", key: "key-file", makesOwn: "auto-tls",
        wantsCertificates: "client-cert-auth",
        authorities: "trusted-ca-file",
        hostNames: "client-cert-allowed-hostname")
    package static let members = EncryptionFlags(
        certificate: "peer-cert-file", key: "peer-key-file", makesOwn: "peer-auto-tls",
        wantsCertificates: "peer-client-cert-auth", authorities: "peer-trusted-ca-file",
        hostNames: "peer-cert-allowed-hostname",
        commonNames: "peer-cert-allowed-cn")

    /// Nil where neither of the two files is named.
    package static func identity(
        _ certificate: String, _ key: String, _ values: FlagValues
    ) throws(UsageError) -> TLSSettings.Identity? {
        switch (values[certificate], values[key]) {
        case ("", ""): return nil
        case ("", _), (_, ""): throw UsageError(message: "--\(certificate) and --\(key) must both be given")
        case (let certificate, let key): return .stored(.init(path: certificate), key: .init(path: key))
        }
    }

    /// Nil where nothing is to be encrypted.
    ///
    /// - Parameter mayBePlaintext: whether a URL without TLS may stay open beside one that requires certificates.
    package func settings(
        _ values: FlagValues, for urls: [ServerURL], _ notices: inout [String],
        mayBePlaintext: (ServerURL) -> Bool = { _ in false }
    ) throws(UsageError) -> TLSSettings? {
        try refuseUnenforcedVerification(values, for: urls)
        let identity: TLSSettings.Identity
        if let stored = try Self.identity(certificate, key, values) {
            identity = stored
        } else if values.isTrue(makesOwn) {
            identity = .made(
                names: Set(urls.map(\.host).filter { !$0.isEmpty } + ["localhost", "127.0.0.1"]).sorted(),
                years: values.integer("self-signed-cert-validity") ?? 1)
        } else if let url = urls.first(where: \.isEncrypted) {
            throw UsageError(
                message:
                    "TLS key/cert (--\(certificate)/--\(key)) must be provided for \(url.text)")
        } else {
            return nil
        }
        if let url = urls.first, !urls.contains(where: \.isEncrypted) {
            throw UsageError(
                message:
                    "--\(values[certificate].isEmpty ? makesOwn : certificate) has no effect on \(url.text), "
                    + "which has no TLS; use an https URL, or remove the flag")
        }
        if let url = urls.first(where: { !$0.isEncrypted }) {
            notices.append("\(url.text) is served without TLS although a certificate is configured")
        }
        var settings = TLSSettings(
            identity: identity, authorities: values.nonemptyText(authorities).map { .init(path: $0) })
        // As with etcd's, who names authorities wants to see what they have signed.
        let wantsCertificates =
            values.isTrue(self.wantsCertificates) || settings.authorities != nil
        settings.clientCertificates = wantsCertificates ? .need : .none
        if wantsCertificates, settings.authorities == nil, !urls.isEmpty {
            throw UsageError(
                message:
                    "--\(self.wantsCertificates) needs --\(authorities), the CA certificate that verifies the clients"
            )
        }
        if wantsCertificates, let url = urls.first(where: { !$0.isEncrypted && !mayBePlaintext($0) }) {
            throw UsageError(
                message:
                    "--\(authorities) is not enforced on \(url.text), which has no TLS and would admit clients "
                    + "without a certificate; use https there too, or remove the URL")
        }
        settings.clientLimits.hostNames = values.list(hostNames)
        settings.clientLimits.commonNames = commonNames.map(values.list) ?? []
        try Self.applyVersionsAndCipherSuites(values, to: &settings)
        return settings
    }

    /// Throws if a flag restricts the clients' certificates although no client would be asked for one.
    private func refuseUnenforcedVerification(_ values: FlagValues, for urls: [ServerURL]) throws(UsageError)
    {
        guard let url = urls.first else { return }
        let request =
            values.isTrue(wantsCertificates)
            ? wantsCertificates : values[authorities].isEmpty ? nil : authorities
        let restriction = [hostNames, commonNames].compactMap(\.self).first {
            !values[$0].isEmpty
        }
        if let flag = request ?? restriction, !urls.contains(where: \.isEncrypted) {
            throw UsageError(
                message: "--\(flag) is not enforced on \(url.text), which has no TLS; use an https URL with "
                    + "--\(certificate) and --\(key), or remove the flag")
        }
        if let restriction, request == nil {
            throw UsageError(
                message: "--\(restriction) is not enforced unless clients must present a certificate; "
                    + "set --\(authorities) or remove the flag")
        }
    }

    /// Applies `--tls-min-version`, `--tls-max-version` and `--cipher-suites`.
    package static func applyVersionsAndCipherSuites(_ values: FlagValues, to settings: inout TLSSettings)
        throws(UsageError)
    {
        let least: TLSSettings.Version = values["tls-min-version"] == "TLS1.3" ? .tls13 : .tls12
        let most: TLSSettings.Version = values["tls-max-version"] == "TLS1.2" ? .tls12 : .tls13
        guard least <= most else {
            throw UsageError(message: "--tls-min-version must not be above --tls-max-version")
        }
        settings.versions = least...most
        // Those of TLS 1.3 are offered whatever the list says, as by etcd.
        let suites = values.list("cipher-suites").filter { !CipherSuites.ofLatestVersion.contains($0) }
        if let unknown = suites.first(where: { !CipherSuites.has($0) }) {
            throw UsageError(
                message:
                    "--cipher-suites: unsupported cipher suite \(unknown); expected one of "
                    + CipherSuites.selectable.joined(separator: ", ")
            )
        }
        if !suites.isEmpty { settings.cipherSuites = suites }
    }
}

extension ServerURL {
    /// Whether only this machine can connect to a listener at this URL.
    package var isOnThisMachineOnly: Bool {
        socketPath != nil || ["localhost", "::1"].contains(host) || host.hasPrefix("127.")
    }
}
