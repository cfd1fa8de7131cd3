import Coordination
import TextForms

// How a client proves who it is, beside digests: by the certificate with which its connection is encrypted, and by SASL.
extension ClientConnection {
    /// How far the encryption of a connection has come.
    enum Encryption { case none, begun, done }

    private var authentication: AuthenticationSettings { endpoint.settings.authentication }

    // MARK: Certificates

    /// - Parameter certificate: in DER; somebody whom the operator trusts has signed it. Nil where the client has none.
    func onEncrypted(_ certificate: [UInt8]?) {
        encryption = .done
        guard let certificate else { return }
        // Nobody signs a certificate that cannot be read; its client is nobody in particular then.
        guard let subject = SubjectName(certificate: certificate) else { return }
        add(ClientIdentity(scheme: ClientIdentity.certificate, id: Array(subject.text.utf8)))
        if subject.text == authentication.certificateSuperUser { becomeSuperuser() }
    }

    /// Whether it has shown one, which an `auth` of that scheme asks.
    var hasCertificate: Bool { actor.identities.contains { $0.scheme == ClientIdentity.certificate } }

    // MARK: SASL

    /// Nil where the connection ends with the answer.
    func onToken(_ token: [UInt8], _ number: UInt32) -> ZooKeeperReply? {
        let authentication = authentication
        // As Apache's server answers that knows no users.
        guard !authentication.passwords.isEmpty else { return .token(nil) }
        let answer = exchange.onToken(token, nonce: Base64.encode(endpoint.drawPassword())) {
            authentication.passwords[$0]
        }
        switch answer {
        case .challenge(let token): return .token(token)
        case .accepted(let user, let proof):
            add(ClientIdentity(scheme: ClientIdentity.sasl, id: Array(user.utf8)))
            if user == authentication.superUser { becomeSuperuser() }
            return .token(proof)
        case .refused:
            auditFailedLogin(scheme: ClientIdentity.sasl)
            let error: ZooKeeperError =
                authentication.requiredSchemes.contains("sasl")
                ? .sessionClosedForWantOfSASL : .authenticationFailed
            requests.answer(number, .tokenRefused(error), revision: 0, endsConnection: true)
            return nil
        }
    }
}

extension RequestQueue.State {
    /// Whether the client says by it who it is.
    var isProof: Bool {
        switch self {
        case .held(.auth), .held(.sasl): true
        default: false
        }
    }
}
