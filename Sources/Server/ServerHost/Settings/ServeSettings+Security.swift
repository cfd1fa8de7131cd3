import CommandSupport
import ServerConfiguration
import TLS

extension ServeSettings {
    /// - Parameter urls: on which the member listens for the others.
    mutating func takePeerSecurity(_ values: FlagValues, _ urls: [ServerURL]) throws(UsageError) {
        server.isInTLSTransition = values.isTrue("peer-tls-transition")
        if server.isInTLSTransition {
            guard urls.contains(where: \.isEncrypted) else {
                throw UsageError(
                    message:
                        "--peer-tls-transition needs an https URL in --listen-peer-urls, and a peer certificate"
                )
            }
            notices.append(
                "the peer port still accepts plaintext and unverified certificates; when all members have their certificates, remove --peer-tls-transition"
            )
        }
        if !values["peer-secret-file"].isEmpty { return try takePeerSecret(values, urls) }
        guard let listening = try EncryptionFlags.members.settings(values, for: urls, &notices) else {
            return
        }
        var dialling = listening
        // The allowed names apply to incoming connections. An outgoing one verifies the host of the peer URL.
        dialling.clientLimits.hostNames = []
        if let other = try EncryptionFlags.identity("peer-client-cert-file", "peer-client-key-file", values) {
            dialling.identity = other
        }
        peerEncryption = (listening, dialling)
    }

    /// `--peer-secret-file` works like Consul's `encrypt` key.
    private mutating func takePeerSecret(_ values: FlagValues, _ urls: [ServerURL]) throws(UsageError) {
        let texts: [String] = [
            "peer-cert-file", "peer-key-file", "peer-client-cert-file", "peer-client-key-file",
            "peer-trusted-ca-file",
            "peer-crl-file", "peer-cert-allowed-cn", "peer-cert-allowed-hostname",
        ]
        if let other: String = texts.first(where: { !values[$0].isEmpty })
            ?? ["peer-auto-tls", "peer-client-cert-auth"].first(where: { values.isTrue($0) })
        {
            throw UsageError(
                message:
                    "--peer-secret-file cannot be used together with --\(other), or with a configuration file "
                    + "that protects the peer port; remove one of them")
        }
        guard Set(urls.map(\.isEncrypted)).count <= 1 else {
            throw UsageError(
                message:
                    "--peer-secret-file needs the same scheme in all of --listen-peer-urls; use only https")
        }
        let path: String = values["peer-secret-file"]
        let secret: [UInt8] = Array(trimmed(try ProcessInput.contents(path)).utf8)
        guard secret.count >= 16 else {
            throw UsageError(
                message:
                    "--peer-secret-file: the secret in \(path) has fewer than 16 characters; create one with "
                    + "openssl rand -base64 32")
        }
        var settings = TLSSettings(identity: .sharedKey(secret), authorities: nil)
        try EncryptionFlags.applyVersionsAndCipherSuites(values, to: &settings)
        (peerEncryption, hasPeerSecret) = ((settings, settings), true)
    }
}
