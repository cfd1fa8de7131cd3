import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("How ZooKeeper's clients prove who they are") struct AuthenticationTests {
    private func harness(_ change: (inout AuthenticationSettings) -> Void) throws -> SessionHarness {
        var settings = ZooKeeperSettings()
        settings.authentication.passwords = ["ann": "secret", "root": "mighty"]
        settings.authentication.superUser = "root"
        settings.authentication.takesCertificates = true
        settings.authentication.certificateSuperUser = "CN=root"
        change(&settings.authentication)
        return try SessionHarness(settings)
    }

    /// What stands before the subject, and the subject with one name; nothing else of a certificate is looked at.
    private func certificate(_ name: String, hasVersion: Bool = true) -> [UInt8] {
        func element(_ tag: UInt8, _ content: [UInt8]) -> [UInt8] { [tag, UInt8(content.count)] + content }
        let pair = element(0x30, [0x06, 0x03, 0x55, 0x04, 0x03] + element(0x0c, bytes(name)))
        let others = element(0x02, [1]) + element(0x30, []) + element(0x30, []) + element(0x30, [])
        let fields = (hasVersion ? element(0xa0, [0x02, 0x01, 0x02]) : []) + others
        return element(0x30, element(0x30, fields + element(0x30, element(0x31, pair))))
    }

    /// Both tokens of a client that knows the password, or thinks so.
    private func prove(_ client: TestClient, _ user: String, _ password: String) throws -> String {
        let challenge = try #require(client.ask(.sasl(token: [])).first)
        let parts = challenge.split(separator: "\"")
        let nonce = String(try #require(parts.count > 3 ? parts[3] : nil))
        let colon = bytes(":")
        let secret = MD5.hash(bytes("\(user):zk-sasl-md5:\(password)"))
        let key = MD5.digits(secret + bytes(":\(nonce):own"))
        let purpose = MD5.digits(bytes("AUTHENTICATE:zookeeper/zk-sasl-md5"))
        let digest = MD5.digits(key + colon + bytes("\(nonce):00000001:own:auth:") + purpose)
        let response =
            #"username="\#(user)",realm="zk-sasl-md5",nonce="\#(nonce)",nc=00000001,cnonce="own","#
            + #"digest-uri="zookeeper/zk-sasl-md5",response=\#(text(digest))"#
        return try client.ask(.sasl(token: bytes(response))).joined()
    }

    private func create(_ path: String, _ scheme: String, _ id: String) -> ZooKeeperRequest {
        let access = [AccessEntry(.all, ClientIdentity(scheme: bytes(scheme), id: bytes(id)))]
        return .change(WantedChange(operation: .create(.init(path: bytes(path), access: access))))
    }

    @Test("who knows a password is known by SASL, and an access list can name them")
    func sasl() throws {
        let harness = try harness { _ in }
        let (ann, other, root) = (try harness.client(), try harness.client(), try harness.client())
        #expect(try prove(ann, "ann", "secret").hasPrefix("token"))
        #expect(try ann.ask(create("/a", "auth", ""), .get("/a")) == ["path /a", "data "])
        #expect(try other.ask(.get("/a")) == ["noAuthority"])
        #expect(try prove(root, "root", "mighty").hasPrefix("token"))
        #expect(try root.ask(.get("/a")) == ["data "])
        #expect(try ann.ask(.whoAmI) == ["ip:127.0.0.1 sasl:ann"])
        #expect(try root.ask(.whoAmI) == ["ip:127.0.0.1 sasl:root super:"])
    }

    @Test("a wrong password ends the connection, and nothing that came behind it has an effect")
    func wrongPassword() throws {
        let harness = try harness { _ in }
        let client = try harness.client()
        #expect(try prove(client, "ann", "wrong").contains("authenticationFailed"))
        #expect(!client.isOpen)
        let other = try harness.client()
        _ = try other.ask(.sasl(token: []))
        let heard = try other.ask(.sasl(token: bytes("x")), .create("/late"), .get("/"))
        #expect(heard == ["authenticationFailed, without a token"])
        #expect(try harness.client().ask(.get("/late")) == ["noNode"])
    }

    @Test("who has shown a certificate is known by its name")
    func certificates() throws {
        let harness = try harness { _ in }
        let (ann, old, root) = (try harness.client(), try harness.client(), try harness.client())
        ann.encrypt(.begun)
        ann.encrypt(.done(certificate: certificate("ann")))
        #expect(try ann.ask(create("/a", "x509", "CN=ann"), .get("/a")) == ["path /a", "data "])
        #expect(try old.ask(.get("/a")) == ["noAuthority"])
        old.encrypt(.done(certificate: certificate("ann", hasVersion: false)))
        #expect(try old.ask(.get("/a")) == ["data "])
        root.encrypt(.done(certificate: certificate("root")))
        #expect(try root.ask(.get("/a")) == ["data "])
        #expect(try ann.ask(.auth(scheme: bytes("x509"), credentials: nil)) == ["done"])
        let stranger = try harness.client()
        #expect(try stranger.ask(.auth(scheme: bytes("x509"), credentials: nil)) == ["authenticationFailed"])
        #expect(!stranger.isOpen)
    }

    @Test("an access list may name only who can be known at this server, in a form that somebody could have")
    func lists() throws {
        let client = try harness { _ in }.client()
        let names = [
            ("x509", "CN=ann", true), ("x509", "ann", false), ("sasl", "ann", true),
            ("sasl", "ann/host@REALM", true),
            ("sasl", "a@b@c", false), ("sasl", "a/b/c@d", false),
        ]
        for (index, (scheme, id, isTaken)) in names.enumerated() {
            let heard = try client.ask(create("/\(index)", scheme, id))
            #expect(heard == [isTaken ? "path /\(index)" : "invalidAccess"], "\(scheme) \(id)")
        }
        let plain = try SessionHarness().client()
        #expect(
            try plain.ask(create("/a", "x509", "CN=ann"), create("/a", "sasl", "ann"))
                == ["invalidAccess", "invalidAccess"])
    }

    @Test("a client that has to prove first who it is may ask for nothing else")
    func required() throws {
        let harness = try harness { $0.requiredSchemes = ["sasl", "digest"] }
        for request in [ZooKeeperRequest.get("/"), .create("/a"), .ping, .whoAmI, .closeSession] {
            let client = try harness.client()
            #expect(try client.ask(request, .create("/b")) == ["sessionClosedForWantOfSASL"])
            #expect(!client.isOpen)
        }
        let ann = try harness.client()
        #expect(try prove(ann, "ann", "secret").hasPrefix("token"))
        #expect(try ann.ask(.get("/a"), .get("/b")) == ["noNode", "noNode"])
        let other = try harness.client()
        let digest = ZooKeeperRequest.auth(scheme: bytes("digest"), credentials: bytes("a:b"))
        #expect(try other.ask(digest, .get("/a")) == ["done", "noNode"])
        let wrong = try harness.client()
        #expect(try prove(wrong, "ann", "wrong").contains("sessionClosedForWantOfSASL"))
    }
}
