import Testing

@testable import CommandSupport
@testable import ConsulAgent

@Suite("The table of Consul's configuration keys") struct AgentKeyTests {
    private func configuration(_ arguments: String...) throws(UsageError) -> AgentConfiguration {
        try AgentConfiguration(arguments, read: { _ in "" }, names: { _ in [] })
    }

    @Test("no key is also a block, and each key that is obeyed or refused has a description")
    func table() {
        #expect(AgentKeys.blocks.isDisjoint(with: AgentKeys.all.keys))
        for (path, key) in AgentKeys.all {
            if case .noEffect = key.onServer, case .noEffect = key.onClient { continue }
            #expect(key.summary.hasSuffix("."), "\(path)")
        }
    }

    @Test("each flag sets a key of the table, and the help describes exactly the flags that are obeyed")
    func flags() throws {
        for flag in AgentFlag.all where flag.name != "dev" {
            let key = try #require(AgentKeys.all[flag.key], "\(flag.name)")
            var isObeyed = false
            if case .obeyed = key.onServer { isObeyed = true }
            if case .obeyed = key.onClient { isObeyed = true }
            #expect(isObeyed == (AgentHelp.descriptions[flag.name] != nil), "\(flag.name)")
        }
    }

    @Test("other spellings of a key or a value are read as the usual one")
    func spellings() throws {
        let read = try configuration(
            #"-hcl=ACL { Enabled = "True" } ports { http = "80" dns = 53.0 } retry_join = "a" recursors = """#
        )
        #expect(read.isTrue("acl.enabled"))
        #expect(read.text("ports.http") == "80")
        #expect(read.text("ports.dns") == "53")
        #expect(read.texts("retry_join") == ["a"])
        #expect(read.texts("recursors").isEmpty)
    }

    @Test("keys that the operator chooses keep their letter case")
    func chosenKeys() throws {
        #expect(try configuration(#"-hcl=node_meta { Rack = "A" }"#).text("node_meta.Rack") == "A")
    }

    @Test("the values of a definition get the types of the HTTP API")
    func definitions() throws {
        let read = try configuration(#"-hcl=Service { Name = "web" Port = "80" tags = "a" }"#)
        let bodies = read.values("service").map { String(decoding: $0.encoded(), as: UTF8.self) }
        #expect(bodies == [#"{"Name":"web","Port":80,"tags":["a"]}"#])
    }

    @Test(
        "a flag with an invalid value is named, and its value is not",
        arguments: ["-encrypt", "-node-id", "-log-level", "-retry-interval"])
    func invalidFlag(name: String) {
        let error = #expect(throws: UsageError.self) { try configuration(name, "s3cret") }
        let message = error?.message ?? ""
        #expect(message.hasPrefix("\(name): ") && !message.contains("s3cret"), "\(message)")
    }

    @Test("the last value of a key decides whether it gets a warning")
    func notices() throws {
        let zero = try configuration(
            #"-hcl=check_update_interval = "5m""#, #"-hcl=check_update_interval = "0""#)
        #expect(AgentKeys.notices(for: zero, isServer: false).isEmpty)
        let long = try configuration(#"-hcl=check_update_interval = "5m""#)
        #expect(AgentKeys.notices(for: long, isServer: false).count == 1)
    }
}
