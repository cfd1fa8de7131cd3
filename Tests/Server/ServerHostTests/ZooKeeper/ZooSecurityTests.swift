import TLS
import Testing
import ZooKeeperDialect

@testable import CommandSupport
@testable import ServerConfiguration
@testable import ServerHost

@Suite("Encryption and proofs in a zoo.cfg") struct ZooSecurityTests {
    private static let logins = """
        // Who may do what says an access list.
        QuorumServer { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true; };
        Server {
            org.apache.zookeeper.server.auth.DigestLoginModule required
            user_ann="se\\"cret" /* and */ user_boss="mighty"; // too
        };
        """
    private static let files = ["/logins": logins, "/password": "secret\n"]

    private static func read(_ path: String) throws(UsageError) -> String {
        guard let text = files[path] else { throw UsageError(message: "cannot read \(path)") }
        return text
    }

    private func settings(
        _ lines: String, environment: [String: String] = [:]
    ) throws(UsageError) -> ServeSettings {
        let file = try ZooConfiguration(
            text: "dataDir=/data\n" + lines, path: "zoo.cfg",
            flags: JVMFlags.properties(in: environment),
            .init(read: Self.read, names: { _ in [] }, resolve: { host in host }))
        return try ServeSettings(
            FlagValues(
                arguments: [], environment: [:], prefix: "SYNOD", beneath: file.flags, read: Self.read),
            personality: .zooKeeper, read: Self.read)
    }

    private func complaint(_ lines: String) -> String {
        do throws(UsageError) {
            _ = try settings(lines)
            return "none"
        } catch { return error.message }
    }

    private let stores = "ssl.keyStore.location=/key.pem\nssl.trustStore.location=/trust.pem\n"

    @Test("a port for TLS alone needs a certificate and those who sign the clients', and asks for one")
    func secure() throws {
        let it = try settings("secureClientPort=2281\nssl.keyStore.passwordPath=/password\n" + stores)
            .zooKeeper
        #expect(it.addresses.isEmpty && it.secureAddresses.map(\.text) == ["http://0.0.0.0:2281"])
        let expected = TLSSettings(
            identity: .init(path: "/key.pem", password: "secret"), authorities: .init(path: "/trust.pem"))
        #expect(it.encryption == expected && it.encryption?.clientCertificates == .need)
        #expect(it.server.authentication.schemes == ["ip", "digest", "x509"])
        #expect(complaint("secureClientPort=2281").contains("--zookeeper-key-store"))
        let wrong = complaint("secureClientPort=2281\nssl.clientAuth=maybe\n" + stores)
        #expect(wrong.contains("expected one of none, want, need"))
        let alone = "secureClientPort=2281\nssl.keyStore.location=/key.pem\n"
        #expect(complaint(alone).contains("--zookeeper-trust-store"))
        #expect(
            try settings(alone + "ssl.clientAuth=NONE").zooKeeper.encryption?.clientCertificates
                == TLSSettings.ClientCertificates.none)
    }

    @Test("the port for everybody is encrypted for whom it is asked, or not at all")
    func unified() throws {
        let it = try settings("clientPort=2181\nclient.portUnification=true\n" + stores).zooKeeper
        #expect(it.unifiesPorts && it.encryption != nil && it.secureAddresses.isEmpty)
        #expect(try settings("clientPort=2181\n").zooKeeper.encryption == nil)
        #expect(complaint("clientPort=2181\n" + stores).contains("ssl.keyStore.location is not enforced"))
    }

    @Test("versions and cipher suites are those that are named")
    func versions() throws {
        func encryption(_ lines: String) throws -> TLSSettings? {
            try settings("secureClientPort=1\n" + stores + lines).zooKeeper.encryption
        }
        #expect(try encryption("")?.versions == .tls12 ... .tls13)
        #expect(try encryption("ssl.protocol=TLSv1.2")?.versions == .tls12 ... .tls12)
        #expect(try encryption("ssl.protocol=TLS")?.versions == .tls12 ... .tls13)
        #expect(try encryption("ssl.enabledProtocols=TLSv1.3,TLSv1.1")?.versions == .tls11 ... .tls13)
        let suite = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
        let old = try encryption("ssl.ciphersuites=\(suite),TLS_DHE_RSA_WITH_AES_128_CBC_SHA")
        #expect(old?.cipherSuites == [suite] && old?.versions == .tls12 ... .tls12)
        #expect(
            try encryption("ssl.ciphersuites=TLS_AES_128_GCM_SHA256")?.versions == .tls13 ... .tls13)
        #expect(
            complaint("secureClientPort=1\n" + stores + "ssl.ciphersuites=x").contains("none of the listed"))
        #expect(
            complaint("secureClientPort=1\n" + stores + "ssl.protocol=SSLv3").contains(
                "unknown version SSLv3"))
    }

    @Test("users come from the file of a JVM's logins")
    func logins() throws {
        let lines = "clientPort=1\njava.security.auth.login.config=/logins\nsuperUser=boss\n"
        let it = try settings(lines + "sessionRequireClientSASLAuth=true")
        let authentication = it.zooKeeper.server.authentication
        #expect(authentication.passwords == ["ann": "se\"cret", "boss": "mighty"])
        #expect(authentication.superUser == "boss" && authentication.requiredSchemes == ["sasl"])
        #expect(it.notices.isEmpty)
        #expect(
            try settings(lines + "enforce.auth.enabled=true\nenforce.auth.schemes=sasl, digest").zooKeeper
                .server.authentication.requiredSchemes == ["sasl", "digest"])
        // As at Apache's, where the older key leaves nothing of the others.
        let both = "enforce.auth.enabled=true\nenforce.auth.schemes=digest\nsessionRequireClientSASLAuth=true"
        #expect(try settings(lines + both).zooKeeper.server.authentication.requiredSchemes == ["sasl"])
        #expect(
            complaint("clientPort=1\nsessionRequireClientSASLAuth=true").contains(
                "sasl is unknown or not configured"))
    }

    @Test("a JAAS file may use single quotes and system properties")
    func expansion() throws {
        let text = "Server { a.DigestLoginModule required user_a='x${b}${/}'; };"
        let file = try LoginFile(text: text, path: "logins", properties: ["b": "y"])
        #expect(try file.section("Server").serverCredentials().passwords == ["a": "xy/"])
    }

    @Test("options in a java.env that was not sourced are reported")
    func unreadOptions() throws {
        let script = "# -Dzookeeper.skipACL=yes\nSERVER_JVMFLAGS=\"-Dzookeeper.superUser=ann -Xmx1g\""
        for (line, count) in [("", 1), ("superUser=ann", 0)] {
            let file = try ZooConfiguration(
                text: "dataDir=/d\nclientPort=1\n" + line, path: "/conf/zoo.cfg",
                .init(read: { $0 == "/conf/java.env" ? script : "" }, names: { _ in [] }, resolve: { $0 }))
            #expect(JVMFlags.unreadOptions(of: file, in: [:]).count == count)
        }
    }

    @Test("what the flags of a JVM say counts where the file is silent")
    func flagsOfTheMachine() throws {
        let environment = [
            "SERVER_JVMFLAGS":
                "-Xmx1g -Dzookeeper.superUser=boss -Dzookeeper.sessionRequireClientSASLAuth=true",
            "JVMFLAGS":
                "-Djava.security.auth.login.config=/logins -Dfile.encoding=UTF-8 -Djute.maxbuffer=4096",
        ]
        let it = try settings("clientPort=1", environment: environment).zooKeeper.server
        #expect(it.authentication.superUser == "boss" && it.authentication.requiredSchemes == ["sasl"])
        #expect(it.maxFrameBytes == 4096)
        let other = try settings("clientPort=1\nsuperUser=ann", environment: environment)
        #expect(other.zooKeeper.server.authentication.superUser == "ann" && other.notices.isEmpty)
    }

    @Test(
        "a file of logins that names nobody who can be known is refused by a sentence",
        arguments: [
            ("", "there is no section Server"),
            ("Client { a.DigestLoginModule required user_a=\"b\"; };", "no section"),
            ("Server { };", "defines no user"),
            ("Server { a.Krb5LoginModule required; };", "useKeyTab=true, keyTab and principal"),
            ("Server { a.LdapLoginModule required; };", "Java classes cannot be loaded"),
            ("Server { a.DigestLoginModule required user_a=\"${b}\"; };", "has no -D option"),
            ("Server { a.DigestLoginModule required user_a=\"b\" }", "NAME=VALUE options that end"),
            ("Server { a.DigestLoginModule required user_a=\"b; };", "quotation mark"),
            ("Server { a.DigestLoginModule required user_a=\"b\"; }", "semicolon after the section Server"),
            ("Server", "opening brace"), ("Server {", "expected a login module"),
            ("/* Server", "is not closed"),
        ])
    func wrongLogins(text: String, reason: String) {
        do throws(UsageError) {
            _ = try LoginFile(text: text, path: "logins").section("Server").serverCredentials()
            Issue.record("it is taken")
        } catch { #expect(error.message.contains(reason)) }
    }
}
