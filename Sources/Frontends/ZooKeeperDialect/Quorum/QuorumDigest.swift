import Endpoints
import TextForms

// DIGEST-MD5 (RFC 2831) between servers.

private let service = DigestExchange.Service(
    name: "zookeeper-quorum", host: "zk-quorum-sasl-md5", realm: "zk-quorum-sasl-md5")

private func makeNonce() -> [UInt8] { Base64.encode((0..<24).map { _ in UInt8.random(in: 0...255) }) }

final class QuorumDigestServer: SASLServer, @unchecked Sendable {
    private let passwords: [String: String]
    private var exchange = DigestExchange(service)

    init(passwords: [String: String]) { self.passwords = passwords }

    func step(_ token: [UInt8]) throws -> SASLStep {
        try exchange.step(token, nonce: makeNonce(), passwords: passwords)
    }
}

final class QuorumDigestClient: SASLClient, @unchecked Sendable {
    private let user: String
    private let password: String
    private var expectedProof: [UInt8]?

    init(user: String, password: String) { (self.user, self.password) = (user, password) }

    func respond(to challenge: [UInt8]) throws -> [UInt8] {
        guard !challenge.isEmpty else { return [] }
        let nonce: [UInt8] = DigestResponse.values(in: challenge)?["nonce"] ?? []
        let fields: [(name: String, value: String)] = [
            ("username", user), ("realm", service.realm), ("digest-uri", "\(service.name)/\(service.host)"),
            ("nonce", String(decoding: nonce, as: UTF8.self)),
            ("cnonce", String(decoding: makeNonce(), as: UTF8.self)),
        ]
        let quoted: [String] = fields.map {
            "\($0.name)=\"\($0.value.replacing("\\", with: "\\\\").replacing("\"", with: "\\\""))\","
        }
        let head: [UInt8] = Array("\(quoted.joined())charset=utf-8,nc=00000001,qop=auth,response=".utf8)
        guard !nonce.isEmpty, expectedProof == nil, let response = DigestResponse(head) else {
            throw SASLFailure("the server has sent no valid DIGEST-MD5 challenge")
        }
        expectedProof = "rspauth=".utf8 + response.proof(response.claims[0], password, prefix: "")
        return head + response.proof(response.claims[0], password, prefix: "AUTHENTICATE")
    }

    func finish(proof: [UInt8]) throws {
        guard let expectedProof, MessageCode.areEqual(expectedProof, proof) else {
            throw SASLFailure("the server has not proved that it knows the password of \(user)")
        }
    }

    func onRejected() -> String {
        expectedProof == nil
            ? "the server does not accept DIGEST-MD5"
            : "the server has rejected the user \(user) or its password"
    }
}
