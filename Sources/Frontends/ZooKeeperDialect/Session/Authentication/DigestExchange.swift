/// The server's part in SASL's DIGEST-MD5 (RFC 2831): a client proves that it knows a password without saying it.
///
///     client                          server
///       | a token, which may be empty   |
///       | ────────────────────────────► |  begin: a nonce and the realm
///       | ◄──────────────────────────── |
///       | its name, a nonce, a digest   |
///       | ────────────────────────────► |  accepted: a digest that only who knows the password can make
///       | ◄──────────────────────────── |
///
/// One exchange is for one connection, and is over with the second token, whatever came of it.
struct DigestExchange {
    enum Answer: Equatable {
        case challenge([UInt8])
        /// With what proves to the client that it has found the right server.
        case accepted(user: String, proof: [UInt8])
        case refused
    }

    /// For what the exchange is, which the client names in its digest.
    struct Service: Equatable {
        var name: String
        var host: String
        var realm: String

        /// What Java's client is told by ZooKeeper's library.
        static let zooKeeper = Service(name: "zookeeper", host: "zk-sasl-md5", realm: "zk-sasl-md5")
    }

    private enum Phase {
        case waiting
        case challenged(nonce: [UInt8])
        case over
    }

    private let service: Service
    private var phase = Phase.waiting

    init(_ service: Service = .zooKeeper) { self.service = service }

    /// - Parameters:
    ///   - nonce: printable, without quotation marks, and never the same; used in the first answer.
    ///   - password: that of a user, nil for nobody's name.
    mutating func onToken(
        _ token: [UInt8], nonce: @autoclosure () -> [UInt8], password: (String) -> String?
    ) -> Answer {
        switch phase {
        case .waiting:
            let nonce = nonce()
            phase = .challenged(nonce: nonce)
            let head = Array("realm=\"\(service.realm)\",nonce=\"".utf8)
            return .challenge(head + nonce + Array("\",charset=utf-8,algorithm=md5-sess".utf8))
        case .challenged(let nonce):
            phase = .over
            return judge(token, nonce, password)
        case .over: return .refused
        }
    }

    /// As `onToken`, but throws the cause of a refusal. That names no unknown user, who may be a misplaced password.
    mutating func step(_ token: [UInt8], nonce: @autoclosure () -> [UInt8], passwords: [String: String])
        throws -> SASLStep
    {
        if KerberosServer.isInitial(token) {
            throw SASLFailure("it uses Kerberos, but this server's JAAS section has no Krb5LoginModule")
        }
        var cause: String?
        let answer: Answer = onToken(token, nonce: nonce()) { (user: String) in
            cause =
                passwords[user] == nil
                ? cause ?? "the JAAS file has no such user" : "wrong password for the user \(user)"
            return passwords[user]
        }
        switch answer {
        case .challenge(let token): return .challenge(token)
        case .accepted(let user, let proof): return .accepted(name: user, proof: proof)
        case .refused: throw SASLFailure(cause ?? "the DIGEST-MD5 response is invalid")
        }
    }

    private func judge(_ token: [UInt8], _ nonce: [UInt8], _ password: (String) -> String?) -> Answer {
        guard let response = DigestResponse(token), response.nonce == nonce,
            response.count == Array("00000001".utf8), response.protection == Array("auth".utf8),
            response.realm == Array(service.realm.utf8), isForThisService(response.address)
        else { return .refused }
        for claim in response.claims {
            guard let password = password(claim.user),
                isEqual(response.proof(claim, password, prefix: "AUTHENTICATE"), response.digest)
            else { continue }
            let proof = response.proof(claim, password, prefix: "")
            return .accepted(user: claim.user, proof: Array("rspauth=".utf8) + proof)
        }
        return .refused
    }

    /// `zookeeper/zk-sasl-md5`; names of services and hosts are the same in capitals.
    private func isForThisService(_ address: [UInt8]) -> Bool {
        String(decoding: address, as: UTF8.self).lowercased()
            == "\(service.name)/\(service.host)".lowercased()
    }

    /// Takes as long wherever the two differ: an early end would tell how much of a guess is right.
    private func isEqual(_ a: [UInt8], _ b: [UInt8]) -> Bool {
        a.count == b.count && zip(a, b).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
