import NIOPosix

// SASL's GSSAPI mechanism (RFC 4752). As in ZooKeeper, it only authenticates, and negotiates no security layer.
//
//     client                        server
//       | ticket ───────────────────► |
//       | ◄─────── the server's proof |   These two are left out unless the client
//       | empty token ──────────────► |   asks for mutual authentication.
//       | ◄──── signed list of layers |
//       | signed choice ────────────► |

/// The bit for "no security layer", and a maximum message size of 0.
private let noSecurityLayer: [UInt8] = [1, 0, 0, 0]

final class KerberosServer: SASLServer, @unchecked Sendable {
    private enum Phase {
        case awaitingTicket
        case sentProof(client: String)
        case sentLayers(client: String)
        case over
    }

    private let context: SecurityContext
    private let identify: @Sendable (String) throws -> String
    private var phase: Phase = .awaitingTicket

    /// - Parameter identify: returns the name for an authenticated principal, or throws to refuse it.
    init(_ login: KerberosLogin, identify: @escaping @Sendable (String) throws -> String) {
        (context, self.identify) = (SecurityContext(login), identify)
    }

    /// ZooKeeper's protocol does not name the mechanism, but GSSAPI's first token has this tag (RFC 2743, section 3.1).
    static func isInitial(_ token: [UInt8]) -> Bool { token.first == 0x60 }

    func step(_ token: [UInt8]) throws -> SASLStep {
        guard token.count <= SASLMechanism.maxTokenBytes else {
            throw SASLFailure("the token exceeds \(SASLMechanism.maxTokenBytes) bytes")
        }
        switch exchange(&phase, with: .over) {
        case .awaitingTicket:
            guard Self.isInitial(token) else {
                throw SASLFailure("it does not use Kerberos, which this server requires")
            }
            let (client, reply): (String, [UInt8]) = try context.accept(token)
            guard !reply.isEmpty else { return try offerLayers(to: client) }
            phase = .sentProof(client: client)
            return .challenge(reply)
        case .sentProof(let client): return try offerLayers(to: client)
        case .sentLayers(let client):
            // An authorization ID may follow. It is ignored, so that no client can act as another.
            let choice: [UInt8] = try context.unwrap(token)
            guard choice.count >= 4, choice[0] == noSecurityLayer[0] else {
                throw SASLFailure("\(client) asks for a SASL security layer; use TLS instead")
            }
            return .accepted(name: try identify(client), proof: nil)
        case .over: throw SASLFailure("it has sent a token after the end of the exchange")
        }
    }

    private func offerLayers(to client: String) throws -> SASLStep {
        phase = .sentLayers(client: client)
        return .challenge(try context.wrap(noSecurityLayer))
    }
}

final class KerberosClient: SASLClient, @unchecked Sendable {
    private let login: KerberosLogin
    private let service: String
    private let context: SecurityContext
    private var isEstablished: Bool = false

    /// A `service` without a realm is in the client's.
    init(_ login: KerberosLogin, service: String) {
        let realm: String = login.principal.flatMap(KerberosName.init)?.realm ?? login.defaultRealm
        (self.login, context) = (login, SecurityContext(login))
        self.service = service.contains("@") ? service : "\(service)@\(realm)"
    }

    func respond(to challenge: [UInt8]) throws -> [UInt8] {
        guard isEstablished else {
            let output: SecurityContext.Output = try context.initiate(to: service, challenge)
            isEstablished = output.isComplete
            return output.bytes
        }
        let layers: [UInt8] = try context.unwrap(challenge)
        guard layers.count == 4, layers[0] & noSecurityLayer[0] != 0 else {
            throw SASLFailure("\(service) requires a SASL security layer")
        }
        return try context.wrap(noSecurityLayer)
    }

    func finish(proof: [UInt8]) throws {
        guard isEstablished else { throw SASLFailure("the server has not proved that it is \(service)") }
    }

    func onRejected() -> String {
        if isEstablished {
            return
                "the server does not admit \(login.principal ?? ""), whose host must be in one of its server.N lines"
        }
        // The service's key may have changed since the ticket was cached.
        SASLMechanism.outgoingPeerThreads.submit { [login] _ in
            try? login.library.destroyTicketCache(login.ticketCache)
        }
        return "the server has rejected the ticket for \(service); its log has the cause"
    }
}
