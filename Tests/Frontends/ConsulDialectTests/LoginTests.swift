import Endpoints
import Testing

@testable import ConsulDialect

@Suite("Logging in") struct LoginTests {
    /// Made for these tests alone.
    private static let keys = (
        own: """
        -----BEGIN PRIVATE KEY-----
        MC4CAQAwBQYDK2VwBCIEIBhcv6GdS6DM+ec2MHtEGY7wGHYPAOTR9lwnS9mpYiFQ
        -----END PRIVATE KEY-----
        """,
        other:
            "-----BEGIN PUBLIC KEY-----\\nMCowBQYDK2VwAyEAClHRrx0I6Nd5fH9UNSUW1JkjRX8MJv01wzqOG7bdxxc=\\n-----END PUBLIC KEY-----\\n"
    )

    private let world: ConsulWorld
    private let signer: WebTokenKey

    init() throws {
        world = try ConsulWorld { settings in
            settings.access.isOn = true
            settings.access.allowsByDefault = false
            settings.access.managementToken = "root"
        }
        signer = try WebTokenKey(method: "EdDSA", publicKey: nil, privateKey: Array(Self.keys.own.utf8))
        let config =
            #"{"JWTSupportedAlgs":["EdDSA"],"JWTValidationPubKeys":["\#(Self.keys.other)"],"BoundIssuer":"us","#
            + #""BoundAudiences":["synod"],"ClaimMappings":{"sub":"name"},"ListClaimMappings":{"groups":"groups"}}"#
        #expect(
            try ask(
                "PUT", "/v1/acl/auth-method",
                #"{"Name":"us","Type":"jwt","MaxTokenTTL":"1h","Config":\#(config)}"#
            )
            .status == 200)
        #expect(
            try ask(
                "PUT", "/v1/acl/binding-rule",
                ##"{"AuthMethod":"us","BindType":"service","BindName":"${value.name}","Selector":"\"ops\" in list.groups"}"##
            ).status == 200)
    }

    private func ask(
        _ method: String, _ path: String, _ body: String = "", as secret: String = "root"
    ) throws -> ConsulWorld.Answer { try world.ask(method, path + "?token=" + secret, body) }

    private func logIn(_ claims: String) throws -> ConsulWorld.Answer {
        let token = try #require(signer.token(claims: Array(claims.utf8)))
        return try world.ask("POST", "/v1/acl/login", #"{"AuthMethod":"us","BearerToken":"\#(token)"}"#)
    }

    private func claims(_ more: String = "") -> String {
        let now = Timestamp.now
        return
            #"{"iss":"us","aud":["synod"],"sub":"web","groups":["ops"],"iat":\#(now),"exp":\#(now + 60)\#(more)}"#
    }

    @Test("whoever proves who he is gets what a rule gives him, until he logs out")
    func grants() throws {
        let answer = try logIn(claims())
        #expect(answer.status == 200 && answer.body.contains("ExpirationTime"))
        guard case .text(let secret)? = try JSONReader.value(in: Array(answer.body.utf8))["SecretID"] else {
            Issue.record("\(answer)")
            return
        }
        func register(_ name: String) throws -> Int {
            try ask("PUT", "/v1/agent/service/register", #"{"Name":"\#(name)"}"#, as: secret).status
        }
        #expect(try register("web") == 200)
        #expect(try register("db") == 403)
        #expect(try ask("POST", "/v1/acl/logout", as: secret).status == 200)
        #expect(try register("web") == 403)
    }

    @Test(
        "a token that is over, is another's or is for nobody opens nothing",
        arguments: [
            ("\"exp\":", "\"exp\":1,\"was\":"), ("\"us\"", "\"them\""), ("\"synod\"", "\"others\""),
            ("\"ops\"", "\"devs\""),
        ])
    func refused(part: String, other: String) throws {
        #expect(try logIn(claims().replacing(part, with: other)).status == 403)
    }

    @Test("what a way to log in has given goes with it")
    func removed() throws {
        #expect(try logIn(claims()).status == 200)
        #expect(try ask("DELETE", "/v1/acl/auth-method/us").body == "true")
        #expect(try ask("GET", "/v1/acl/binding-rules").body == "[]")
        #expect(try !ask("GET", "/v1/acl/tokens").body.contains("login"))
    }
}
