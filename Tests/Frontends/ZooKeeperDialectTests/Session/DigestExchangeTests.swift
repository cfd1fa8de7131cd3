import Testing

@testable import ZooKeeperDialect

@Suite("SASL by digest") struct DigestExchangeTests {
    private static let passwords = ["chris": "secret", "jörg": "gehéim", "日本": "語"]

    private func begun(_ service: DigestExchange.Service, _ nonce: String) -> DigestExchange {
        var exchange = DigestExchange(service)
        _ = exchange.onToken([], nonce: bytes(nonce)) { _ in nil }
        return exchange
    }

    private func answer(_ exchange: DigestExchange, _ response: String) -> DigestExchange.Answer {
        var exchange = exchange
        return exchange.onToken(bytes(response), nonce: []) { Self.passwords[$0] }
    }

    /// RFC 2831, section 4: the conversation of an IMAP client.
    private let example = """
        charset=utf-8,username="chris",realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",nc=00000001,\
        cnonce="OA6MHXh6VqTrRk",digest-uri="imap/elwood.innosoft.com",\
        response=d388dad90d4bbd760a152321f2143af7,qop=auth
        """
    private let service = DigestExchange.Service(
        name: "imap", host: "elwood.innosoft.com", realm: "elwood.innosoft.com")

    @Test("the RFC's example is accepted, with the proof that stands there")
    func standard() {
        let proof = bytes("rspauth=ea40f60335c427b5527b84dbabcdfffd")
        #expect(answer(begun(service, "OA6MG9tEQGm2hh"), example) == .accepted(user: "chris", proof: proof))
    }

    @Test("a challenge is what Java's server says, whatever the first token is")
    func challenge() {
        for token in ["", "hello"] {
            var exchange = DigestExchange()
            let answer = exchange.onToken(bytes(token), nonce: bytes("abc=")) { _ in nil }
            let text = #"realm="zk-sasl-md5",nonce="abc=",charset=utf-8,algorithm=md5-sess"#
            #expect(answer == .challenge(bytes(text)))
        }
    }

    @Test(
        "whatever is otherwise than it was agreed is refused",
        arguments: [
            ("chris", "alice"), ("chris", ""), ("d388", "d389"), ("response=d388", "response="),
            ("OA6MG9tEQGm2hh", "OA6MG9tEQGm2hi"), ("nc=00000001", "nc=00000002"),
            ("qop=auth", "qop=auth-int"),
            ("imap/", "ldap/"), ("imap/elwood", "imap/other"), (#"realm="elwood.innosoft.com","#, ""),
            ("cnonce", "other"), ("charset=utf-8", #"nonce="x""#), (#""chris""#, #""chris"#),
            ("username=", "username"),
        ])
    func refused(old: String, new: String) {
        let response = example.replacing(old, with: new)
        #expect(response != example)
        #expect(answer(begun(service, "OA6MG9tEQGm2hh"), response) == .refused)
    }

    @Test("an exchange is over with its second token, whatever came of it")
    func over() {
        var exchange = begun(service, "OA6MG9tEQGm2hh")
        _ = exchange.onToken(bytes("nonsense"), nonce: []) { Self.passwords[$0] }
        #expect(answer(exchange, example) == .refused)
        exchange = begun(service, "OA6MG9tEQGm2hh")
        _ = exchange.onToken(bytes(example), nonce: []) { Self.passwords[$0] }
        #expect(answer(exchange, example) == .refused)
    }

    /// Digests as Python's hashlib has them: of Latin letters one byte each, as the RFC wants it where that is possible, and
    /// of UTF-8 as pure-sasl makes them, which does not say so.
    @Test("names and passwords beyond ASCII are known in the forms in which clients write them")
    func unicode() {
        func response(_ user: String, _ digest: String, charset: String = "charset=utf-8,") -> String {
            #"\#(charset)username="\#(user)",realm="zk-sasl-md5",nonce="n",nc=00000001,cnonce="c","#
                + #"digest-uri="zookeeper/zk-sasl-md5",response=\#(digest),qop=auth"#
        }
        func user(_ response: String) -> String? {
            guard case .accepted(let user, _) = answer(begun(.zooKeeper, "n"), response) else { return nil }
            return user
        }
        #expect(user(response("jörg", "b97302cc561322d1684c5e9840216ea9")) == "jörg")
        #expect(user(response("jörg", "85d276f1fb554b4df710c8c28edd0a9d")) == nil)
        #expect(user(response("jörg", "85d276f1fb554b4df710c8c28edd0a9d", charset: "")) == "jörg")
        #expect(user(response("日本", "43ba41c25640bdc313a1bb2be8cfaca7")) == "日本")
    }
}
