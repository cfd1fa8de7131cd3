import Testing

@testable import CommandSupport
@testable import ServerConfiguration
@testable import ServerHost

@Suite("Security settings that would have no effect") struct UnenforcedSettingTests {
    private func failure(_ arguments: [String], environment: [String: String] = [:], file: String = "")
        -> String?
    {
        do throws(UsageError) {
            _ = try ServeSettings(
                FlagValues(arguments: arguments, environment: environment, prefix: "SYNOD") { _ in file })
            return nil
        } catch { return error.message }
    }

    @Test(
        "a flag beside a configuration file stops the start unless the file agrees",
        arguments: [
            ("consul-acl", "deny"), ("listen-consul", ""), ("host-whitelist", "a"), ("bcrypt-cost", "12"),
            ("tls-min-version", "TLS1.3"), ("listen-chubby", ""),
            ("zookeeper-required-schemes", "digest"), ("data-dir", "/d"), ("name", "other"),
        ])
    func besideFile(flag: String, value: String) {
        let arguments = ["--config-file=c", "--\(flag)=\(value)"]
        #expect(failure(arguments)?.hasPrefix("--\(flag) would be ignored") == true)
        #expect(failure(arguments, file: "\(flag): '\(value)'") == nil)
    }

    @Test(
        "a flag that verifies client certificates needs a listener that asks for them",
        arguments: [
            ["--client-cert-auth"], ["--peer-trusted-ca-file=a"], ["--consul-ca-file=a"],
            ["--peer-cert-file=c", "--peer-key-file=k", "--peer-client-cert-auth"],
            ["--listen-peer-urls=https://127.0.0.1:1", "--peer-auto-tls", "--peer-cert-allowed-cn=x"],
        ])
    func verification(arguments: [String]) throws {
        let flag = try #require(arguments.last).prefix { $0 != "=" }
        #expect(failure(arguments)?.hasPrefix("\(flag) is not enforced") == true)
    }

    @Test("settings in a second YAML document are refused, and an empty one is accepted")
    func documents() {
        #expect(
            failure(["--config-file=c"], file: "name: a\n---\nconsul-acl: deny")?.contains("YAML document")
                == true)
        #expect(failure(["--config-file=c"], file: "---\nname: a\n---\n") == nil)
    }

    @Test("a mistyped security variable stops the start, and those that Kubernetes adds do not")
    func variables() {
        #expect(failure([], environment: ["SYNOD_CONSUL_ALC": "deny"])?.contains("SYNOD_CONSUL_ACL") == true)
        #expect(
            failure([], environment: ["SYNOD_CLIENT_PORT": "tcp://a:1", "SYNOD_PEER_SERVICE_HOST": "a"])
                == nil)
    }

    @Test(
        "a secret with a wrong separator is not quoted",
        arguments: [
            ["--consul-acl-token=", "s3cret"], ["--consul-acl-token s3cret"], ["---consul-acl-token=s3cret"],
        ])
    func separators(arguments: [String]) { #expect(failure(arguments)?.contains("s3cret") == false) }

    @Test(
        "a zoo.cfg with a mistyped or unsupported security key is refused",
        arguments: [
            "sessionRequireClientSaslAuth=true", "zookeeper.enforce.auth.enabled=true",
            "admin.forceHttp=true",
            "ssl.keystore.password=s3cret", "ssl.key.password=s3cret", "admin.needClientAuth=true",
            "quorum.auth.serverRequireSasl=true", "authProvider.1=com.example.Provider",
        ])
    func zooKeeper(line: String) {
        let error = #expect(throws: UsageError.self) {
            try ZooConfiguration(
                text: "dataDir=/d\nclientPort=1\n" + line, path: "zoo.cfg",
                .init(read: { _ in "" }, names: { _ in [] }, resolve: { $0 }))
        }
        let message = error?.message ?? ""
        #expect(message.contains(line.prefix { $0 != "=" }) && !message.contains("s3cret"), "\(message)")
    }
}
