import Coordination
import Endpoints
import Testing

@testable import EtcdDialect

@Suite("JWT validation") struct WebTokenTests {
    private func isAccepted(header: String = "", claims: String) throws -> Bool {
        let secret = Array("secret".utf8)
        let text = [#"{"alg":"HS256"\#(header)}"#, #"{"revision":1,\#(claims)}"#]
            .map { Base64URL.encode(Array($0.utf8)) }.joined(separator: ".")
        let token = text + "." + Base64URL.encode(MessageCode.make(of: Array(text.utf8), secret))
        let key = try WebTokenKey(method: "HS256", publicKey: nil, privateKey: secret)
        let rules = try MemoryStore().read { try UserReader($0).rules() }
        return TokenKeeper(.webToken(key, seconds: 60)).bearer(of: token, rules) != nil
    }

    @Test(
        "a token needs exact claim names and a current validity period",
        arguments: [
            (#""username":"a","nbf":1.5,"exp":99999999999"#, true), (#""User_Name":"a""#, false),
            (#""username":"a","exp":1"#, false), (#""username":"a","exp":"1""#, false),
            (#""username":"a","nbf":99999999999"#, false), (#""username":"a","nbf":"1""#, false),
        ])
    func validity(claims: String, expected: Bool) throws {
        #expect(try isAccepted(claims: claims) == expected)
    }

    @Test("a token with a critical header extension is refused")
    func criticalHeader() throws {
        #expect(try isAccepted(header: #","x":1"#, claims: #""username":"a""#))
        #expect(try !isAccepted(header: #","x":1,"crit":["x"]"#, claims: #""username":"a""#))
    }
}
