import Endpoints
import Testing

@testable import ConsulDialect

@Suite("JWT claims at login") struct TokenClaimsTests {
    /// An Ed25519 key pair that only tests use.
    private static let privateKey: String =
        "-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2VwBCIEIBhcv6GdS6DM+ec2MHtEGY7wGHYPAOTR9lwnS9mpYiFQ\n"
        + "-----END PRIVATE KEY-----\n"
    private static let publicKey: String =
        #"-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEAClHRrx0I6Nd5fH9UNSUW1JkjRX8MJv01wzqOG7bdxxc=\n"#
        + #"-----END PUBLIC KEY-----\n"#

    private func method(_ settings: String) throws -> LoginMethod {
        let config =
            #""JWTSupportedAlgs":["EdDSA"],"JWTValidationPubKeys":["\#(Self.publicKey)"]"#
            + (settings.isEmpty ? "" : "," + settings)
        let text = #"{"Name":"m","Type":"jwt","Config":{\#(config)}}"#
        return try LoginMethod(RequestFields(try JSONReader.value(in: Array(text.utf8))))
    }

    /// Logs in at second 1000.
    private func logIn(_ settings: String, _ claims: String) throws -> JSONValue? {
        let signer = try WebTokenKey(method: "EdDSA", publicKey: nil, privateKey: Array(Self.privateKey.utf8))
        let token = try #require(signer.token(claims: Array("{\(claims)}".utf8)))
        let method = try method(settings)
        return try method.signedClaims(of: token).flatMap { try method.attributes(of: $0, at: 1000) }
    }

    @Test(
        "audience and issuer must match exactly",
        arguments: [
            ("", #""sub":"a""#, true), ("", #""aud":[]"#, true), ("", #""aud":"other""#, false),
            ("", #""aud":["other"]"#, false), ("", #""aud":{}"#, false),
            (#""BoundAudiences":["us"]"#, #""aud":["other","us"]"#, true),
            (#""BoundAudiences":["us"]"#, #""aud":"us""#, true),
            (#""BoundAudiences":["us"]"#, #""AUD":"us""#, false),
            (#""BoundAudiences":["us"]"#, #""aud":[["us"]]"#, false),
            (#""BoundAudiences":["1"]"#, #""aud":1"#, false), (#""BoundIssuer":"K""#, #""iss":"K""#, true),
            (#""BoundIssuer":"K""#, #""I_S_S":"K""#, false),
            (#""BoundIssuer":"K""#, #""iss":"\u212a""#, false),
        ] as [(String, String, Bool)])
    func binding(settings: String, claims: String, isAccepted: Bool) throws {
        #expect((try logIn(settings, #""exp":2000,"# + claims) != nil) == isAccepted)
    }

    @Test(
        "time claims must be numbers, and the leeways apply",
        arguments: [
            ("", #""exp":940"#, true), ("", #""exp":939"#, false), ("", #""EXP":2000"#, false),
            ("", #""exp":"1","iat":1000"#, false), ("", #""exp":2000,"nbf":"1500""#, false),
            ("", #""exp":1e999,"iat":1000"#, false), ("", #""exp":2000,"nbf":1e30"#, false),
            ("", #""iat":790"#, true), ("", #""iat":789"#, false), ("", #""exp":2000,"nbf":1061"#, false),
            (#""ClockSkewLeeway":"-1s""#, #""exp":999"#, false),
            (#""ClockSkewLeeway":"-1s""#, #""exp":1000"#, true),
            (#""ClockSkewLeeway":"5m""#, #""exp":700"#, true),
            (#""ClockSkewLeeway":5000000000"#, #""exp":994"#, false),
            (#""ExpirationLeeway":"10s""#, #""iat":929"#, false),
            (#""ExpirationLeeway":"10m""#, #""iat":400"#, true),
            (#""NotBeforeLeeway":"10s""#, #""exp":1070"#, true),
            (#""NotBeforeLeeway":"10s""#, #""exp":1071"#, false),
        ] as [(String, String, Bool)])
    func times(settings: String, claims: String, isAccepted: Bool) throws {
        #expect((try logIn(settings, claims) != nil) == isAccepted)
    }

    @Test("an auth method with a leeway that is not a duration is refused")
    func malformedLeeway() {
        #expect(throws: ConsulFault.self) { try method(#""ClockSkewLeeway":"soon""#) }
    }

    @Test(
        "claims are mapped by exact name or by JSON pointer",
        arguments: [
            ("User_Name", "a"), ("username", nil), ("/x~1y/~0", "b"), ("/list/1", "d"), ("/list/01", nil),
            ("/list/2", nil), ("/list/-1", nil), ("/LIST/0", nil), ("//list/0", nil), ("/~01", "e"),
        ] as [(String, String?)])
    func mapping(name: String, value: String?) throws {
        let claims = #""exp":2000,"User_Name":"a","x/y":{"~":"b"},"list":["c","d"],"~1":"e""#
        let mapped = try #require(try logIn(#""ClaimMappings":{"\#(name)":"v"}"#, claims))
        #expect(mapped["value"]?["v"] == .text(value ?? ""))
    }

    @Test(
        "a claim that its mapping cannot represent whole is refused",
        arguments: [
            ("ClaimMappings", #"["staff","guests"]"#), ("ClaimMappings", "[]"),
            ("ClaimMappings", #"{"a":1}"#),
            ("ListClaimMappings", #"["staff",{"name":"guests"}]"#), ("ListClaimMappings", #"{"a":1}"#),
        ])
    func unrepresentable(mapping: String, claim: String) {
        #expect(throws: ConsulFault.self) {
            try logIn(#""\#(mapping)":{"team":"team"}"#, #""exp":2000,"team":\#(claim)"#)
        }
    }
}
