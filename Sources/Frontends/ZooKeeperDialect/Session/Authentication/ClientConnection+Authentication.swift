import Coordination
import NIOCore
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

    /// Nil if the response comes later, or closes the connection.
    func onToken(_ token: [UInt8], _ number: UInt32) -> ZooKeeperReply? {
        let authentication = authentication
        // As Apache's server answers that knows no users.
        guard authentication.offersSASL else { return .token(nil) }
        if kerberos == nil, let (login, mapping) = authentication.kerberos,
            authentication.passwords.isEmpty || KerberosServer.isInitial(token)
        {
            kerberos = KerberosServer(login) { try mapping.identity(of: $0) }
        }
        guard let kerberos, let channel: any Channel = socket?.channel else {
            let nonce: [UInt8] = Base64.encode(endpoint.drawPassword())
            return reply(
                to: Result { try exchange.step(token, nonce: nonce, passwords: authentication.passwords) },
                number)
        }
        awaitsKerberos = true
        SASLMechanism.clientThreads.run(whileActive: channel) {
            try kerberos.step(token)
        } then: { [self] (step: Result<SASLStep, any Error>) in
            guard !hasEnded else { return }
            awaitsKerberos = false
            endpoint.traffic.readClock()
            if let reply: ZooKeeperReply = reply(to: step, number) {
                requests.answer(number, reply, revision: 0)
            }
            advance()
            endpoint.flush()
        }
        return nil
    }

    private func reply(to step: Result<SASLStep, any Error>, _ number: UInt32) -> ZooKeeperReply? {
        switch step {
        case .success(.challenge(let token)): return .token(token)
        case .success(.accepted(let user, let proof)):
            add(ClientIdentity(scheme: ClientIdentity.sasl, id: Array(user.utf8)))
            if authentication.isSuperUser(user) { becomeSuperuser() }
            return .token(proof)
        case .failure(let cause):
            authenticationFailure = "\(cause)"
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
